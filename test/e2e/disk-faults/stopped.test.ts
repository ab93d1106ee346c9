import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { decodeHead } from "../../../src/storage/head-record.ts";
import { Witness } from "../../../src/storage/witness.ts";
import { cleanUp, temporaryFolder } from "../agent-process.ts";
import { startFaultyCluster, type FaultyCluster } from "./faulty-cluster.ts";
import { STOPPED_FAULTS, tryStopped } from "./stopped-faults.ts";
import { TrialTable } from "./trial-table.ts";

const TRIALS = process.env["KONSUL_LONG"] === "1" ? 5 : 1;

const table = new TrialTable();
let cluster: FaultyCluster;
beforeAll(async () => {
  cluster = await startFaultyCluster();
});
afterAll(async () => {
  table.print();
  await cleanUp();
});

/** A checkpoint leaves its frames in the WAL, but until the next transaction the database needs none of them. */
function isCheckpointed(folder: string): boolean {
  const copy = join(temporaryFolder(), "raft.db");
  copyFileSync(join(folder, "raft", "raft.db"), copy);
  const { head } = Witness.read(join(folder, "raft", "witness"));
  using database = new Database(copy);
  // A checkpoint that was interrupted may have left fewer pages than the header says.
  database.run("PRAGMA writable_schema = ON");
  return decodeHead(database.query("SELECT record FROM head").get().record).seq >= head.seq;
}

/** Repeats a trial whose node was killed at a moment at which the fault would lose nothing. */
async function tryWithLoss(fault, role) {
  let isHarmless = false;
  const damage = (folder) => {
    isHarmless = fault.needsWal === true && isCheckpointed(folder);
    if (!isHarmless) fault.damage(folder);
  };
  const trial = await tryStopped(cluster, { ...fault, damage }, role);
  return isHarmless ? tryWithLoss(fault, role) : trial;
}

describe("a node whose disk breaks its promises copies its data from the others, and nothing is lost", () => {
  for (const fault of STOPPED_FAULTS) {
    for (const role of ["follower", "leader"] as const) {
      test(`${fault.name}, on a ${role}`, async () => {
        for (let trial = 0; trial < TRIALS; trial += 1) {
          const { lost, wrong, healedMs, log } = await tryWithLoss(fault, role);
          expect({ lost, wrong }).toEqual({ lost: [], wrong: [] });
          expect(log.includes("it resyncs from the other members") || log.includes("rolled back to an older one")).toBe(
            true,
          );
          const { acknowledged, unknown } = cluster.load;
          table.add(`${fault.name}, ${role}`, healedMs, { acknowledged: acknowledged.size, unknown: unknown.size });
        }
      });
    }
  }
});
