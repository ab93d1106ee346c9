import { afterAll, expect, test } from "bun:test";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requires } from "../../../test/requires.ts";
import { until } from "../../../test/until.ts";
import { bytesOf } from "./chunks.ts";
import { DirectoryStore } from "./directory-store.ts";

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
  expect([await store.list(""), await store.listDirectories("")]).toEqual([[{ name: "t/log/a", sizeBytes: 1 }], ["t"]]);
  await store.delete("t/log/a");
  expect(readdirSync(root).toSorted()).toEqual([".konsul-new.tmp", ".other", "empty", "lost+found"]);
});

test.if(requires("mkfifo"))(
  "a file system that hangs times out, takes no further call, and works again later",
  async () => {
    const root = newRoot();
    Bun.spawnSync(["mkfifo", join(root, "hangs")]);
    const store = new DirectoryStore(root, 200);
    expect(await kindOf(bytesOf(store.get("hangs")))).toBe("timeout");
    const whileHung = await kindOf(store.list(""));
    const writer = openSync(join(root, "hangs"), "r+");
    await until("the store works", async () => kindOf(store.list("")), { equals: "ok" });
    closeSync(writer);
    expect(whileHung).toBe("timeout");
  },
);
