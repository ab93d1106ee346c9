import { expect, test } from "bun:test";
import { jsonObjects } from "./json-values.ts";

async function* cut(text: string, size: number): AsyncGenerator<Uint8Array> {
  const bytes = new TextEncoder().encode(text);
  for (let from = 0; from < bytes.length; from += size) yield bytes.slice(from, from + size);
}

test("objects are the same wherever the stream is cut into chunks", async () => {
  const objects = ['{"a":"\\\\\\"}{"}', '{"ä":{"b":["]",1]}}', "{}", '{\n"c":"\\\\"\n}'];
  for (const text of [`\uFEFF${objects.join("\r\n")}\n`, ` [${objects.join(" ,\n")}]\n`]) {
    for (let size = 1; size < text.length; size += 1) {
      const found = await Array.fromAsync(jsonObjects(cut(text, size), "f"));
      expect(found.map((object) => object.text)).toEqual(objects);
      expect(found.map(({ line }) => line)).toEqual([1, 2, 3, 4]);
    }
  }
});

test("a file in UTF-16 gives the same objects as one in UTF-8", async () => {
  const text = '\uFEFF{"ä":1}\r\n{"b":2}';
  const little = Buffer.from(text, "utf16le");
  for (const bytes of [little, Buffer.from(little).swap16()]) {
    const chunks = async function* () {
      for (let at = 0; at < bytes.length; at += 3) yield bytes.subarray(at, at + 3);
    };
    const found = await Array.fromAsync(jsonObjects(chunks(), "f"));
    expect(found.map((object) => object.text)).toEqual(['{"ä":1}', '{"b":2}']);
  }
});

test("a file that is cut off, or holds something else, is rejected with its line", async () => {
  for (const [text, wanted] of [
    ['{"a":1}\n{"b":"}', "f: line 2: a string has no closing quote"],
    ['[{"a":1},\n', "Line 2 of f ends inside a list"],
    ["\n \n", "There is nothing in f"],
    ["\n\nkey,value\n", 'Line 3 of f is not JSON: an object is expected where "k" is'],
    ['[{"a":1}]\n[{"a":1}]', "Line 2 of f is not JSON"],
  ] as const) {
    expect(await Array.fromAsync(jsonObjects(cut(text, 4), "f")).catch(String)).toContain(wanted);
  }
  const latin1 = new Blob([new Uint8Array([0x7b, 0xe4, 0x7d])]).stream();
  expect(await Array.fromAsync(jsonObjects(latin1, "f")).catch(String)).toContain("is not UTF-8");
});

test("UTF-16 with half a character is rejected", async () => {
  const chunks = new Blob([Buffer.from('\uFEFF{"key":"\uD800AB"}', "utf16le")]).stream();
  expect(await Array.fromAsync(jsonObjects(chunks, "file")).catch(String)).toContain("half a character");
});
