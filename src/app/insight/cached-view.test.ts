import { expect, test } from "bun:test";
import { CachedView } from "./cached-view.ts";

test("a view is shared by those who accept its age, and a failed one by nobody who comes later", async () => {
  const clock = { at: 0, now: () => clock.at };
  const view = new CachedView(clock);
  let count = 0;
  const get = async (ageMsMax) => view.get(ageMsMax, async () => Promise.resolve((count += 1)));
  expect(await Promise.all([get(0), get(2000), get(2000)])).toEqual([1, 1, 1]);
  expect(await get(0)).toBe(2);
  clock.at = 1999;
  expect([await get(2000), await get(1000)]).toEqual([2, 3]);
  const failed = view.get(0, async () => Promise.reject(new Error("no leader")));
  expect(await failed.then(() => "", String)).toContain("no leader");
  expect(await get(2000)).toBe(4);
});
