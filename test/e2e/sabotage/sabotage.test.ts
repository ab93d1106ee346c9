import { afterEach, describe, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { requires } from "../../requires.ts";
import { cleanUp, KONSUL, SHORT_TIMEOUTS } from "../agent-process.ts";
import { startFaultyCluster } from "../disk-faults/faulty-cluster.ts";
import { devicePlace, type DiskPlace } from "../disk-faults/places.ts";
import { runFaults, untilReady } from "../network-faults/run-faults.ts";
import { syncsBeforeAnswers } from "../sync-trace.ts";
import { createNamespaces, type Namespaces } from "../three-namespaces.ts";
import { identityIn, playMember } from "./puppet.ts";
import { buildSabotaged, SABOTAGES } from "./sabotaged-build.ts";

const TERM = 1000;
const RUNS_MAX = 5;

let network: Namespaces | undefined;
let places: readonly DiskPlace[] = [];
afterEach(async () => {
  await network?.remove();
  network = undefined;
  await cleanUp();
  for (const place of places) place.remove();
  places = [];
});

/** Whether a voter grants a second candidate its vote in one term, after it was killed and restarted. */
async function grantsTwice(executable: string): Promise<boolean> {
  const cluster = await startFaultyCluster([], executable, SHORT_TIMEOUTS);
  for (const at of [0, 1, 2]) await cluster.nodeAt(at).end("SIGKILL");
  const [first, voter, second] = await Promise.all([0, 1, 2].map(async (at) => identityIn(cluster.folderOf(at))));
  const [firstPort = 0, voterPort = 0, secondPort = 0] = cluster.peerPorts;
  if (first === undefined || voter === undefined || second === undefined) throw new Error("there are three nodes");
  await cluster.start(1);
  const one = playMember(first, firstPort, { identity: voter, port: voterPort });
  expect(await one.askForVote(TERM)).toBe(true);
  await cluster.nodeAt(1).end("SIGKILL");
  await one.end();
  await cluster.start(1);
  const other = playMember(second, secondPort, { identity: voter, port: voterPort });
  const isGranted = await other.askForVote(TERM);
  await other.end();
  return isGranted;
}

/** Acknowledged writes that are gone after a power cut of all three nodes. */
async function lostInPowerCut(executable: string): Promise<number> {
  places = [0, 1, 2].map(() => devicePlace());
  const cluster = await startFaultyCluster(
    places.map(({ path }) => path),
    executable,
    SHORT_TIMEOUTS,
  );
  const { load } = cluster;
  load.start();
  await load.more(300);
  for (const place of places) place.cut?.();
  for (const at of [0, 1, 2]) await cluster.nodeAt(at).end("SIGKILL");
  await load.stop();
  for (const place of places) place.mountAgain?.();
  for (const at of [0, 1, 2]) await cluster.start(at);
  await Promise.race([cluster.untilWhole(), Bun.sleep(5000)]);
  const found = await load.missingAt(cluster.urls[0] ?? "", { tries: 3, enough: 1 });
  return found.length;
}

describe("the tests of the real build reject a broken one", () => {
  test.if(requires("network namespaces"))("reads that ask no quorum are no linearizable history", async () => {
    network = createNamespaces(["--follower-writes=forward"], buildSabotaged(SABOTAGES.readsWithoutQuorum));
    await untilReady(network);
    const prng = createPrng(7);
    let verdict = "";
    for (let run = 0; run < RUNS_MAX && verdict !== "violation"; run += 1) {
      ({ verdict } = await runFaults({ network, prng, run, faults: 5, faultMs: 2000, calmMs: 500 }));
    }
    expect(verdict).toBe("violation");
  });

  test("a voter keeps its vote over a restart; one that does not is seen to vote twice in a term", async () => {
    expect(await grantsTwice(KONSUL)).toBe(false);
    await cleanUp();
    expect(await grantsTwice(buildSabotaged(SABOTAGES.voteNotPersisted))).toBe(true);
  });

  test.if(requires("loop devices"))("without fsync a power cut of all nodes loses acknowledged writes", async () => {
    expect(await lostInPowerCut(buildSabotaged(SABOTAGES.noSync))).toBeGreaterThan(0);
  });

  test.if(requires("strace", "ptrace"))(
    "a trace shows followers that answer before their sync, and nodes that never sync",
    async () => {
      for (const sabotage of [SABOTAGES.answerBeforeSync, SABOTAGES.noSync]) {
        expect(Math.min(...(await syncsBeforeAnswers(buildSabotaged(sabotage))))).toBeLessThan(2);
        await cleanUp();
      }
    },
  );
});
