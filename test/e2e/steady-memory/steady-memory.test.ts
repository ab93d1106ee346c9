import { afterAll, expect, test } from "bun:test";
import { defaultBuild } from "../../executable.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { startSecured } from "./cluster.ts";
import { growthOf } from "./heap-owners.ts";
import { runMix } from "./operations.ts";

afterAll(cleanUp);

const ROUNDS = 12;
/** Lazy loading and compilation end, but a leak shows in every phase. */
const PHASES_MAX = 4;

/** They are still filling when the test ends. An owner that grows needs a bound, and a line here. */
const BOUNDED = {
  "EntryCache.#tail": "128 KiB of log entries",
  "RecentLines.#lines": "1,000 lines",
  "RegistryFeed.#kept": "16 MiB",
  "SharedLists.#cached": "16 MiB",
  "Entries.#entries": "56 MiB of DNS lookups",
  "Segments.#buffered": "until the history's next segment is written",
  "LeaderHealth.#writes": "10 s",
  "LeaderHealth.#delays": "10 s",
  "RoundClock.#points": "512 rounds",
  "Usage.#applications": "2,000 applications",
  "Window.#marks": "28 for each application",
  "Majority.value": "three for each application",
  ...Object.fromEntries(
    ["totals", "recent", "day", "route", "host", "accessor"].map((field) => [
      `Tally.${field}`,
      "one for each application",
    ]),
  ),
};

test("the probe finds the owner of what an array, a Map or a Set holds", () => {
  const script = `
    import { heapByOwner, trackCollections } from "./heap-owners.ts";
    trackCollections();
    const pairs = () => Array.from({ length: 100 }, (_, at) => [at, at]);
    globalThis.leak = new (class Leak { array = pairs(); map = new Map(pairs()); set = new Set(pairs().flat()); })();
    await Bun.sleep(0);
    console.log(JSON.stringify([...heapByOwner()].filter(([, { objects }]) => objects >= 100).map(([owner]) => owner)));`;
  const { stdout } = Bun.spawnSync([process.execPath, "-e", script], { cwd: import.meta.dir });
  expect(JSON.parse(stdout.toString())).toContainValues(["Leak.array", "Leak.map", "Leak.set"]);
});

test.if(requires(defaultBuild(), "--long"))(
  "while the state keeps its size, only bounded caches grow, in every thread of every agent",
  async () => {
    const agents = await startSecured(1);
    const measure = async () => Promise.all(agents.map(async ({ heaps }) => heaps()));
    await runMix(agents, "warm", 2);
    let before = await measure();
    let suspects: Set<string> | undefined;
    for (let phase = 0; phase < PHASES_MAX && suspects?.size !== 0; phase += 1) {
      await runMix(agents, `phase${phase}`, ROUNDS);
      const after = await measure();
      const growing = new Set(agents.flatMap(({ role }, at) => growingIn(role, before[at], after[at])));
      [before, suspects] = [after, suspects?.intersection(growing) ?? growing];
    }
    expect([...suspects]).toEqual([]);
  },
  900_000,
);

/** The owners that hold about one more object for each round. */
function growingIn(role: string, before, after): string[] {
  return [...after].flatMap(([thread, heap]) =>
    growthOf(before.get(thread) ?? new Map(), heap)
      .filter(({ owner, objects }) => objects >= ROUNDS * 0.75 && !(owner in BOUNDED))
      .map(({ owner }) => `${role}, ${thread}: ${owner}`),
  );
}
