import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { EncryptingStore } from "../../src/backup/encryption/encrypting-store.ts";
import { bytesOf, generateKey, openStore, openStoreInWorker, probeStore } from "../../src/backup/index.ts";
import { MemoryStore } from "../../src/backup/store/testing/memory-store.ts";
import { DirectoryStore } from "../../src/backup/store/directory-store.ts";
import { S3Store } from "../../src/backup/store/s3/s3-store.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { backupSettings, failureOf, MIB, namesIn, runObjectStoreContract } from "./object-store.ts";
import { S3_SERVER, startS3Server, type S3Server } from "./s3-server.ts";

const top = mkdtempSync(join(tmpdir(), "konsul-stores-"));
afterAll(() => rmSync(top, { recursive: true, force: true }));
const newDirectory = () => mkdtempSync(join(top, "root-"));
const KEY = await generateKey();

runObjectStoreContract("memory", () => new MemoryStore());
runObjectStoreContract("a directory", () => new DirectoryStore(newDirectory()));
runObjectStoreContract(
  "encrypted in memory",
  () => new EncryptingStore(new MemoryStore(), { isEncrypted: true, keys: [KEY], keyFile: "" }),
);
runObjectStoreContract("encrypted in a directory, behind the Worker", () =>
  openStoreInWorker(backupSettings({ "backup.url": `file://${newDirectory()}`, "backup.key": KEY })),
);

describe.if(requires(S3_SERVER))("MinIO with a private CA, in a region that is not configured", () => {
  let server: S3Server;
  let proxy: Bun.Server<undefined>;
  const settingsWith = (more = {}) =>
    backupSettings({ "backup.url": server.newUrl(), "backup.encrypt": false, ...server.settings, ...more });
  const probe = async (more = {}) => probeStore(await openStore(settingsWith(more)));

  beforeAll(async () => {
    server = await startS3Server({ hasTls: true, region: "eu-west-3" });
    proxy = faultyProxy(server.endpoint, await Bun.file(server.settings["backup.s3.ca_file"]!).text());
  });
  afterAll(async () => {
    await proxy.stop(true);
    await server.stop();
  });

  runObjectStoreContract("directly", async () => openStore(settingsWith({ "backup.url": `${server.newUrl()}/a b+é` })));
  runObjectStoreContract("through a proxy that sends 503 or loses the response", () => {
    const s3 = { ...settingsWith().s3, endpoint: proxy.url.origin, caFile: "", region: "eu-west-3" };
    const location = { bucket: "backups", prefix: `${crypto.randomUUID()}/` };
    return new S3Store(location, s3, { timeoutMs: 120_000, backoffMs: 1 });
  });

  test("a listing of more than one page is complete", async () => {
    const store = await openStore(settingsWith());
    const names = Array.from({ length: 1005 }, (_, at) => `${String(at).padStart(4, "0")}/a`);
    for (let at = 0; at < names.length; at += 15)
      await Promise.all(names.slice(at, at + 15).map(async (name) => store.put(name, new Uint8Array(1))));
    expect(await namesIn(store)).toEqual(names);
    expect(await store.list("", { startAfter: names[1] })).toHaveLength(1003);
    expect(await store.listDirectories("")).toEqual(names.map((name) => name.slice(0, 4)));
  });

  test("a failed upload leaves no parts, also behind the Worker", async () => {
    const url = server.newUrl();
    const store = openStoreInWorker(settingsWith({ "backup.url": url }));
    const path = `/backups?uploads=&prefix=${url.split("/").at(-1)}/a`;
    const hasUpload = async () => (await (await server.request(path)).text()).includes("<UploadId>");
    async function* body() {
      yield new Uint8Array(9 * MIB);
      await until("the upload has begun", hasUpload);
      throw new Error("the body failed");
    }
    expect((await failureOf(store.put("a", body()))).message).toBe("the body failed");
    await until("the upload is gone", hasUpload, { equals: false });
    await store.close();
  });

  test("the probe passes with encryption behind the Worker, and leaves nothing", async () => {
    const store = openStoreInWorker(settingsWith({ "backup.encrypt": true, "backup.key": KEY }));
    expect([await probeStore(store), await store.list("")]).toEqual([{}, []]);
    await store.close();
  });

  test("the probe names a missing bucket, a wrong region and an unknown CA", async () => {
    for (const [more, kind, words] of [
      [{ "backup.url": "s3://mistyped/a" }, "no-bucket", "the bucket mistyped does not exist"],
      [{ "backup.s3.region": "us-west-1" }, "other", "the bucket is in eu-west-3, not us-west-1"],
      [{ "backup.s3.ca_file": "" }, "tls", "backup.s3.ca_file"],
    ] as const)
      expect(await probe(more)).toMatchObject({ error: { kind, message: expect.stringContaining(words) } });
    const missing = await openStore(settingsWith({ "backup.url": "s3://mistyped" }));
    expect((await failureOf(bytesOf(missing.get("a")))).kind).toBe("no-bucket");
  });

  test("the probe names wrong credentials, and corrected ones work without a restart", async () => {
    const right = await Bun.file(server.settings["backup.s3.credentials_file"]).text();
    const file = join(newDirectory(), "credentials");
    await Bun.write(file, right);
    const store = await openStore(settingsWith({ "backup.s3.credentials_file": file }));
    for (const wrong of [right.replace("konsul-test", "nobody"), right.replace("+secret", "+other")]) {
      await Bun.write(file, wrong);
      const { error } = await probeStore(store);
      expect(error!.message).not.toContain("konsul/test");
      expect(error).toMatchObject({ kind: "credentials", message: expect.stringContaining("rejects the credentials") });
    }
    await Bun.write(file, right);
    expect(await probeStore(store)).toEqual({});
  });

  const NEEDED = ["s3:ListBucket", "s3:PutObject", "s3:GetObject", "s3:DeleteObject"];

  test("four permissions suffice, and the probe names each that is missing", async () => {
    const probeWith = async (actions) => probe({ "backup.s3.credentials_file": await server.credentialsFor(actions) });
    expect(await probeWith(NEEDED)).toEqual({});
    for (const lacking of NEEDED) {
      const result = await probeWith(NEEDED.filter((action) => action !== lacking));
      const field = lacking === "s3:DeleteObject" ? "deleteError" : "error";
      expect(result).toMatchObject({ [field]: { kind: "denied", message: expect.stringContaining(lacking) } });
      expect(Object.keys(result)).toEqual([field]);
    }
  });
});

/** Fails the first attempt of each request: in turns before the server has seen it, and after. */
function faultyProxy(endpoint: string, ca: string) {
  const failed = new Set<string>();
  let faults = 0;
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { method, headers } = request;
      const { pathname, search } = new URL(request.url);
      const body = method === "PUT" || method === "POST" ? await request.bytes() : undefined;
      const id = `${method} ${pathname}${search} ${headers.get("range")}`;
      const isFailed = !failed.delete(id);
      if (isFailed) failed.add(id);
      // A completed upload cannot be completed again.
      if (isFailed && (++faults % 2 === 0 || method === "POST"))
        return new Response("<Error><Code>SlowDown</Code></Error>", { status: 503 });
      const options = { method, headers, body, tls: { ca }, proxy: false, decompress: false } as const;
      const response = await fetch(endpoint + pathname + search, options);
      const bytes = await response.bytes();
      return isFailed ? new Response("Bad Gateway", { status: 502 }) : new Response(bytes, response);
    },
  });
}
