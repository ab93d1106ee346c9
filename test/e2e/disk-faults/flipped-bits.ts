import { closeSync, existsSync, openSync, readSync, statSync, writeSync } from "node:fs";
import type { Prng } from "../../../src/base/index.ts";
import type { AgentProcess } from "../agent-process.ts";
import type { FaultyCluster } from "./faulty-cluster.ts";

/** All files of a data folder except the WAL of the log, which has its own tests. */
export const FILES = [
  "raft/raft.db",
  "raft/witness",
  "raft/snapshots.db",
  "raft/snapshots.db-wal",
  "member.json",
  "known-peers.json",
] as const;

/**
 * `served`: the fault had no effect. `repaired`: the node repaired the fault, reported it and served. `anew`: the node
 * copied all data from the others. `refused`: the node ended with the reason.
 */
export type Outcome = "served" | "repaired" | "anew" | "refused";

const REPAIRED = /WARN .*(?:damaged|corrupt|cannot be read)/;
const ANEW = /it resyncs from the other members|rolled back to an older one/;
/** A line of a stack trace, or of the source text that the runtime prints above it. */
const STACK = /^\s+at .*[:(]\d+|^\d+ \| /m;
/** The last output of a node that does not start: one line, for people. */
const REFUSAL = /^konsul: \S.{20,}$/m;

export interface Trial {
  readonly outcome: Outcome;
  /** A violated promise, in words. */
  readonly problem: string | undefined;
  readonly refusal: string;
  readonly log: string;
}

export interface Flip {
  readonly path: string;
  readonly offset: number;
  readonly bit: number;
}

/** Chooses any bit of a file; undefined: the file is missing or empty. */
export function pickFlip(path: string, prng: Prng): Flip | undefined {
  const size = existsSync(path) ? statSync(path).size : 0;
  return size === 0 ? undefined : { path, offset: prng.between(0, size), bit: prng.between(0, 8) };
}

/** A second flip restores the bit. */
export function flip({ path, offset, bit }: Flip): void {
  const fd = openSync(path, "r+");
  try {
    const byte = new Uint8Array(1);
    readSync(fd, byte, 0, 1, offset);
    byte[0] = (byte[0] ?? 0) ^ (1 << bit);
    writeSync(fd, byte, 0, 1, offset);
  } finally {
    closeSync(fd);
  }
}

/** Starts a stopped node with a flipped bit while the cluster runs on, and waits until the cluster is whole again. */
export async function tryFlip(cluster: FaultyCluster, at: number, flipped: Flip): Promise<Trial> {
  flip(flipped);
  await cluster.start(at);
  const node = cluster.nodeAt(at);
  await Promise.race([cluster.untilWhole(), node.child.exited]);
  if (node.child.exitCode === null && node.child.signalCode === null) {
    const log = node.log();
    const outcome = ANEW.test(log) ? "anew" : REPAIRED.test(log) ? "repaired" : "served";
    return { outcome, problem: STACK.test(log) ? "it printed a stack" : undefined, refusal: "", log };
  }
  const refusal = await refusalOf(node);
  const log = node.log();
  // The operator repairs the disk.
  flip(flipped);
  await cluster.start(at);
  await cluster.untilWhole();
  return { outcome: "refused", problem: REFUSAL.test(refusal) ? undefined : refusal, refusal, log };
}

/** The line in which an ended node gives its reason, or a sentence that says that there is none. */
export async function refusalOf(node: Pick<AgentProcess, "child" | "log">): Promise<string> {
  const code = await node.child.exited;
  // The last output may arrive a moment after the end.
  for (let tries = 0; tries < 100 && !REFUSAL.test(node.log()); tries += 1) await Bun.sleep(10);
  if (STACK.test(node.log())) return "it printed a stack";
  return code === 1 ? (REFUSAL.exec(node.log())?.[0] ?? "it ended without a word") : `it ended with ${code}`;
}
