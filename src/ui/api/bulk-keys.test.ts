import { beforeAll, expect, test } from "bun:test";

// The request module reads the token from the browser's storage.
const store = new Map<string, string>();
const storage = { getItem: (name: string) => store.get(name) ?? null };
beforeAll(() => void Object.assign(globalThis, { sessionStorage: storage }));

async function read(content: string) {
  const { readImport } = await import("./bulk-keys.ts");
  const { entries, isConsul } = readImport(content);
  return { entries, isConsul };
}

test("an export of konsul keeps flags beyond 2^53, and text that looks like a field", async () => {
  const line = String.raw`{"key":"a","value":"{\"flags\":1}","flags":18446744073709551615}`;
  expect(await read(`\uFEFF${line}\r\n{"key":"b","value_base64":"/w==","flags":0}\r\n`)).toEqual({
    isConsul: false,
    entries: [
      { key: "a", value: '{"flags":1}', flags: "18446744073709551615" },
      { key: "b", value_base64: "/w==", flags: "0" },
    ],
  });
});

test("an export of Consul has its values in base64", async () => {
  const file = '[\n  {\n    "key": "web/port",\n    "flags": 42,\n    "value": "ODA="\n  }\n]';
  expect(await read(file)).toEqual({
    isConsul: true,
    entries: [{ key: "web/port", value_base64: "ODA=", flags: "42" }],
  });
});

test("an object of names and values is accepted, on one line or on several", async () => {
  const entries = [{ key: "a/b", value: "1", flags: "0" }];
  for (const file of ['{\n  "a/b": "1"\n}', '{"a/b":"1"}'])
    expect(await read(file)).toEqual({ isConsul: false, entries });
  const key = { isConsul: false, entries: [{ key: "key", value: "1", flags: "0" }] };
  expect(await read('{"key":"1"}')).toEqual(key);
  expect(await read('{\n"key":"key",\n"value":"1"}')).toEqual(key);
});

test("a file is read as editors save it", async () => {
  const { textIn } = await import("./bulk-keys.ts");
  const utf16 = Buffer.from("\uFEFFé", "utf16le");
  for (const bytes of [utf16, Buffer.from(utf16).swap16(), Buffer.from("\uFEFFé")])
    expect(textIn(new Uint8Array(bytes).buffer)).toBe("é");
  for (const bytes of [Buffer.from('{"caf\xe9":""}', "latin1"), Buffer.from("\uFEFF\uD800a", "utf16le")])
    expect(() => textIn(new Uint8Array(bytes).buffer)).toThrow("not UTF-8");
});

test.each(["", "no json", "[1]", '{"key":"a","flags":-1}', '{"a":{"b":1}}'])("%p is rejected", async (content) => {
  expect(await read(content).catch((cause) => cause)).toBeInstanceOf(Error);
});

test("a Consul export that was cut into lines is still decoded", async () => {
  expect((await read('{"key":"a","flags":0,"value":"ZGIx"}')).entries).toMatchObject([{ value_base64: "ZGIx" }]);
  expect((await read('{"key":"a","value":"ZGIx","flags":0}')).entries).toMatchObject([{ value: "ZGIx" }]);
});
