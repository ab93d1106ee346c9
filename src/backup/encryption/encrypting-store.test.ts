import { afterAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { forSeeds } from "../../../test/fuzz.ts";
import { bytesOf, generateKey, openStoreInWorker, StoreError } from "../index.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { EncryptingStore } from "./encrypting-store.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-encryption-"));
afterAll(() => rmSync(directory, { recursive: true }));

const [OLD, NEW] = [await generateKey(), await generateKey()];
/** Two whole chunks of the format. */
const CONTENT = randomBytes(128 * 1024);
const withKeys = (inner, ...keys) => new EncryptingStore(inner, { isEncrypted: keys.length > 0, keys, keyFile: "" });
const read = async (store, name = "a") =>
  bytesOf(store.get(name)).then(
    (bytes) => (CONTENT.equals(bytes) ? "intact" : "changed"),
    ({ kind }) => kind,
  );

test("the first key encrypts, all decrypt, and the file is read for each object", async () => {
  const [inner, keyFile] = [new MemoryStore(), join(directory, "rotated")];
  const store = new EncryptingStore(inner, { isEncrypted: true, keys: [], keyFile });
  writeFileSync(keyFile, OLD);
  await store.put("a", CONTENT);
  writeFileSync(keyFile, `\uFEFF# new\r\n${NEW} \r\n\r\n${OLD}\r\n`);
  await store.put("b", CONTENT);
  expect([await read(store, "a"), await read(store, "b")]).toEqual(["intact", "intact"]);
  expect([await read(withKeys(inner, NEW), "a"), await read(withKeys(inner, NEW), "b")]).toEqual([
    "wrong-key",
    "intact",
  ]);
  rmSync(keyFile);
  expect((await store.put("c", CONTENT).catch((cause) => cause)).message).toContain(keyFile);
  expect([...inner.objects.keys()]).toEqual(["a.age", "b.age"]);
});

test("the Worker takes reloaded keys", async () => {
  const settings = {
    url: `file://${mkdtempSync(join(directory, "root-"))}`,
    isEncrypted: true,
    keys: [OLD],
    keyFile: "",
  };
  const store = openStoreInWorker(settings);
  await store.put("a", CONTENT);
  settings.keys = [NEW];
  expect(await read(store)).toBe("wrong-key");
  await store.close();
});

test("a flipped bit, a cut or an added byte is damage, never a wrong key", async () => {
  const inner = new MemoryStore();
  const store = withKeys(inner, OLD);
  await store.put("a", CONTENT);
  const whole = Buffer.from(inner.objects.get("a.age"));
  const chunk = 64 * 1024 + 16;
  const start = whole.length - 2 * chunk;
  const places = [...Array.from({ length: start + 1 }, (_, at) => at), start + chunk, whole.length - 1];
  const flipped = places.map((at) => Buffer.from(whole).fill(whole[at] ^ 1, at, at + 1));
  const cut = [0, 30, start - 1, start, start + chunk, whole.length - 1].map((length) => whole.subarray(0, length));
  for (const [index, bytes] of [...flipped, ...cut, Buffer.concat([whole, Buffer.alloc(1)])].entries()) {
    inner.objects.set("a.age", bytes);
    expect([index, await read(store)]).toEqual([index, "undecryptable"]);
  }
});

test("a store that fails inside an object is not taken for damage", async () => {
  const inner = new MemoryStore();
  await withKeys(inner, OLD).put("a", CONTENT);
  for (const length of [10, 100_000]) {
    inner.get = async function* () {
      yield inner.objects.get("a.age").subarray(0, length);
      throw new StoreError("get", "timeout", "silent");
    };
    expect(await read(withKeys(inner, OLD))).toBe("timeout");
  }
});

test("objects of the other form are listed and deleted, but never read", async () => {
  const inner = new MemoryStore();
  const [plain, encrypted] = [withKeys(inner), withKeys(inner, OLD)];
  await plain.put("a", CONTENT);
  await encrypted.put("b", CONTENT);
  for (const store of [plain, encrypted]) expect((await store.list("")).map(({ name }) => name)).toEqual(["a", "b"]);
  expect([await read(encrypted, "a"), await read(plain, "b")]).toEqual(["undecryptable", "wrong-key"]);
  await Promise.all([encrypted.delete("a"), plain.delete("b")]);
  expect(inner.objects.size).toBe(0);
});

test("a page is the start of the whole listing, whichever forms the objects have", async () => {
  await forSeeds(200, async (random) => {
    const inner = new MemoryStore();
    const anyName = () => Array.from({ length: random.between(1, 4) }, () => random.pick(["-", "a", "!"])).join("");
    const names = [...new Set(Array.from({ length: 25 }, anyName))].toSorted();
    for (const name of names)
      for (const suffix of random.pick([[""], [".age"], ["", ".age"]]))
        inner.objects.set(name + suffix, new Uint8Array());
    const store = random.pick([withKeys(inner), withKeys(inner, OLD)]);
    const whole = await store.list("");
    expect(whole.map(({ name }) => name)).toEqual(names);
    const [prefix, startAfter, limit] = [
      anyName().slice(0, random.between(0, 1)),
      anyName().slice(1),
      random.between(1, 6),
    ];
    const expected = whole.filter(({ name }) => name.startsWith(prefix) && name > startAfter).slice(0, limit);
    expect(await store.list(prefix, { startAfter, limit })).toEqual(expected);
  });
});

test("encryption reads only a little ahead of the store, and decryption of its reader", async () => {
  const inner = new MemoryStore();
  const store = withKeys(inner, OLD);
  let [produced, consumed, aheadMax] = [0, 0, 0];
  async function* producing(bytes) {
    for (produced = 0, consumed = 0; produced < bytes.length; produced += 65_536)
      yield bytes.subarray(produced, produced + 65_536);
  }
  async function* consuming(chunks) {
    for await (const chunk of chunks) {
      await new Promise((resolve) => setImmediate(resolve));
      consumed += chunk.length;
      aheadMax = Math.max(aheadMax, produced - consumed);
      yield chunk;
    }
  }
  inner.put = async (name, body) => void inner.objects.set(name, await bytesOf(consuming(body)));
  inner.get = (name) => producing(inner.objects.get(name));
  await store.put("a", producing(new Uint8Array(4 << 20)));
  expect(await bytesOf(consuming(store.get("a")))).toHaveLength(4 << 20);
  expect(aheadMax).toBeLessThan(1 << 20);
});
