import { describe, expect, test } from "bun:test";
import { format, MalformedBytes, utf8 } from "../base/index.ts";
import { forwardedRequestFormat, forwardedResponseFormat } from "./forward-wire.ts";

const { decode, encode } = format;

const request = {
  method: "PUT",
  path: "/kv/a?cas=3",
  headers: [
    ["x", "1"],
    ["y", "ü"],
  ],
  body: Uint8Array.of(1, 2),
} as const;
const answer = { status: 409, headers: [], body: Uint8Array.of(7) } as const;

describe("a forwarded request", () => {
  test("has the bytes of release 0.1.0, and so does its response", () => {
    const [asked, answered] = [encode(forwardedRequestFormat, request), encode(forwardedResponseFormat, answer)];
    expect(Buffer.from(asked).toString("hex")).toBe(
      "01030000005055540b0000002f6b762f613f6361733d330201000000780100000031010000007902000000c3bc020000000102",
    );
    expect(Buffer.from(answered).toString("hex")).toBe("0199010000000100000007");
    expect(decode(forwardedRequestFormat, asked)).toEqual(request);
    expect(decode(forwardedResponseFormat, answered)).toEqual(answer);
  });

  test("that is truncated anywhere, or has trailing bytes, is rejected", () => {
    const bytes = encode(forwardedRequestFormat, request);
    for (let size = 0; size < bytes.length; size += 1)
      expect(() => decode(forwardedRequestFormat, bytes.subarray(0, size))).toThrow(MalformedBytes);
    expect(() => decode(forwardedRequestFormat, new Uint8Array([...bytes, 0]))).toThrow(MalformedBytes);
  });

  test("of another version, with too many headers, and a response with an invalid status, are rejected", () => {
    const bytes = encode(forwardedRequestFormat, request);
    bytes[0] = 2;
    expect(() => decode(forwardedRequestFormat, bytes)).toThrow("version 2");
    const many = new Uint8Array([1, 200, 0, 0, 0, 65, ...new Uint8Array(65 * 8), 0, 0, 0, 0]);
    expect(() => decode(forwardedResponseFormat, many)).toThrow("65");
    const answered = encode(forwardedResponseFormat, { status: 200, headers: [], body: utf8("") });
    answered[1] = 99;
    expect(() => decode(forwardedResponseFormat, answered)).toThrow("from 200 to 599");
  });
});
