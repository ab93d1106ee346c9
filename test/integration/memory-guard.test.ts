import { expect, test } from "bun:test";
import { join } from "node:path";
import { MemoryGuard } from "../../src/agent/server/memory-guard.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { requires } from "../requires.ts";

const MIB = 1024 * 1024;

/** A process, in MiB. `views` is the live data that the listener drops, and `holes` what the allocator keeps. */
function given(limit: number, state: number, holes = 0) {
  const clock = createManualClock();
  const now = { state, views: 0, garbage: 0, holes, polls: 0, collections: 0, drops: 0, peak: 0 };
  const used = (): number => 100 + now.state + now.views + now.garbage + now.holes;
  const guard = new MemoryGuard(clock, limit * MIB, {
    used: () => {
      now.polls += 1;
      return used() * MIB;
    },
    collect: () => {
      [now.garbage, now.collections] = [0, now.collections + 1];
      return (now.state + now.views) * MIB;
    },
  });
  guard.onPressure(() => void ([now.views, now.drops] = [0, now.drops + 1]));
  const run = (ms: number, eachMs = (): unknown => undefined): void => {
    for (let at = 0; at < ms; at++) {
      eachMs();
      now.peak = Math.max(now.peak, used());
      clock.advance(1);
    }
  };
  return { guard, now, run };
}

test("a server with much room is hardly ever polled, and its garbage is left to the runtime", () => {
  const { now, run } = given(16_384, 1000);
  run(60_000, () => (now.garbage = (now.garbage + 0.5) % 2000));
  expect(now.collections).toBe(0);
  expect(now.polls).toBeLessThan(8);
});

for (const [limit, state, holes] of [
  [512, 140, 0],
  [2048, 800, 0],
  // More than the guard expects beside the heap.
  [1024, 340, 280],
  [4096, 1700, 1000],
]) {
  test(`garbage and stalled readers stay below a limit of ${limit} MiB, and cost no write`, () => {
    const { guard, now, run } = given(limit, state, holes);
    let wasShort = false;
    run(30_000, () => {
      now.garbage += 0.8;
      now.views += 0.1;
      wasShort ||= guard.isShort;
    });
    expect([now.peak < limit, now.drops > 0, wasShort]).toEqual([true, true, false]);
  });
}

test("a state that fills the memory makes it short, until data is deleted", () => {
  const { guard, now, run } = given(512, 100);
  run(20_000, () => (now.state += guard.isShort ? 0 : 0.05));
  expect([guard.isShort, now.peak < 512]).toEqual([true, true]);
  // The allocator keeps what is deleted.
  [now.state, now.holes] = [now.state - 150, 150];
  run(3000);
  expect(guard.isShort).toBe(false);
});

test.each([1024, 2048, 8192])("values that the allocator rounds up make %d MiB short before they fill it", (limit) => {
  const { guard, now, run } = given(limit, limit / 2, 0.15 * limit);
  run(20_000, () => {
    now.state += guard.isShort ? 0 : 0.2;
    now.holes = 0.3 * now.state;
  });
  expect([guard.isShort, now.peak < limit]).toEqual([true, true]);
});

test("a large state that does not grow lets backups finish", () => {
  const { now, run } = given(512, 300);
  run(1000, () => (now.garbage += 0.5));
  const { drops, collections } = now;
  run(10_000, () => (now.garbage += 0.5));
  expect(now.collections).toBeGreaterThan(collections);
  expect(now.drops).toBe(drops);
});

test("it ends with stop()", () => {
  const { guard, now, run } = given(512, 100);
  guard.stop();
  run(10_000);
  expect(now.polls).toBe(1);
});

test.if(requires("linux"))("the guard works without a free file descriptor", () => {
  const script = `
    import { openSync } from "node:fs";
    import { MemoryGuard } from "./src/agent/server/memory-guard.ts";
    const polls = [];
    const guard = new MemoryGuard({ now: () => 0, at: (_, poll) => void polls.push(poll) }, 256 * 2 ** 20);
    try { for (;;) openSync("/dev/null", "r"); } catch {}
    globalThis.state = new Uint8Array(240 * 2 ** 20).fill(1);
    Bun.gc(true);
    polls[0]();
    console.log(guard.isShort);`;
  const command = ["sh", "-c", 'ulimit -n 64 && exec "$0" -e "$1"', process.execPath, script];
  const { stdout, stderr } = Bun.spawnSync(command, { cwd: join(import.meta.dir, "../..") });
  expect(stdout.toString() + stderr.toString()).toBe("true\n");
});
