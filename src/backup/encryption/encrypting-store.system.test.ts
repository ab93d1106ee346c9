import { afterAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requires } from "../../../test/requires.ts";
import { bytesOf, generateKey } from "../index.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { EncryptingStore } from "./encrypting-store.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-encryption-"));
afterAll(() => rmSync(directory, { recursive: true }));

const [OLD, NEW] = [await generateKey(), await generateKey()];
const CONTENT = randomBytes(128 * 1024);

test.if(requires("age", "age-keygen"))("the age program and the store read each other's keys and files", async () => {
  const [theirs, ours] = [join(directory, "theirs"), join(directory, "ours")];
  Bun.spawnSync(["age-keygen", "-o", theirs]);
  writeFileSync(ours, `${NEW}\n${readFileSync(theirs, "utf8")}`);
  for (const keyFile of [theirs, ours]) {
    const inner = new MemoryStore();
    const store = new EncryptingStore(inner, { isEncrypted: true, keys: [], keyFile });
    await store.put("a", CONTENT);
    const age = async (mode, stdin) => Bun.spawn(["age", mode, "-i", keyFile], { stdin }).stdout.bytes();
    expect(CONTENT.equals(await age("-d", inner.objects.get("a.age")))).toBe(true);
    inner.objects.set("a.age", await age("-e", CONTENT));
    expect(CONTENT.equals(await bytesOf(store.get("a")))).toBe(true);
    const other = new EncryptingStore(inner, { isEncrypted: true, keys: [OLD], keyFile: "" });
    expect(await bytesOf(other.get("a")).catch(({ kind }) => kind)).toBe("wrong-key");
  }
});
