import { expect, test } from "bun:test";
import { HpackDecoder } from "./hpack-decoder.ts";
import { encodeHeaders } from "./hpack-encoder.ts";
import { STATIC_TABLE } from "./hpack-static-table.ts";

function decode(decoder: HpackDecoder, bytes: Uint8Array): string[] {
  return decoder.decode(Buffer.from(bytes), 0, bytes.length).map(({ name, value }) => `${name}: ${value}`);
}

test("the requests of RFC 7541, C.4, with Huffman codes and the dynamic table", () => {
  const decoder = new HpackDecoder(16_384);
  const blocks = [
    "828684418cf1e3c2e5f23a6ba0ab90f4ff",
    "828684be5886a8eb10649cbf",
    "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
  ];
  expect(blocks.map((hex) => decode(decoder, Buffer.from(hex, "hex")))).toEqual([
    [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"],
    [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com", "cache-control: no-cache"],
    [":method: GET", ":scheme: https", ":path: /index.html", ":authority: www.example.com", "custom-key: custom-value"],
  ]);
  expect(STATIC_TABLE).toHaveLength(61);
});

test("a length is encoded as in RFC 7541, 5.1, and decoded again, around each boundary", () => {
  expect([...encodeHeaders([["via", "x".repeat(1337)]]).bytes.subarray(0, 5)]).toEqual([15, 45, 127, 186, 9]);
  for (const length of [0, 126, 127, 128, 254, 255, 256, 16_510, 16_511]) {
    const value = "é".repeat(length);
    expect(decode(new HpackDecoder(1e5), encodeHeaders([["a", value]]).bytes)).toEqual([`a: ${value}`]);
  }
});
