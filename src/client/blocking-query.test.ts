import { expect, test } from "bun:test";
import { follow } from "./blocking-query.ts";
import { Transport } from "./transport.ts";

const OLD = { "X-Konsul-Last-Contact": "9000" };
const CLOSED = { Connection: "close" };
const CUT_OFF = { ...OLD, ...CLOSED };

/** The wait of the query after each of these responses. */
async function waitsAfter(responses: readonly object[]) {
  const waits: number[] = [];
  const fetch = async (url: string) => {
    const headers = { "X-Konsul-Index": "7", ...responses[waits.length] };
    waits.push(Number.parseInt(new URL(url).searchParams.get("wait") ?? "0", 10));
    return Response.json({}, { headers });
  };
  const options = { addresses: ["http://127.0.0.1"], token: undefined, timeoutMs: 1000, attemptMs: 60_000, fetch };
  for await (const _ of follow(new Transport(options), { path: "/kv/a", read: () => ({ state: 0 }) }))
    if (waits.length > responses.length) break;
  return waits.slice(1);
}

test("a watch waits briefly after a server that is cut off, and ever longer if it finds no other", async () => {
  const responses = [{}, ...Array.from({ length: 6 }, () => CUT_OFF), {}, CUT_OFF];
  expect(await waitsAfter(responses)).toEqual([500, 50, 100, 200, 400, 500, 500, 500, 50]);
});

test("a proxy that closes connections, or an old state alone, shortens no wait", async () => {
  expect(await waitsAfter([CLOSED, OLD])).toEqual([500, 500]);
});
