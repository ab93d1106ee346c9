import { expect, test } from "bun:test";
import { forSeeds } from "../../test/fuzz.ts";
import { etcdWatchesMaxOf, WatchSlots } from "./watch-slots.ts";

test.each([
  [0, 10, 100_000],
  [0, 150_000, 150_000],
  [5, 150_000, 5],
])("a limit of %d with %d blocking queries admits %d watches", (etcdWatchesMax, watchersMax, expected) => {
  const slots = new WatchSlots(() => etcdWatchesMaxOf({ etcdWatchesMax, watchersMax }));
  for (let at = 0; at <= expected; at += 1) slots.take(() => undefined);
  expect(slots.count).toBe(expected);
});

test("at the limit, a watch takes the oldest slot of the largest holder, unless it would then hold more itself", async () => {
  await forSeeds(30, (random) => {
    const slots = new WatchSlots(() => 8);
    let open = [];
    const heldBy = (key) => open.filter((one) => one.key === key);
    for (let step = 0; step < 200; step += 1) {
      if (open.length > 0 && random.chance(0.2)) {
        const ended = random.pick(open);
        ended.free();
        ended.free();
        open = open.filter((one) => one !== ended);
      }
      const watch = { key: random.pick(["leak", "leak", "leak", "shop", "search"]), free: undefined };
      const most = Math.max(0, ...open.map(({ key }) => heldBy(key).length));
      const isFull = open.length === 8;
      const isAdmitted = !isFull || most > heldBy(watch.key).length + 1;
      const holder = { key: watch.key, name: watch.key };
      expect(slots.admits(holder)).toBe(isAdmitted);
      watch.free = slots.take(() => {
        expect([heldBy(watch.key).length, heldBy(watch.key)[0]]).toEqual([
          Math.max(...open.map(({ key }) => heldBy(key).length)),
          watch,
        ]);
        open = open.filter((one) => one !== watch);
        watch.free();
      }, holder);
      if (watch.free !== undefined) open.push(watch);
      expect([watch.free !== undefined, slots.count, open.length <= 8]).toEqual([isAdmitted, open.length, true]);
    }
  });
});
