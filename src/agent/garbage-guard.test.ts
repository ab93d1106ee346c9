import { expect, test } from "bun:test";
import { garbageGuard } from "./garbage-guard.ts";

const MIB = 1024 * 1024;

/** Rejections that each leave 1 MiB of garbage. Returns whether each collection was blocking. */
function flood({ rssMib, objectMib }: { readonly rssMib: number; readonly objectMib: number }): boolean[] {
  const collections: boolean[] = [];
  let [now, external] = [0, 0];
  const onRejection = garbageGuard({
    clock: { now: () => now },
    bufferedBytesMax: () => 32 * MIB,
    usage: () => ({ rss: rssMib * MIB, external, heapUsed: external + objectMib * MIB }),
    collect: (isBlocking) => {
      collections.push(isBlocking);
      external = 0;
    },
  });
  for (; now < 1000; now += 10) {
    onRejection();
    external += MIB;
  }
  return collections;
}

test("a large process collects whenever its buffers have grown by the limit", () => {
  expect(flood({ rssMib: 300, objectMib: 20 })).toEqual([true, true, true]);
});

test("it does not wait for the collection of many objects", () => {
  expect(flood({ rssMib: 300, objectMib: 150 })).toEqual([false, false, false]);
});

test("a small process leaves its garbage to the runtime", () => {
  expect(flood({ rssMib: 150, objectMib: 20 })).toEqual([]);
});
