import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { readCertificates, readPrivateKey } from "./pem-file.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-pem-"));
afterAll(() => rmSync(folder, { recursive: true }));

const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const pem = String(privateKey.export({ type: "pkcs8", format: "pem" }));
const der = privateKey.export({ type: "pkcs8", format: "der" });

function fileOf(content: string | Uint8Array) {
  const path = join(folder, "key.pem");
  writeFileSync(path, content);
  return path;
}

test("a key is read however its PEM was saved", () => {
  const onOneLine = pem.replaceAll("\n", String.raw`\n`);
  for (const content of [pem, `\uFEFF${pem}`, pem.replaceAll("\n", "\r\n"), pem.replaceAll("\n", " "), onOneLine]) {
    const read = readPrivateKey(fileOf(content));
    expect(read.ok ? read.value : read.error).toContain(pem.trim());
  }
});

test("a file that is not PEM is named, with a remedy", () => {
  const encrypted = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "a" });
  const pkcs12 = Uint8Array.from([0x30, 0x82, 0x00, 0x04, 0x02, 0x01, 0x03, 0x30]);
  const refused = [
    [der, "convert it with openssl"],
    [pkcs12, "convert it with openssl"],
    [Buffer.from(`\uFEFF${pem}`, "utf16le"), "save it as UTF-8"],
    [String(encrypted), "is encrypted"],
    ["", "contains no PEM private key"],
    ["hello", "contains no PEM private key"],
  ] as const;
  for (const [content, why] of refused) {
    const read = readPrivateKey(fileOf(content));
    expect(read.ok ? "" : read.error).toContain(why);
    expect(read.ok ? "" : read.error).toContain(join(folder, "key.pem"));
  }
  const read = readCertificates(fileOf(pem));
  expect(read.error).toBe(`${join(folder, "key.pem")} contains no PEM certificate`);
  expect(readCertificates(join(folder, "missing")).error).toEndWith("there is no such file");
});
