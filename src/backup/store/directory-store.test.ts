import { afterAll, expect, test } from "bun:test";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { readFile } from "node:fs/promises";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "../../../test/until.ts";
import { bytesOf } from "./chunks.ts";
import { DirectoryStore } from "./directory-store.ts";
import { StoreWorkers } from "./worker/store-workers.ts";

const top = mkdtempSync(join(tmpdir(), "konsul-directory-store-"));
afterAll(() => rmSync(top, { recursive: true }));
const newRoot = () => mkdtempSync(join(top, "root-"));
const kindOf = async (call) =>
  call.then(
    () => "ok",
    ({ kind }) => kind,
  );

test("a missing root is an error for every call, and is not created", async () => {
  const root = join(top, "unmounted");
  const store = new DirectoryStore(root);
  const calls = [
    store.put("a/b", Buffer.from("x")),
    bytesOf(store.get("a")),
    store.list(""),
    store.listDirectories(""),
    store.delete("a"),
  ];
  expect(await Promise.all(calls.map(kindOf))).toEqual(Array.from(calls, () => "no-bucket"));
  expect(existsSync(root)).toBe(false);
});

test("a root that vanishes during a put is not created again", async () => {
  const root = newRoot();
  async function* body() {
    yield new Uint8Array(5 * 1024 * 1024);
    rmSync(root, { recursive: true });
  }
  expect(await kindOf(new DirectoryStore(root).put("a/b", body()))).toBe("no-bucket");
  expect(existsSync(root)).toBe(false);
});

test("only stale temporary files are removed, and neither they nor empty directories are listed", async () => {
  const root = newRoot();
  for (const name of ["empty", "lost+found"]) mkdirSync(join(root, name));
  for (const name of [".konsul-old.tmp", ".konsul-new.tmp", ".other", "lost+found/1"])
    writeFileSync(join(root, name), "");
  for (const name of [".konsul-old.tmp", ".other"]) utimesSync(join(root, name), 0, 0);
  const store = new DirectoryStore(root);
  await store.put("t/log/a", Buffer.from("x"));
  expect([await store.list(""), await store.listDirectories("")]).toMatchObject([
    [{ name: "t/log/a", sizeBytes: 1 }],
    ["t"],
  ]);
  await store.delete("t/log/a");
  expect(readdirSync(root).toSorted()).toEqual([".konsul-new.tmp", ".other", "empty", "lost+found"]);
});

test("a file system that hangs times out, takes no further call, and works again later", async () => {
  const root = newRoot();
  Bun.spawnSync(["mkfifo", join(root, "hangs")]);
  const store = new DirectoryStore(root, 200);
  expect(await kindOf(bytesOf(store.get("hangs")))).toBe("timeout");
  const whileHung = await kindOf(store.list(""));
  const writer = openSync(join(root, "hangs"), "r+");
  await until("the store works", async () => kindOf(store.list("")), { equals: "ok" });
  closeSync(writer);
  expect(whileHung).toBe("timeout");
});

test("a listing examines no file that it does not return, and no directory before its start", async () => {
  const root = newRoot();
  mkdirSync(join(root, "t/log"), { recursive: true });
  mkdirSync(join(root, "t/snapshots"));
  for (const name of ["log/2", "log/3", "snapshots/1"]) writeFileSync(join(root, "t", name), "");
  // To examine one of these fails with ELOOP.
  for (const name of ["1", "4"]) symlinkSync(name, join(root, "t/log", name));
  const store = new DirectoryStore(root);
  expect(await store.list("t/log/", { startAfter: "t/log/1z", limit: 2 })).toHaveLength(2);
  expect(await store.list("t/", { startAfter: "t/m" })).toHaveLength(1);
  expect(await kindOf(store.list("t/"))).toBe("other");
  await store.close();
});

test("a page is complete in a directory that takes several reads, and behind names that are no objects", async () => {
  const root = newRoot();
  const names = Array.from({ length: 1000 }, (_, at) => `${1000 + at}-é${"x".repeat(100)}`);
  for (const name of names) writeFileSync(join(root, name), "");
  for (let at = 0; at < 200; at++) mkdirSync(join(root, `0-${at}`));
  const store = new DirectoryStore(root);
  const list = async (options) => (await store.list("", options)).map(({ name }) => name);
  expect(await list({})).toEqual(names);
  expect(await list({ limit: 3 })).toEqual(names.slice(0, 3));
  expect(await list({ startAfter: names[499], limit: 30 })).toEqual(names.slice(500, 530));
  await store.close();
});

test("stores that hang leave the shared thread pool free", async () => {
  const root = newRoot();
  Bun.spawnSync(["mkfifo", join(root, "hangs")]);
  const stores = Array.from({ length: Math.min(availableParallelism(), 16) + 2 }, () => new DirectoryStore(root, 500));
  for (const store of stores) await until("its thread runs", async () => kindOf(store.list("")), { equals: "ok" });
  const kinds = await Promise.all(stores.map(async (store) => kindOf(bytesOf(store.get("hangs")))));
  try {
    expect(new Set(kinds)).toEqual(new Set(["timeout"]));
    await until("the pool reads a file", async () => readFile(import.meta.path));
  } finally {
    closeSync(openSync(join(root, "hangs"), "r+"));
    for (const store of stores) await store.close();
  }
});

test("no Worker starts while an earlier one is stuck in the file system", async () => {
  const root = newRoot();
  Bun.spawnSync(["mkfifo", join(root, "hangs")]);
  const script = join(newRoot(), "job.ts");
  writeFileSync(
    script,
    `import { DirectoryStore } from ${JSON.stringify(join(import.meta.dir, "directory-store.ts"))};
    const store = new DirectoryStore(${JSON.stringify(root)}, 1000);
    while (!(await store.list("").catch(() => false)));
    postMessage(await store.get("hangs").next().catch(({ kind }) => ({ kind })));`,
  );
  const workers = new StoreWorkers(Bun.pathToFileURL(script), "a job", 200);
  const stuck = await workers.start();
  const { value: reply } = await stuck.call({});
  workers.end(stuck);
  const start = async () =>
    workers.start().then(
      (worker) => workers.end(worker),
      ({ message }) => message,
    );
  const whileStuck = [await start(), await start()];
  const writer = openSync(join(root, "hangs"), "r+");
  await until("a Worker starts", start, { equals: undefined });
  closeSync(writer);
  expect([reply.kind, ...whileStuck]).toEqual([
    "timeout",
    ...whileStuck.map(() => expect.stringContaining("did not respond")),
  ]);
});
