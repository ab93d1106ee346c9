import { expect, test } from "bun:test";
import { damage, forSeeds, randomBytes } from "../../../test/fuzz.ts";
import type { Prng } from "../../base/index.ts";
import { parseJsonBody, parseJsonValue, splitJsonSequence } from "./json-body.ts";
import { fromJson, toJson } from "./json.ts";
import type { AnyMessage, Kind } from "./message.ts";
import * as M from "./messages.ts";
import { decode, encode, MalformedMessage } from "./protobuf.ts";

const MESSAGES = Object.values(M).filter((one) => "fields" in one);
const [MAX, MIN, SAFE] = [2n ** 63n - 1n, -(2n ** 63n), Number.MAX_SAFE_INTEGER];

test.each([
  [1n, "01", 1, 1],
  [300n, "ac02", 300, 300],
  [2n ** 32n, "8080808010", 2 ** 32, 2 ** 32],
  [-1n, "ffffffffffffffffff01", -1, -1],
  [2n ** 53n + 1n, "8180808080808010", 2n ** 53n + 1n, SAFE],
  [MAX, "ffffffffffffffff7f", MAX, SAFE],
  [MIN, "80808080808080808001", MIN, -SAFE],
])("%p keeps its 64 bits in an ID, and its order in a number", (value, hex, watchId, revision) => {
  const bytes = Buffer.from(`08${hex}`, "hex");
  expect(Buffer.from(encode(M.LeaseIdMessage, { ID: value }))).toEqual(bytes);
  const json = (name: string) => parseJsonBody(Buffer.from(`{"${name}":${value}}`));
  expect([decode(M.LeaseIdMessage, bytes).ID, fromJson(M.LeaseIdMessage, json("ID")).ID]).toEqual([value, value]);
  expect(decode(M.HashKVRequest, bytes).revision).toBe(revision);
  expect(fromJson(M.HashKVRequest, json("revision")).revision).toBe(revision);
  expect(fromJson(M.WatchCreate, json("watch_id")).watch_id).toBe(watchId);
  expect(toJson(M.WatchResponse, decode(M.WatchResponse, encode(M.WatchResponse, { watch_id: watchId })))).toEqual({
    watch_id: String(value),
  });
});

test("an integer beyond 64 bits is rejected", () => {
  for (const text of ["9223372036854775808", "-9223372036854775809", "1e30", "1.5"])
    expect(() => fromJson(M.RangeRequest, parseJsonBody(Buffer.from(`{"limit":${text}}`)))).toThrow("limit must be");
});

test("the body of a stream is a sequence of objects, whose strings stay as they are", () => {
  const parse = (text: string) => [...splitJsonSequence(Buffer.from(text))].map(parseJsonValue);
  expect(parse('{"a":{"b":"}\\" 12345678901234567890"}}\n{"c":0.50000000000000000}{}\r\n')).toEqual([
    { a: { b: '}" 12345678901234567890' } },
    { c: 0.5 },
    {},
  ]);
  for (const text of ["", "{}{", "{} x", "}{}"]) expect(() => parse(text)).toThrow("not JSON");
});

function randomValue(random: Prng, kind: Kind, depth: number): unknown {
  const long = BigInt.asIntN(64, randomBytes(random, 8).readBigInt64BE() >> BigInt(random.between(0, 64)));
  if (typeof kind === "object")
    return "names" in kind ? random.between(0, 9) : randomMessage(random, kind.message(), depth + 1);
  const text = "aé€😀".repeat(random.between(0, 20));
  const bytes = new Uint8Array(random.chance(0.005) ? 70_000 : randomBytes(random, random.between(0, 9)));
  return { long, id: long, number: Number(long >> 11n), flag: random.chance(0.5), text, bytes }[kind];
}

function randomMessage(random: Prng, type: AnyMessage, depth: number): object {
  const fields = Object.entries(type.fields).filter(() => depth < 4 && random.chance(0.6));
  const valueOf = ({ kind, isList }) =>
    isList ? [0, 1].map(() => randomValue(random, kind, depth)) : randomValue(random, kind, depth);
  return Object.fromEntries(fields.map(([name, field]) => [name, valueOf(field)]));
}

test("every message survives both encodings, and damaged bytes are decoded or rejected", async () => {
  await forSeeds(1000, (random) => {
    const type = random.pick(MESSAGES);
    const message = randomMessage(random, type, 0);
    const [bytes, json] = [encode(type, message), toJson(type, message)];
    expect(toJson(type, decode(type, bytes))).toEqual(json);
    expect(toJson(type, fromJson(type, parseJsonBody(Buffer.from(JSON.stringify(json)))))).toEqual(json);
    try {
      const decoded = decode(type, damage(random, bytes));
      expect(toJson(type, decode(type, encode(type, decoded)))).toEqual(toJson(type, decoded));
    } catch (cause) {
      if (!(cause instanceof MalformedMessage)) throw cause;
    }
  });
});
