// Agents that run inside the test's own process, from the sources: no build, ready after a fraction of a second.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startAgent as start } from "../../src/agent/start-agent.ts";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { applyReload, loadConfig } from "../../src/config/index.ts";
import { createLogger } from "../../src/telemetry/index.ts";
import { afterTests } from "../clean-up.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { reportLog, until } from "../until.ts";
import { checkResponse } from "./check-response.ts";
import { fastClock, scaledTimeouts } from "./fast-clock.ts";
import { delayFollowers } from "./late-followers.ts";
import { pendingStartupWrites } from "./startup-writes.ts";
import { stoppableClock } from "./stoppable-clock.ts";
import { untilWorkersClosed, useBundledWorkers } from "./workers.ts";

/** For an agent on a machine whose clock is ahead by so much. */
export interface WrongClock {
  readonly aheadMs?: number;
}

/** As in a settings file: `{ "acl.enabled": true, "raft.join_addresses": ["127.0.0.1:7000"] }`. */
export type Settings = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export type TestAgent = Awaited<ReturnType<typeof startAgent>>;

/**
 * Long timeouts, so that a busy machine's slow leader is not taken for dead. A leader that stops is still replaced at
 * once.
 */
const PATIENT = {
  "raft.heartbeat_timeout": "10s",
  "raft.election_timeout": "10s",
  "raft.leader_lease_timeout": "10s",
};

/** For tests that wait until a server is missed. A busy machine may hold an election meanwhile. */
export const SOON_MISSED = {
  "raft.heartbeat_timeout": "4s",
  "raft.election_timeout": "4s",
  "raft.leader_lease_timeout": "4s",
  "health.max_last_contact": "3s",
};

const running = new Set<Awaited<ReturnType<typeof openAgent>>>();
const folders = new Set<string>();
const realClock = createSystemClock();
const REAL_TIME = { clock: realClock, speed: 1 };
/** The time of the agents that start next. */
let time = REAL_TIME;
/** The log of a stopped agent may still explain a failure, so it is reported until `stopAgents`. */
const reportedLogs: (() => void)[] = [];
/** Set while `KONSUL_LATE_FOLLOWERS=1` is in effect: from the first agent until `stopAgents`. */
let endDelay: (() => void) | undefined;
let endClock: (() => void) | undefined;
let unnamedClients = 0;

afterTests(stopAgents);
await useBundledWorkers();

/**
 * Lets the clocks of all agents that start until `stopAgents` run so many times as fast. Raft's timeouts and that of a
 * request keep their real length, and Raft's may become a minute at most. Other durations shrink, such as a TTL. Workers,
 * commands and the test itself keep the real time, so the test must not compare their times with an agent's.
 */
export function speedUpClocks(speed: number) {
  time = { clock: fastClock(realClock, speed), speed };
}

/** Gives this clock to all agents that start until `stopAgents`. */
export function useClock(clock: typeof realClock) {
  time = { clock, speed: 1 };
}

/** Returns a function that sets the time of day forward, for the agents that start until `stopAgents`. */
export function useSkippingClock() {
  let skippedMs = 0;
  useClock({ ...realClock, wall: () => realClock.wall() + skippedMs });
  return (ms: number) => {
    skippedMs += ms;
    // A leader reads the time of day at most once a millisecond, so an immediate write could get the earlier date.
    Bun.sleepSync(2);
  };
}

/** For a test with a short TTL: the agents that start until `stopAgents` do not count a stall of this process. */
export function ignoreStalls() {
  const clock = stoppableClock(realClock);
  useClock(clock);
  endClock = clock.end;
}

/** A folder that `stopAgents` removes. */
export function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), "konsul-api-"));
  folders.add(folder);
  return folder;
}

/**
 * Starts an agent on a free port, and waits until it is ready and has made its startup writes. It works in memory unless
 * `data_dir` is set. With `THROUGH_MACHINE` in the environment, it is a client agent in front of a server: the same requests
 * should get the same responses. Tests that read the server's own metrics or restart it fail then.
 */
export async function startAgent(settings: Settings = {}) {
  const isBehind = process.env["THROUGH_MACHINE"] !== undefined && settings["client"] !== true;
  const agent = await (isBehind ? openBehindMachine(settings) : openAgent(settings));
  await untilReady(agent);
  await agent.untilSettled();
  return agent;
}

/**
 * Starts nodes `node-0`, `node-1`, … in memory. All are voters, and any one of them may stop. Each gets these settings,
 * and its own folder below `data_dir`. With access control on, `token` has all rights. With
 * an `etcd.port`, each gets a port of its own.
 */
