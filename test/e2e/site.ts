// The one way in which tests start a cluster of processes on this machine, and wait until it has formed.
import { join } from "node:path";
import { until } from "../until.ts";
import { startAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

/** A probe of a hung server ends after this time, and is repeated. */
const PROBE_MS_MAX = 5000;

export interface Status {
  readonly cluster_id?: string;
  readonly voters?: number;
  readonly failure_tolerance?: number | null;
  readonly leader?: { readonly id: string } | null;
  readonly nodes?: readonly { readonly id: string; readonly voter: boolean }[];
}

export async function statusOf(url: string): Promise<Status> {
  const answer = await fetch(`${url}/cluster/status`).catch(() => undefined);
  const status: Status = answer?.status === 200 ? Object(await answer.json()) : {};
  return status;
}

/** Waits until each of these nodes knows a leader and this many voters. Before a fault, use `untilWhole` instead. */
export async function untilVoters(urls: readonly string[], voters: number): Promise<readonly Status[]> {
  return until(`${voters} servers vote and one leads`, () => Promise.all(urls.map(statusOf)), {
    is: (all) => all.every((one) => one.voters === voters && one.leader !== null && one.leader !== undefined),
  });
}

/**
 * Waits until these servers are ready, are the only voters, agree on the leader, and can lose any minority. The number
 * of voters alone is no proof: it is right before their change has ended. Returns the leader's number.
 */
export async function untilWhole(urls: readonly string[], token = ""): Promise<number> {
  const tolerance = Math.ceil(urls.length / 2) - 1;
  // The server that was the obstacle comes first, so that a long wait costs the others nothing.
  let first = 0;
  const leaderOrObstacle = async (): Promise<number | string> => {
    let agreed: string | undefined;
    for (const url of [...urls.slice(first), ...urls.slice(0, first)]) {
      first = urls.indexOf(url);
      const status = await statusIfReady(url, token).catch(String);
      if (typeof status === "string") return `${url}: ${status}`;
      const { voters, failure_tolerance: spare, leader } = status;
      if (voters !== urls.length || spare !== tolerance) return `${url} counts ${voters} voters, and can lose ${spare}`;
      agreed ??= leader?.id;
      if (agreed === undefined) return `${url} knows no leader`;
      if (leader?.id !== agreed) return `${url} follows ${leader?.id}, and another server ${agreed}`;
    }
    return Number(agreed?.split("-")[1]);
  };
  return Number(
    await until(`${urls.length} ready voters agree on the leader`, leaderOrObstacle, { is: Number.isInteger }),
  );
}

/** @throws Error if the server is not ready, or does not respond */
async function statusIfReady(url: string, token: string): Promise<Status> {
  const get = async (path: string): Promise<string> => {
    const signal = AbortSignal.timeout(PROBE_MS_MAX);
    const response = await fetch(`${url}${path}`, { headers: { "X-Konsul-Token": token }, signal });
    if (!response.ok) throw new Error(`${path} responds with ${response.status}: ${await response.text()}`);
    return response.text();
  };
  await get("/health/ready");
  return JSON.parse(await get("/cluster/status"));
}

/** Ports, folders and flags of the servers `node-0`, `node-1` and so on. A restart with the same flags keeps them all. */
export interface Site {
  readonly folder: string;
  readonly http: readonly number[];
  readonly peer: readonly number[];
  readonly urls: readonly string[];
  readonly dataDir: (at: number) => string;
  /** The flags of a server without a peer port. */
  readonly standaloneFlags: (at: number) => string[];
  /** The flags of a server, apart from how it finds its cluster. */
  readonly flags: (at: number, ...more: readonly string[]) => string[];
  /** Like `flags`, with another data directory. */
  readonly flagsIn: (dataDir: string, at: number, ...more: readonly string[]) => string[];
  /** Like `flags`, where the first server creates the cluster and the others join it. */
  readonly joiningFlags: (at: number, ...more: readonly string[]) => string[];
}

/** `parents` has the directories of those servers whose data is not below `folder`. */
export function site(size: number, parents: readonly string[] = []): Site {
  const folder = temporaryFolder();
  const http = freePorts(size);
  const peer = freePorts(size);
  const dataDir = (at: number): string => join(parents[at] ?? folder, `n${at}`);
  const standaloneFlags = (at: number, directory = dataDir(at)): string[] => [
    `--port=${http[at]}`,
    `--node-id=node-${at}`,
    `--data-dir=${directory}`,
  ];
  const flagsIn: Site["flagsIn"] = (directory, at, ...more) => [
    ...standaloneFlags(at, directory),
    `--raft-bind-addr=127.0.0.1:${peer[at]}`,
    "--join-token=secret",
    ...more,
  ];
  const flags: Site["flags"] = (at, ...more) => flagsIn(dataDir(at), at, ...more);
  const joiningFlags: Site["flags"] = (at, ...more) => flags(at, at === 0 ? "--bootstrap" : joinFlag(peer[0]), ...more);
  const urls = http.map((port) => `http://127.0.0.1:${port}`);
  return { folder, http, peer, urls, dataDir, standaloneFlags, flags, flagsIn, joiningFlags };
}

export function joinFlag(...peerPorts: readonly number[]): string {
  return `--join=${peerPorts.map((port) => `127.0.0.1:${port}`).join(",")}`;
}

/** The flags by which the servers at these ports form a cluster together. None is ready before all have started. */
export function bootstrapExpectFlags(peerPorts: readonly number[]): string[] {
  return [`--bootstrap-expect=${peerPorts.length}`, joinFlag(...peerPorts)];
}

/** Starts the first `count` servers with their `joiningFlags`, and waits until their cluster is whole. */
export async function startServers(one: Site, count = one.urls.length): Promise<AgentProcess[]> {
  const nodes: AgentProcess[] = [];
  for (let at = 0; at < count; at += 1) nodes.push(await startAgent(one.joiningFlags(at)));
  const registered = async () =>
    (await (await fetch(`${one.urls[0]}/v1/catalog/nodes?stale`)).json().catch(() => [])).length;
  await until("all servers are in the catalog", registered, { is: (length) => length >= count });
  await untilWhole(one.urls.slice(0, count));
  return nodes;
}

/** A cluster of three voters, made by the first one. Any one of them may fail. */
export async function threeOf(one: Site): Promise<AgentProcess[]> {
  return startServers(one, 3);
}

/** Writes a key with its own name as value. Returns the status, or 0 without an answer. */
export async function put(url: string | undefined, key: string): Promise<number> {
  return (await fetch(`${url}/kv/${key}`, { method: "PUT", body: key }).catch(() => undefined))?.status ?? 0;
}

/** Repeats until the key is stored, as the lead may move on a busy machine. */
export async function untilPut(url: string | undefined, key: string): Promise<void> {
  await until("a write succeeds", () => put(url, key), { equals: 200 });
}
