import { cpSync, existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../until.ts";
import type { FaultyCluster } from "./faulty-cluster.ts";

/** A fault in the folder of a stopped node. */
export interface StoppedFault {
  readonly name: string;
  /** Runs before the load continues, while the node is still up. */
  readonly prepare?: (folder: string) => void;
  readonly damage: (folder: string) => void;
  /** The others recognise this fault by the log's record of the disk's promises, so the test waits for that record. */
  readonly isToldByLog?: boolean;
  /** With an empty WAL there is no fault to make. */
  readonly needsWal?: boolean;
}

/** Behind the headers of the file and of its first frame. Later frames may be left over from before a checkpoint. */
const FIRST_FRAME_DATA = 32 + 24 + 100;

/** A database and its WAL are copied together: only both make it whole. */
const COPIED = ["raft.db", "raft.db-wal", "witness", "snapshots.db", "snapshots.db-wal"];

export const STOPPED_FAULTS: readonly StoppedFault[] = [
  {
    name: "a flipped bit in the WAL",
    damage: (folder) => flipAt(walIn(folder), FIRST_FRAME_DATA),
    needsWal: true,
  },
  {
    name: "a WAL cut within its first frame",
    damage: (folder) => truncateSync(walIn(folder), FIRST_FRAME_DATA),
    needsWal: true,
  },
  { name: "a deleted WAL", damage: (folder) => rmSync(walIn(folder)), needsWal: true },
  { name: "a deleted log", damage: (folder) => rmSync(join(folder, "raft"), { recursive: true }) },
  {
    name: "an older copy put back",
    prepare: (folder) => copy(folder, "raft", "older"),
    damage: (folder) => {
      rmSync(join(folder, "raft"), { recursive: true });
      copy(folder, "older", "raft");
      rmSync(join(folder, "older"), { recursive: true });
    },
    isToldByLog: true,
  },
];

function walIn(folder: string): string {
  return join(folder, "raft", "raft.db-wal");
}

/** After a checkpoint, the WAL has new salts. Until its first new frame is written, only old frames follow. */
function isWalEmpty(folder: string): boolean {
  const bytes = readFileSync(walIn(folder));
  return !bytes.subarray(16, 24).equals(bytes.subarray(32 + 8, 32 + 16));
}

function copy(folder: string, from: string, to: string): void {
  rmSync(join(folder, to), { recursive: true, force: true });
  for (const name of COPIED) {
    if (existsSync(join(folder, from, name))) cpSync(join(folder, from, name), join(folder, to, name));
  }
}

function flipAt(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at] = (bytes[at] ?? 0) ^ 4;
  writeFileSync(path, bytes);
}

export interface Trial {
  readonly lost: readonly string[];
  readonly wrong: readonly string[];
  readonly healedMs: number;
  readonly log: string;
}

/** Without load, only the entry that records the disks' promises can follow the last write. */
async function untilLogTells({ load, urls }: FaultyCluster): Promise<void> {
  await load.stop();
  const written = await indexAfter(urls[0], "PUT");
  await until("the write is applied", () => indexAfter(urls[0], "GET"), { is: (seen) => seen > written });
  load.start();
}

/** The index of a write, or the applied index of a node. */
async function indexAfter(url: string | undefined, method: "PUT" | "GET"): Promise<number> {
  return until(
    "the request succeeds",
    async () => {
      const answer = await fetch(`${url}/kv/disk-fault`, method === "PUT" ? { method, body: "last" } : {});
      if (answer.ok) return Number(answer.headers.get("X-Konsul-Index"));
      return undefined;
    },
    { is: (number) => number !== undefined },
  );
}

/** Tries one fault on the leader or on a follower, under load. */
export async function tryStopped(
  cluster: FaultyCluster,
  fault: StoppedFault,
  role: "leader" | "follower",
): Promise<Trial> {
  const { load } = cluster;
  const leader = await cluster.leader();
  const at = role === "leader" ? leader : (leader + 1) % 3;
  load.start();
  await load.more(50);
  fault.prepare?.(cluster.folderOf(at));
  await load.more(50);
  if (fault.isToldByLog === true) await untilLogTells(cluster);
  await cluster.nodeAt(at).end("SIGKILL");
  await until("the node was killed with the files that the fault needs", async () => {
    if (fault.needsWal !== true || !isWalEmpty(cluster.folderOf(at))) return true;
    await cluster.start(at);
    await cluster.untilWhole();
    await load.more(20);
    await cluster.nodeAt(at).end("SIGKILL");
    return false;
  });
  fault.damage(cluster.folderOf(at));
  await load.more(20);
  await cluster.start(at);
  const healedMs = await cluster.untilWhole();
  await load.more(20);
  await load.stop();
  const lost: string[] = [];
  for (const url of cluster.urls) lost.push(...(await load.missingAt(url)));
  return { lost, wrong: load.wrong, healedMs, log: cluster.nodeAt(at).log() };
}