export async function startCluster(settings: Settings = {}, size = 3, wrongClocks: readonly WrongClock[] = []) {
  const ports = settings["etcd.port"] === undefined ? undefined : freePorts(size);
  const peers = freePorts(size).map((port) => `127.0.0.1:${port}`);
  const nodes: Awaited<ReturnType<typeof openAgent>>[] = [];
  // One after the other: a node that comes while another is being let in tries again only after a second.
  for (const [at, address] of peers.entries())
    nodes.push(
      await openAgent(
        {
          "raft.node_id": `node-${at}`,
          "raft.bind_addr": address,
          "raft.join_tokens": ["secret"],
          ...PATIENT,
          ...(at === 0 ? { "raft.bootstrap": true } : { "raft.join_addresses": peers.slice(0, 1) }),
          ...settings,
          ...(ports === undefined ? {} : { "etcd.port": ports[at] }),
          ...(settings["data_dir"] === undefined ? {} : { data_dir: join(String(settings["data_dir"]), String(at)) }),
        },
        wrongClocks[at],
      ),
    );
  await Promise.all(nodes.map(untilReady));
  const token = settings["acl.enabled"] === true ? (await nodes[0].call("POST /acl/bootstrap")).body.secret : "";
  const status = await until(
    "all nodes vote and one leads",
    async () => (await nodes[0].call("GET /cluster/status", undefined, { "x-konsul-token": token })).body,
    { is: (body) => body.voters === size && body.failure_tolerance === Math.floor((size - 1) / 2) && body.leader },
  );
  const leader = nodes[Number(status.leader.id.split("-")[1])];
  /** Waits until each running server, also a restarted one, has applied all that the leader has. It needs a quorum. */
  const untilApplied = async () => untilCaughtUp(...[...running].filter(({ peer }) => peers.includes(String(peer))));
  await Promise.all(nodes.map(async (node) => node.untilSettled(size)));
  await untilApplied();
  return { nodes, leader, followers: nodes.filter((node) => node !== leader), token, peers, untilApplied };
}

/**
 * Waits until these servers have applied all acknowledged writes, and these client agents have them in their catalog.
 * The permissions that a client agent has cached may still be outdated: wait for their effect with `until`.
 */
export async function untilCaughtUp(...agents: readonly { readonly url: string }[]) {
  await Promise.all(
    agents.map(async ({ url }) =>
      until(`${url} has caught up`, async () => (await call(url, "GET /health/ready?consistent")).body, {
        equals: { status: "ready" },
      }),
    ),
  );
}

/**
 * Starts a client agent, and waits until it has the catalog, with its own node in it. Before that it forwards every
 * read, caches no token, and serves nothing without a server.
 */
export async function startMachine(peers: readonly string[], settings: Settings = {}) {
  const joining = { client: true, "raft.join_addresses": peers, "raft.join_tokens": ["secret"] };
  // The host's name belongs to a server. An agent with that name would try to register again and again.
  const name = String(settings["raft.node_name"] ?? `client-${(unnamedClients += 1)}`);
  const agent = await startAgent({ ...joining, ...settings, "raft.node_name": name });
  await until(`${name} is in the catalog`, () =>
    [...running].some(({ replica }) => replica()?.fsm.registry.node(name)),
  );
  await untilCaughtUp(agent);
  return agent;
}

/** Repeats a request until its body is accepted, and returns that body. */
export async function untilBody(agent: TestAgent, request: string, is: (body: any) => unknown) {
  return until(`${request} has the expected body`, async () => (await agent.call(request)).body, { is });
}

/** The value of a metric without labels. */
export async function metric(agent: TestAgent, name: string, headers = {}) {
  const lines = (await agent.call("GET /metrics", undefined, headers)).text.split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

/** For `afterEach` or `afterAll`. */
export async function stopAgents() {
  await Promise.all([...running].map(async (agent) => agent.stop()));
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
  folders.clear();
  for (const remove of reportedLogs.splice(0)) remove();
  endDelay?.();
  endDelay = undefined;
  endClock?.();
  time = REAL_TIME;
}

/** A server, and the agent of a machine before it, which should answer as the server does. */
async function openBehindMachine(settings: Settings) {
  const [port = 0, etcd = 0] = freePorts(2);
  const peer = `127.0.0.1:${port}`;
  const raft = { "raft.bootstrap": true, "raft.bind_addr": peer, "raft.join_tokens": ["secret"] };
  const names = {
    "raft.node_name": "server",
    "dns.port": 0,
    "consul.port": 0,
    ...("etcd.port" in settings ? { "etcd.port": etcd } : {}),
  };
  const server = await openAgent({ ...settings, ...raft, ...names });
  const kept = Object.entries(settings).filter(
    ([key]) => !/^(?:raft\.(?!node_name)|acl|agents|data_dir|port$|tls)/.test(key),
  );
  const client = { client: true, "raft.join_addresses": [peer], "raft.join_tokens": ["secret"] };
  return { ...(await openAgent({ "dns.port": 0, ...Object.fromEntries(kept), ...client })), log: server.log };
}

function configOf(settings: Settings, speed = 1) {
  const defaults = { port: 0, log_level: "warn", "limits.disk_reserve_bytes": 0, "raft.bootstrap_wait": "0s" };
  const text = JSON.stringify({ ...defaults, ...settings });
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "settings", text } });
  if (!config.ok) throw new Error(JSON.stringify(config.error));
  return speed === 1 ? config : configOf({ ...settings, ...scaledTimeouts(config.value, speed) });
}

