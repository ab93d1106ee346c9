import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, startAgent, temporaryFolder, type AgentProcess } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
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
  /** Waits until every node is a voter and ready. Returns the milliseconds that it took. */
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
  const ports = freePorts(6);
  const base = temporaryFolder();
  const folderOf = (at: number): string => join(places[at] ?? base, `n${at}`);
  const flagsOf = (at: number): readonly string[] => [
    `--port=${ports[at]}`,
    `--node-id=node-${at}`,
    `--data-dir=${folderOf(at)}`,
    `--raft-bind-addr=127.0.0.1:${ports[3 + at]}`,
    "--join-token=secret",
    "--bootstrap-expect=3",
    `--join=${ports
      .slice(3)
      .map((port) => `127.0.0.1:${port}`)
      .join(",")}`,
    "--limit-request-timeout=2s",
    ...flags,
  ];
  const notAwaited = { isReadyAwaited: false, executable };
  const environment = { KONSUL_RAFT_RESYNC_INTERVAL: "0s" };
  for (const at of [0, 1, 2]) mkdirSync(folderOf(at), { recursive: true });
  const nodes = await Promise.all([0, 1, 2].map(async (at) => startAgent(flagsOf(at), environment, notAwaited)));
  const urls = ports.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
  const load = new Load(urls);
  const cluster: FaultyCluster = {
    load,
    folderOf,
    urls,
    peerPorts: ports.slice(3),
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
      // The server that is not ready comes first, so that a long wait costs the others nothing.
      let first = 0;
      const obstacle = async (): Promise<string | undefined> => {
        for (const at of [first, (first + 1) % 3, (first + 2) % 3]) {
          const url = urls[at] ?? "";
          first = at;
          const readiness = await readinessOf(url);
          if (readiness !== 200) return `node-${at} is not ready: ${readiness}`;
          const { voters } = await statusOf(url);
          if (voters !== 3) return `node-${at} counts ${voters} voters`;
        }
        return undefined;
      };
      await until("three servers vote and are ready", obstacle, { equals: undefined });
      return performance.now() - from;
    },
  };
  await cluster.untilWhole();
  return cluster;
}

interface Status {
  readonly voters?: number;
  readonly leader?: { readonly id: string; readonly reachable: boolean } | null;
}

async function statusOf(url: string): Promise<Status> {
  try {
    const answer = await fetch(`${url}/cluster/status`, { signal: AbortSignal.timeout(1000) });
    const status: Status = Object(await answer.json());
    const leader = typeof status.leader?.id === "string" ? { id: status.leader.id, reachable: answer.ok } : null;
    return { ...status, leader };
  } catch {
    return {};
  }
}

/** The HTTP status, or why there was no response. */
async function readinessOf(url: string): Promise<number | string> {
  return fetch(`${url}/health/ready`, { signal: AbortSignal.timeout(1000) }).then(({ status }) => status, String);
}
