import { expect, test } from "bun:test";
import { ResponseCache } from "./response-cache.ts";

test.each([40, 60_000])("queries of %i bytes that never repeat take at most 8 MiB", (bytes) => {
  const cache = new ResponseCache();
  const queryOf = (cookie: number) => {
    const query = Buffer.alloc(bytes);
    query.writeUInt32BE(cookie, bytes - 4);
    return query;
  };
  const isKept = (cookie: number) => cache.find(queryOf(cookie), 0, "dc1") !== undefined;
  const count = Math.ceil((8 * 2 ** 20) / (bytes + 200)) + 2;
  for (let cookie = 0; cookie < count; cookie += 1)
    if (!isKept(cookie)) cache.keep(queryOf(cookie), new Uint8Array(12));
  expect([isKept(0), isKept(count - 1)]).toEqual([false, true]);
});
