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

test("UTF-16 is rejected by its name, in either byte order", async () => {
  const little = Buffer.from('\uFEFF{"key":"a"}', "utf16le");
  for (const bytes of [little, Buffer.from(little).swap16()])
    expect(await Array.fromAsync(jsonObjects([bytes], "f")).catch(String)).toContain("is UTF-16: convert it to UTF-8");
});
