import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { readSingleToken, readTextFile, readTokenFile } from "./text-file.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-text-"));
afterAll(() => rmSync(folder, { recursive: true }));

function fileOf(content: string | Uint8Array) {
  const path = join(folder, "file");
  writeFileSync(path, content);
  return path;
}

function utf16(text: string, isBigEndian: boolean) {
  const bytes = Buffer.from(`\uFEFF${text}`, "utf16le");
  return isBigEndian ? bytes.swap16() : bytes;
}

test("readTextFile() gives the same text with and without a byte order mark, and for every line end", () => {
  const text = "geheim-für-uns\nb\n";
  const saved = [text, `\uFEFF${text}`, text.replaceAll("\n", "\r\n"), text.replaceAll("\n", "\r")];
  for (const content of saved) expect(readTextFile(fileOf(content))).toEqual({ ok: true, value: text });
});

test("readTextFile() rejects every other encoding, and names the file and the cause", () => {
  const refused = [
    [Buffer.from("für", "latin1"), "it is not UTF-8"],
    [Buffer.from("für", "utf16le"), "it is not UTF-8"],
    [Buffer.from("a: b", "utf16le"), "it contains NUL bytes"],
    [utf16("a", false), "it is not UTF-8: save it as UTF-8"],
    [utf16("a", true), "it is not UTF-8: save it as UTF-8"],
  ] as const;
  for (const [content, why] of refused) {
    const path = fileOf(content);
    expect(readTextFile(path)).toEqual({ ok: false, error: expect.stringContaining(`Cannot read ${path}: ${why}`) });
  }
  expect(readTextFile(folder)).toEqual({ ok: false, error: `Cannot read ${folder}: it is a directory` });
  const missing = join(folder, "missing");
  expect(readTextFile(missing)).toEqual({ ok: false, error: `Cannot read ${missing}: there is no such file` });
});

test("a comment is not a token", () => {
  const path = fileOf("# join token of production\nREALSECRET\n");
  expect(readTokenFile(path)).toEqual({ ok: false, error: expect.stringContaining("join token of production") });
  expect(readTokenFile(fileOf("\uFEFF new \r\n\r\n#old\r\n"))).toEqual({ ok: true, value: ["new", "#old"] });
});

test("a file of a single token has one that a header can carry", () => {
  expect(readSingleToken(fileOf("\r\nsecret\r\n"))).toEqual({ ok: true, value: "secret" });
  for (const content of ["", "a\nb\n", "a b", "ü"])
    expect(readSingleToken(fileOf(content))).toEqual({
      ok: false,
      error: expect.stringContaining(join(folder, "file")),
    });
});