/** Starts an agent without waiting until it is ready, for tests of its first moments. */
export async function openAgent(settings: Settings, { aheadMs = 0 }: WrongClock = {}) {
  if (process.env["KONSUL_LATE_FOLLOWERS"] === "1") endDelay ??= delayFollowers();
  const { clock, speed } = time;
  const config = configOf(settings, speed);
  const lines: string[] = [];
  const logger = createLogger({
    level: config.value.logLevel,
    format: config.value.logFormat,
    now: () => clock.wall(),
    write: (line) => void lines.push(line),
  });
  const isDev = settings["data_dir"] === undefined;
  const started = await start({
    config: config.value,
    clock: { ...clock, wall: () => clock.wall() + aheadMs },
    logger,
    isDev,
    recentLines: () => lines,
    reloadSettings: async () => undefined,
    isReloadRejected: () => false,
  });
  if (!started.ok) throw new Error(started.error);
  const opened = started.value.replica;
  const openedAt = opened?.status().core.lastIndex ?? 0;
  let halted: string | undefined;
  started.value.onHalt((reason) => void (halted = reason));
  started.value.onMisconfigured?.((reason) => void (halted = reason));
  const { isEnabled, plainPort } = config.value.tls;
  const url = `http://127.0.0.1:${isEnabled ? plainPort : started.value.port}`;
  const agent = {
    url,
    /** The address of a server's peer port, if its settings have one. */
    peer: settings["raft.bind_addr"],
    /** For clients of etcd. */
    etcd: `http://127.0.0.1:${config.value.etcd.port}`,
    /** Resolves when a request wants this process to end. */
    toldToStop: new Promise<void>((resolve) => {
      started.value.onStopRequest(resolve);
    }),
    replica: () => started.value.replica,
    /** Waits for the startup writes of a server. */
    untilSettled: async (voters = 1) => {
      if (config.value.isClient) return;
      const port = config.value.httpAdvertiseAddress === "" ? started.value.port : undefined;
      const pending = () => {
        // A server may restart its node with an empty log, to join another cluster.
        const { replica } = started.value;
        return replica && pendingStartupWrites(replica, { voters, port, openedAt: replica === opened ? openedAt : 0 });
      };
      await until("no startup write is pending", pending, { equals: [] });
    },
    /** Why the process would end; undefined: it would not. */
    halted: () => halted,
    /** As after SIGHUP, with unchanged settings. */
    reload: async () => started.value.reload(),
    /** As after SIGHUP, with these settings changed. */
    reloadWith: async (changed: Settings) => {
      applyReload(config.value, configOf({ ...settings, ...changed }, speed).value);
      await started.value.reload();
    },
    /** The whole log so far. */
    log: () => lines.join("\n"),
    /** Fails if a response of the native API does not match the OpenAPI document. */
    call: async (request: string, body?: unknown, headers: Readonly<Record<string, string>> = {}) => {
      const response = await call(url, request, body, headers);
      checkResponse(request, response);
      return response;
    },
    /** Starts the stopped agent once more, with the same settings and data. One without peers is then ready. */
    again: async () => {
      const next = await openAgent(settings, { aheadMs });
      if (settings["raft.bind_addr"] !== undefined || settings["client"] === true) return next;
      await untilReady(next);
      await next.untilSettled();
      return next;
    },
    /** Stops at once, without handing over the lead, unless it is given time. */
    stop: async ({ withinMs = 0 } = {}) => {
      running.delete(agent);
      await started.value.stop(clock.now() + withinMs * speed);
      await untilWorkersClosed();
    },
  };
  running.add(agent);
  reportedLogs.push(reportLog(`${String(settings["raft.node_id"] ?? "the agent")} at ${url}`, agent.log));
  return agent;
}

export async function untilReady(agent: { readonly url: string }) {
  await until("the agent is ready", () => call(agent.url, "GET /health/ready"), { is: ({ status }) => status === 200 });
}

/**
 * `call(url, "PUT /kv/a", "1")`. Texts and bytes are sent as they are, anything else as JSON. `body` is the parsed
 * answer, or undefined where it is no JSON.
 */
export async function call(
  url: string,
  request: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
) {
  const [method = "", path = ""] = request.split(" ");
  const isRaw = typeof body === "string" || body instanceof Uint8Array;
  const json = body === undefined || isRaw ? {} : { "content-type": "application/json" };
  const answer = await fetch(`${url}${path}`, {
    method,
    headers: { ...json, ...headers },
    ...(body === undefined ? {} : { body: isRaw ? body : JSON.stringify(body) }),
    // An HTTPS agent has a certificate of its test.
    ...(url.startsWith("https:") ? { tls: { rejectUnauthorized: false } } : {}),
  });
  const text = await answer.text();
  return { status: answer.status, headers: answer.headers, text, body: parsed(text) };
}

function parsed(text: string) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
