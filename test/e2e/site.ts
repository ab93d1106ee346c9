import { join } from "node:path";
import { until } from "../until.ts";
import { startAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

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

/** Waits until each of these nodes knows a leader and this many voters. Returns their answers. */
export async function untilVoters(urls: readonly string[], voters: number): Promise<readonly Status[]> {
  return until(`${voters} servers vote and one leads`, () => Promise.all(urls.map(statusOf)), {
    is: (all) => all.every((one) => one.voters === voters && one.leader !== null && one.leader !== undefined),
  });
}

/** Ports, folders and flags of nodes on this machine. */
export interface Site {
  readonly folder: string;
  readonly http: readonly number[];
  readonly peer: readonly number[];
  readonly urls: readonly string[];
  readonly flags: (at: number, ...more: readonly string[]) => string[];
}

export function site(size: number): Site {
  const folder = temporaryFolder();
  const ports = freePorts(2 * size);
  const [http, peer] = [ports.slice(0, size), ports.slice(size)];
  return {
    folder,
    http,
    peer,
    urls: http.map((port) => `http://127.0.0.1:${port}`),
    flags: (at, ...more) => [
      `--port=${http[at]}`,
      `--node-id=node-${at}`,
      `--data-dir=${join(folder, `n${at}`)}`,
      `--raft-bind-addr=127.0.0.1:${peer[at]}`,
      "--join-token=secret",
      ...more,
    ],
  };
}

/**
 * Waits until any single voter may fail. The number of voters alone is no proof: it is right before their change has
 * ended.
 */
async function untilOneMayFail(url: string): Promise<void> {
  await until("one server may fail", async () => (await statusOf(url)).failure_tolerance, { equals: 1 });
}

/** A cluster of three voters, made by the first one. Any one of them may fail. */
export async function threeOf(one: Site): Promise<AgentProcess[]> {
  const nodes: AgentProcess[] = [];
  for (const at of [0, 1, 2]) {
    nodes.push(await startAgent(one.flags(at, at === 0 ? "--bootstrap" : `--join=127.0.0.1:${one.peer[0]}`)));
  }
  await untilVoters(one.urls.slice(0, 3), 3);
  await untilOneMayFail(one.urls[0] ?? "");
  return nodes;
}

/** Writes a key with its own name as value. Returns the status, or 0 without an answer. */
export async function put(url: string | undefined, key: string): Promise<number> {
  return (await fetch(`${url}/kv/${key}`, { method: "PUT", body: key }).catch(() => undefined))?.status ?? 0;
}

/** Repeats until the key is stored, as the lead may move on a busy machine. */
export async function untilPut(url: string | undefined, key: string): Promise<void> {
  await until("a write succeeds", () => put(url, key), { equals: 200 });
}
