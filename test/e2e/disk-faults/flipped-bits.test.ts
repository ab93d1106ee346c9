import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { openFormationFile } from "../../../src/agent/server/membership/formation-file.ts";
import { SEED } from "../../fuzz.ts";
import { cleanUp, launchAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { until } from "../../until.ts";
import { startFaultyCluster, type FaultyCluster } from "./faulty-cluster.ts";
import { FILES, flip, pickFlip, refusalOf, tryFlip } from "./flipped-bits.ts";

/** Six end each of the three nodes with each of the two signals. */
const SAMPLES = process.env["KONSUL_LONG"] === "1" ? 60 : 6;
/** A sample can need an election, a restart and the replacement of a member. */
const TEST_MS_MAX = SAMPLES * 45_000;
const BITS_SEED = SEED + 20_261_126;

afterEach(cleanUp);

let cluster: FaultyCluster;

/**
 * Makes some writes and a snapshot with more writes after it. A graceful end then moves the pages of both databases
 * from the WAL into the main files.
 */
async function fill(at: number): Promise<void> {
  const { load, urls } = cluster;
  load.start();
  await load.more(20);
  await fetch(`${urls[at]}/cluster/snapshot?local`, { method: "POST" });
  await load.more(20);
  await load.stop();
}

describe("a flipped bit in a stopped node's file", () => {
  for (const file of FILES) {
    test(
      `${file}: the node serves its data, copies it from the others, or refuses with the reason (seed ${BITS_SEED})`,
      async () => {
        const prng = createPrng(BITS_SEED);
        // A member that starts anew must vote again at once.
        cluster = await startFaultyCluster([], undefined, ["--autopilot-server-stabilization-time=0s"]);
        const seen = { served: 0, repaired: 0, anew: 0, refused: 0 };
        const refusals = new Set<string>();
        for (let sample = 0; sample < SAMPLES; sample += 1) {
          const at = sample % 3;
          await fill(at);
          await cluster.nodeAt(at).end(sample % 2 === 0 ? "SIGKILL" : "SIGTERM");
          const picked = pickFlip(join(cluster.folderOf(at), file), prng);
          if (picked === undefined) {
            await cluster.start(at);
            await cluster.untilWhole();
            continue;
          }
          const { outcome, problem, refusal, log } = await tryFlip(cluster, at, picked);
          seen[outcome] += 1;
          if (refusal !== "") refusals.add(refusal.replaceAll(cluster.folderOf(at), "DIR"));
          if (problem !== undefined) console.log(log);
          const missing = await cluster.load.missingAt(cluster.urls[at] ?? "", { enough: 3 });
          expect({ picked, problem, missing, wrong: cluster.load.wrong }).toMatchObject({
            problem: undefined,
            missing: [],
            wrong: [],
          });
        }
        const { served, repaired, anew, refused } = seen;
        expect(served + repaired + anew + refused).toBeGreaterThan(0);
        console.log(
          `figure: a bit in ${file}: ${served} served, ${repaired} repaired, ${anew} anew, ${refused} refused`,
        );
        for (const refusal of refusals) console.log(`figure:   ${refusal}`);
        for (const url of cluster.urls) expect(await cluster.load.missingAt(url, { enough: 3 })).toEqual([]);
      },
      TEST_MS_MAX,
    );
  }
});

test(
  "a flipped bit in the promise of a node that waits for its cluster: it waits on, or refuses and says why",
  async () => {
    const prng = createPrng(BITS_SEED);
    for (let sample = 0; sample < SAMPLES; sample += 1) {
      const folder = temporaryFolder();
      const formations = openFormationFile(folder, false);
      if (!formations.ok) throw new Error(formations.error);
      formations.value.write({ id: "0123456789abcdef0123456789abcdef", isOwn: sample % 2 === 0 });
      const picked = pickFlip(join(folder, "formation.json"), prng);
      if (picked === undefined) throw new Error("there is such a file");
      flip(picked);
      const [own = 0, ...others] = freePorts(3).map((port) => `127.0.0.1:${port}`);
      const words = ["--port=0", `--data-dir=${folder}`, `--raft-bind-addr=${own}`, "--bootstrap-expect=3"];
      const node = launchAgent([...words, `--join=${[own, ...others].join(",")}`]);
      await until(
        "the node has ended or waits for the others",
        () => node.child.exitCode !== null || node.log().includes("Waiting for 3 empty nodes"),
      );
      const refusal = node.child.exitCode === null ? undefined : await refusalOf(node);
      expect([picked, refusal ?? "waits"]).toEqual([
        picked,
        expect.stringMatching(/^waits$|formation\.json: it is corrupt/),
      ]);
      await node.end("SIGKILL");
    }
  },
  TEST_MS_MAX,
);
