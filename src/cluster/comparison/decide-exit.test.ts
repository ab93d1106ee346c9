import { expect, test } from "bun:test";
import { seedsOf } from "../../../test/fuzz.ts";
import { createPrng, format } from "../../base/index.ts";
import { decideExit } from "./decide-exit.ts";
import { stateReportFormat } from "./state-report.ts";

/** Servers with any states, lags and faults, and a membership that may be changing. */
function drawCluster(prng) {
  const keys = Array.from({ length: prng.between(1, 7) }, (_, at) => `s${at}~0`);
  const some = (chance) => keys.filter(() => prng.chance(chance));
  const members = new Map(keys.map((key) => [key, {}]));
  const membership = { voters: some(0.9), outgoing: prng.chance(0.2) ? some(0.7) : [], members };
  const committedMembership = prng.chance(0.2) ? { voters: some(0.9), outgoing: [], members } : membership;
  const core = { membership, committedMembership, distrusted: some(0.03), duplicates: some(0.03) };
  const draw = (index) => ({ index, hash: prng.chance(0.75) ? "right" : prng.pick(["wrong", "worse"]) });
  const report = () => ({
    points: [1, 2, 3].slice(0, prng.chance(0.9) ? 2 : prng.between(1, 3)).map(draw),
    isHealthy: prng.chance(0.93),
    differences: [],
  });
  return { keys, core, up: some(0.93), reports: new Map(keys.map((key) => [key, report()])) };
}

function exits({ core, up, reports }, self, areLinked = () => true) {
  const others = new Map([...reports].filter(([key]) => key !== self));
  const responses = new Map([...others].filter(([key]) => up.includes(key)));
  return decideExit({ self, core, own: reports.get(self).points.at(-1), responses, reports: others, areLinked });
}

test("at most one server exits, and only if a healthy majority of each set of voters agrees on another state", () => {
  let exitCount = 0;
  for (const seed of seedsOf(20)) {
    const prng = createPrng(seed);
    for (let round = 0; round < 500; round += 1) {
      const cluster = drawCluster(prng);
      const { core, up, reports } = cluster;
      const leaving = up.filter((key) => exits(cluster, key) !== undefined);
      expect([seed, leaving.length <= 1]).toEqual([seed, true]);
      if (leaving.length === 0) continue;
      exitCount += 1;
      const own = reports.get(leaving[0]).points.at(-1);
      const counted = up.filter(
        (key) => reports.get(key).isHealthy && !core.distrusted.includes(key) && !core.duplicates.includes(key),
      );
      const sets = [core.membership.voters, core.membership.outgoing, core.committedMembership.voters];
      const isMajority = (hash) =>
        sets.every((set) => {
          const agreeing = set.filter((key) => counted.includes(key) && reports.get(key).points.at(-1).hash === hash);
          const current = agreeing.filter((key) => reports.get(key).points.at(-1).index === own.index);
          return set.length === 0 || current.length > set.length / 2;
        });
      const winner = ["right", "wrong", "worse"].find(isMajority);
      expect([seed, winner !== undefined && winner !== own.hash]).toEqual([seed, true]);
    }
  }
  expect(exitCount).toBeGreaterThan(20);
});

/** Voters `s0~0`, `s1~0`, … that are up and healthy, with these hashes at index 5. */
function votersWith(...hashes) {
  const keys = hashes.map((_, at) => `s${at}~0`);
  const membership = { voters: keys, outgoing: [], members: new Map(keys.map((key) => [key, {}])) };
  const reports = hashes.map((hash, at) => [
    keys[at],
    { points: [{ index: 5, hash }], isHealthy: true, differences: [] },
  ]);
  const core = { membership, committedMembership: membership, distrusted: [], duplicates: [] };
  return { core, up: keys, reports: new Map(reports) };
}

test("a server exits for a majority that can elect a leader, and not for one whose link is broken", () => {
  expect(exits(votersWith("x", "a", "a"), "s0~0")).toEqual(["s1~0", "s2~0"]);
  expect(exits(votersWith("x", "a", "a"), "s0~0", () => false)).toBeUndefined();
});

test("a server stays while one that the majority knows to differ is down", () => {
  const cluster = votersWith("x", "a", "a", "a", "a");
  cluster.up = cluster.up.slice(0, 4);
  cluster.reports.delete("s4~0");
  expect(exits(cluster, "s0~0")).toBeDefined();
  cluster.reports.get("s2~0").differences = [{ key: "s4~0", index: 3 }];
  expect(exits(cluster, "s0~0")).toBeUndefined();
});

test("a report has a fixed form", () => {
  const report = {
    hashVersion: 1,
    points: [{ index: 5, hash: "ab" }],
    isHealthy: true,
    differences: [{ key: "a~0000000000000001", index: 4 }],
  };
  expect(format.encode(stateReportFormat, report).toHex()).toBe(
    "01010000000100050000000000000002000000616201010012000000617e303030303030303030303030303030310400000000000000",
  );
});
