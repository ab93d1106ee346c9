import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { until, untilLogged } from "../../until.ts";
import { startFaultyCluster } from "./faulty-cluster.ts";
import { devicePlace, plainPlace, smallPlace, type DiskPlace } from "./places.ts";
import { BROKEN, RUNNING_FAULTS, type RunningFault } from "./running-faults.ts";
import { injectIntoSyncs } from "./tracer.ts";
import { TrialTable } from "./trial-table.ts";

const TRIALS = process.env["KONSUL_LONG"] === "1" ? 5 : 1;

const REQUIREMENTS: Readonly<Record<RunningFault["needs"], readonly string[]>> = {
  nothing: [],
  strace: ["root", "strace"],
  "small-disk": ["permission to mount"],
  device: ["loop devices"],
};
const place: Readonly<Record<RunningFault["needs"], () => DiskPlace>> = {
  nothing: plainPlace,
  strace: plainPlace,
  "small-disk": smallPlace,
  device: devicePlace,
};

const ANEW = "it resyncs from the other members";
const CONFESSED = "A member reports that its disk cannot be trusted";

function timesAnew(log: string): number {
  return log.split(ANEW).length - 1;
}

const table = new TrialTable();
let places: readonly DiskPlace[] = [];
afterEach(async () => {
  await cleanUp();
  for (const one of places) one.remove();
  places = [];
});
afterAll(async () => {
  table.print();
  await cleanUp();
});

describe("a disk that fails under a running node loses nothing, and the others serve on", () => {
  for (const fault of RUNNING_FAULTS) {
    for (const role of ["follower", "leader"] as const) {
      test.if(requires(...REQUIREMENTS[fault.needs]))(`${fault.name}, on a ${role}`, async () => {
        places = [0, 1, 2].map(() => place[fault.needs]());
        const cluster = await startFaultyCluster(places.map(({ path }) => path));
        const { load } = cluster;
        for (let trial = 0; trial < TRIALS; trial += 1) {
          const leader = await cluster.leader();
          const at = role === "leader" ? leader : (leader + 1) % 3;
          const own = places[at];
          if (own === undefined) throw new Error("there are three places");
          load.start();
          await load.more(50);
          // An earlier trial may have hit the same process.
          const anewBefore = timesAnew(cluster.nodeAt(at).log());
          const undo = await fault.make({ cluster, place: own, at });
          // The others must go on serving.
          await load.more(50);
          await until(
            "the node has resynchronised",
            () => !fault.isResynced || timesAnew(cluster.nodeAt(at).log()) !== anewBefore,
          );
          await undo();
          const healedMs = await cluster.untilWhole();
          await load.more(20);
          await load.stop();
          const log = cluster.nodeAt(at).log();
          const isResynced = timesAnew(log) > (fault.isResynced ? anewBefore : 0);
          const isConfessed = cluster.urls.some(
            (_, other) => other !== at && cluster.nodeAt(other).log().includes(CONFESSED),
          );
          if (isResynced !== fault.isResynced || isConfessed !== fault.isConfessed) {
            for (const number of [0, 1, 2])
              console.log(`node-${number}${number === at ? " (the disk's)" : ""}:\n${cluster.nodeAt(number).log()}`);
          }
          const lost: string[] = [];
          for (const url of cluster.urls) lost.push(...(await load.missingAt(url)));
          expect({ lost, wrong: load.wrong, isResynced, isConfessed }).toEqual({
            lost: [],
            wrong: [],
            isResynced: fault.isResynced,
            isConfessed: fault.isConfessed,
          });
          const { acknowledged, unknown } = load;
          table.add(`${fault.name}, ${role}`, healedMs, { acknowledged: acknowledged.size, unknown: unknown.size });
        }
      });
    }
  }

  test.if(requires("root", "strace"))(
    "a sync that fails on all nodes at once, as on one storage pool that is full",
    async () => {
      const cluster = await startFaultyCluster();
      const { load } = cluster;
      const all = [0, 1, 2];
      load.start();
      await load.more(50);
      const undo = await Promise.all(all.map(async (at) => injectIntoSyncs(cluster.nodeAt(at), "error=EIO:when=1+")));
      for (const at of all) await untilLogged(cluster.nodeAt(at), BROKEN);
      await load.stop();
      for (const end of undo) await end();
      for (const at of all) await cluster.nodeAt(at).end("SIGTERM");
      for (const at of all) await cluster.start(at);
      await cluster.untilWhole();
      const lost: string[] = [];
      for (const url of cluster.urls) lost.push(...(await load.missingAt(url)));
      expect({ lost, wrong: load.wrong }).toEqual({ lost: [], wrong: [] });
    },
  );

  test.if(requires("loop devices"))("a power cut of all nodes at once", async () => {
    places = [0, 1, 2].map(() => devicePlace());
    const cluster = await startFaultyCluster(places.map(({ path }) => path));
    const { load } = cluster;
    for (let trial = 0; trial < TRIALS; trial += 1) {
      load.start();
      await load.more(100);
      const ended = [0, 1, 2].map(async (at) => cluster.nodeAt(at).end("SIGKILL"));
      for (const one of places) one.cut?.();
      await Promise.all(ended);
      await load.stop();
      for (const one of places) one.mountAgain?.();
      for (const at of [0, 1, 2]) await cluster.start(at);
      const healedMs = await cluster.untilWhole();
      const lost: string[] = [];
      for (const url of cluster.urls) lost.push(...(await load.missingAt(url)));
      expect({ lost, wrong: load.wrong }).toEqual({ lost: [], wrong: [] });
      const { acknowledged, unknown } = load;
      table.add("a power cut of all", healedMs, { acknowledged: acknowledged.size, unknown: unknown.size });
    }
  });
});
