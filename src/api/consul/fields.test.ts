import { expect, test } from "bun:test";
import { parseExact } from "../../base/index.ts";
import { Fields } from "./fields.ts";

function fields(text: string): Fields {
  return Fields.of(parseExact(text)) ?? expect.unreachable();
}

test("field names match in any letter case and in snake case, and null means missing", () => {
  const body = fields('{"name": "a", "ENABLE_TAG_OVERRIDE": true, "Id": "7", "Tags": null, "Port": null}');
  expect([body.text("Name"), body.boolean("EnableTagOverride"), body.text("ID")]).toEqual(["a", true, "7"]);
  expect([body.strings("Tags"), body.number("Port"), body.has("Port"), body.object("Check")]).toEqual([
    [],
    0,
    false,
    undefined,
  ]);
});

test("the keys of user-defined maps are unchanged", () => {
  expect(fields('{"meta": {"Some_Key": "a", "some_key": "b"}}').stringMap("Meta")).toEqual({
    Some_Key: "a",
    some_key: "b",
  });
});

test("flags keep all 64 bits", () => {
  expect(fields('{"flags": 3304740253564472344}').uint64("Flags")).toBe(3304740253564472344n);
  expect(fields('{"Flags": 18446744073709551615}').uint64("Flags")).toBe(18446744073709551615n);
  expect(() => fields('{"Flags": -1}').uint64("Flags")).toThrow("Flags must be a number from 0 to 2^64-1");
});

test("a value of the wrong type is rejected with its field name", () => {
  const body = fields('{"Name": 1, "Tags": ["a", 2], "Value": "a", "Interval": "soon"}');
  expect(() => body.text("Name")).toThrow("Request decode failed: Name must be a string, not number");
  expect(() => body.strings("Tags")).toThrow("Request decode failed: Tags must be a list of strings, not number");
  expect(() => body.bytes("Value")).toThrow("Request decode failed: Value must be base64, not string");
  expect(() => body.duration("Interval")).toThrow('invalid duration "soon"');
});
