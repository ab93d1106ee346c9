import { mkdirSync } from "node:fs";
import { KONSUL, startAgent, type AgentProcess } from "../agent-process.ts";
import { bootstrapExpectFlags, site, untilWhole } from "../site.ts";
import { until } from "../../until.ts";
import { Load } from "./load.ts";

export interface FaultyCluster {
  readonly load: Load;
  readonly folderOf: (at: number) => string;
  readonly nodeAt: (at: number) => AgentProcess;
  readonly urls: readonly string[];
  readonly peerPorts: readonly number[];
  /** Starts an ended node again, without waiting until it is ready. */
  start(at: number): Promise<void>;
  /** Number of the leader, by the view of a majority. */
  leader(): Promise<number>;
  /** Waits until the cluster is whole. Returns the milliseconds that it took. */
  untilWhole(): Promise<number>;
}

/**
 * Three nodes, each in its own folder (or at its place in `places`). A node copies its data from the others as often as
 * needed.
 */
export async function startFaultyCluster(
  places: readonly string[] = [],
  executable = KONSUL,
  flags: readonly string[] = [],
): Promise<FaultyCluster> {
  const one = site(3, places);
  const { urls, dataDir: folderOf } = one;
  const flagsOf = (at: number): readonly string[] =>
    one.flags(at, ...bootstrapExpectFlags(one.peer), "--limit-request-timeout=2s", ...flags);
  const notAwaited = { isReadyAwaited: false, executable };
  const environment = { KONSUL_RAFT_RESYNC_INTERVAL: "0s" };
  for (const at of [0, 1, 2]) mkdirSync(folderOf(at), { recursive: true });
  const nodes = await Promise.all([0, 1, 2].map(async (at) => startAgent(flagsOf(at), environment, notAwaited)));
  const load = new Load(urls);
  const cluster: FaultyCluster = {
    load,
    folderOf,
    urls,
    peerPorts: one.peer,
    nodeAt: (at) => {
      const node = nodes[at];
      if (node === undefined) throw new Error(`there is no node ${at}`);
      return node;
    },
    start: async (at) => {
      nodes[at] = await startAgent(flagsOf(at), environment, notAwaited);
    },
    leader: async () => {
      return until(
        "a leader is reachable",
        async () => {
          for (const url of urls) {
            const { leader } = await statusOf(url);
            if (leader?.reachable === true) return Number(leader.id.slice(5));
          }
          return undefined;
        },
        { is: (number) => number !== undefined },
      );
    },
    untilWhole: async () => {
      const from = performance.now();
      await untilWhole(urls);
      return performance.now() - from;
    },
  };
  await cluster.untilWhole();
  return cluster;
}

interface Status {
  readonly leader?: { readonly id: string; readonly reachable: boolean } | null;
}

async function statusOf(url: string): Promise<Status> {
  try {
    const answer = await fetch(`${url}/cluster/status`, { signal: AbortSignal.timeout(1000) });
    const status: Status = Object(await answer.json());
    const leader = typeof status.leader?.id === "string" ? { id: status.leader.id, reachable: answer.ok } : null;
    return { leader };
  } catch {
    return {};
  }
}
