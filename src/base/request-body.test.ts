import { expect, test } from "bun:test";
import { readStream } from "./request-body.ts";

/** A body that comes in three parts of two bytes. */
function request(): Request {
  const body = new ReadableStream({
    start(stream) {
      for (const part of [
        [1, 2],
        [3, 4],
        [5, 6],
      ])
        stream.enqueue(Uint8Array.from(part));
      stream.close();
    },
  });
  return new Request("http://localhost/", { method: "PUT", body });
}

test("readStream() gives the whole body, and ends at the first part that is too much", async () => {
  const tooLarge = (size: number): Error => new RangeError(`after ${size} bytes`);
  expect(await readStream(request(), 6, tooLarge)).toEqual(Uint8Array.of(1, 2, 3, 4, 5, 6));
  expect(await readStream(request(), 3, tooLarge).then(() => "", String)).toContain("after 4 bytes");
  expect(await readStream(new Request("http://localhost/"), 0, tooLarge)).toHaveLength(0);
});
