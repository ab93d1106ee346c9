import { join } from "node:path";
import { KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { runNodes, type Running } from "./running.ts";

/** The HTTP request of one system for a common operation. */
export interface Requests {
  readonly method: "GET" | "PUT" | "POST";
  /** Lua code that sets path and body; `n` counts the requests of a thread. */
  readonly path: string;
  readonly body?: string;
  readonly json?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
}

/** What a client needs for a cluster with authentication or TLS. */
export interface Access {
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: { readonly ca: string };
}

/** How a client calls a system over HTTP. All keys begin with `k`. */
export interface Calls {
  readonly name: string;
  readonly write: Requests;
  readonly consistentRead: Requests;
  /** Linearizable too, except in Konsul before 2.0. */
  readonly defaultRead: Requests;
  /** One write with a short timeout. True: it was acknowledged. */
  put(url: string): Promise<boolean>;
  /** Up to 128 keys of 20 bytes with values of 100, in one transaction. */
  load(url: string, keys: readonly string[]): Promise<void>;
}

export interface System extends Calls {
  start(): Promise<Running>;
}

/** 100 bytes. */
const VALUE = "v".repeat(100);
const KEYS = 10_000;
const TRIES = 100;
const luaKey = (keys: number): string => `string.format("k%05d", math.random(0, ${keys - 1}))`;
const LUA_KEY = luaKey(KEYS);

/** True: the request succeeded within a second. */
async function isOk(url: string, request: RequestInit): Promise<boolean> {
  const answer = await fetch(url, { ...request, signal: AbortSignal.timeout(1000) }).catch(() => undefined);
  await answer?.arrayBuffer().catch(() => undefined);
  return answer?.ok === true;
}

/** Sends JSON, again after a server's error, and returns the response's JSON. */
export async function sent(url: string, body: unknown, access: Access, method = "POST") {
  const headers = { "Content-Type": "application/json", ...access.headers };
  for (let tries = 1; ; tries += 1) {
    const answer = await fetch(url, { ...access, method, body: JSON.stringify(body), headers });
    const text = await answer.text();
    if (answer.ok) return JSON.parse(text);
    // A busy machine may hold elections. Writing the same keys again does no harm.
    if (answer.status < 500 || tries === TRIES) throw new Error(`${url} answered ${answer.status}: ${text}`);
    await Bun.sleep(100);
  }
}

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Number of the leader, if it has this many voters; undefined: a node is not well, or they do not agree. */
export async function leaderSeenBy(
  urls: readonly string[],
  votersWanted = 3,
  access: Access = {},
): Promise<number | undefined> {
  const seen = new Set<string>();
  for (const url of urls) {
    const answer = await fetch(`${url}/cluster/status`, { ...access, signal: AbortSignal.timeout(1000) });
    const { state, voters, leader } = Object(await answer.json());
    if (state !== "healthy" || voters !== votersWanted) return undefined;
    seen.add(String(Object(leader).id));
  }
  const [id = ""] = seen;
  return seen.size === 1 && id.startsWith("node-") ? Number(id.split("-")[1]) : undefined;
}

/** Writes every key that the loads use, so that each read finds a value. */
export async function seed(system: Calls, running: Running): Promise<void> {
  const url = await running.leader();
  const keys = Array.from({ length: KEYS }, (_, at) => `k${String(at).padStart(5, "0")}`);
  for (let from = 0; from < KEYS; from += 128) await system.load(url, keys.slice(from, from + 128));
}

/** Writes values of this size to this many keys. */
export function konsulWrite({ valueBytes, keys }: { readonly valueBytes: number; readonly keys: number }): Requests {
  return { method: "PUT", path: `"/kv/" .. ${luaKey(keys)}`, body: `string.rep("v", ${valueBytes})` };
}

export function konsulCalls(access: Access): Calls {
  const { headers } = access;
  return {
    name: "konsul",
    write: { ...konsulWrite({ valueBytes: VALUE.length, keys: KEYS }), headers },
    consistentRead: { method: "GET", path: `"/kv/" .. ${LUA_KEY} .. "?consistent"`, headers },
    defaultRead: { method: "GET", path: `"/kv/" .. ${LUA_KEY}`, headers },
    put: async (url) => isOk(`${url}/kv/k`, { ...access, method: "PUT", body: "v" }),
    load: async (url, keys) =>
      sent(`${url}/kv/txn`, { operations: keys.map((key) => ({ op: "set", key, value: VALUE })) }, access),
  };
}

/** Three servers without TLS, ACLs, audit log and backup. */
export const konsulSystem: System = { ...konsulCalls({}), start: async () => startKonsul(3) };

export interface RunningKonsul extends Running {
  /** The nodes' peer addresses, in the form of `--join`. */
  readonly joinAddresses: string;
}

/** Starts nodes that form one cluster. */
export async function startKonsul(
  count: number,
  flags: readonly string[] | ((at: number) => readonly string[]) = [],
  executable: readonly string[] = [KONSUL],
): Promise<RunningKonsul> {
  const folder = temporaryFolder("konsul-bench");
  const ports = freePorts(2 * count);
  const all = Array.from({ length: count }, (_, at) => at);
  const joinAddresses = all.map((at) => `127.0.0.1:${ports[count + at]}`).join(",");
  const commands = all.map((at) => [
    ...executable,
    "agent",
    `--port=${ports[at]}`,
    `--node-id=node-${at}`,
    `--data-dir=${join(folder, `n${at}`)}`,
    `--raft-bind-addr=127.0.0.1:${ports[count + at]}`,
    ...(count === 1 ? ["--bootstrap"] : [`--bootstrap-expect=${count}`, `--join=${joinAddresses}`]),
    "--log-level=warn",
    ...(typeof flags === "function" ? flags(at) : flags),
  ]);
  const urls = all.map((at) => `http://127.0.0.1:${ports[at]}`);
  const leaderAt = async (): Promise<number | undefined> => leaderSeenBy(urls, count);
  const term = async (): Promise<number> => {
    const { raft } = Object(await (await fetch(`${urls[0]}/health`)).json());
    return Number(Object(raft).term);
  };
  return { ...(await runNodes({ folder, commands, urls, readyPath: "/health/ready", leaderAt, term })), joinAddresses };
}

/** Through etcd's JSON gateway. */
export function etcdCallsOverHttp(access: Access): Calls {
  const post = { method: "POST", json: true, headers: access.headers } as const;
  const put = JSON.stringify({ key: base64("k"), value: base64("v") });
  const read = { ...post, path: `"/v3/kv/range"`, body: `'{"key":"' .. b64(${LUA_KEY}) .. '"}'` };
  return {
    name: "etcd",
    write: { ...post, path: `"/v3/kv/put"`, body: `'{"key":"' .. b64(${LUA_KEY}) .. '","value":"${base64(VALUE)}"}'` },
    consistentRead: read,
    defaultRead: read,
    put: async (url) => isOk(`${url}/v3/kv/put`, { ...access, method: "POST", body: put }),
    load: async (url, keys) => {
      const success = keys.map((key) => ({ requestPut: { key: base64(key), value: base64(VALUE) } }));
      await sent(`${url}/v3/kv/txn`, { success }, access);
    },
  };
}
