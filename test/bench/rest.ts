import { dlopen, FFIType } from "bun:ffi";
import { readdirSync, readFileSync } from "node:fs";
import { KONSUL, stopAtCleanUp } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { say, type Bench } from "./bench.ts";
import { NODES } from "./cluster.ts";
import { consulVersion, startConsulCluster } from "./consul-cluster.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { record } from "./history.ts";
import { memoryOf, uncachedCopy } from "./idle.ts";
import { startClientAgent, startKonsulCluster } from "./konsul-cluster.ts";
import { choice, seconds, warmUp } from "./options.ts";
import { BASELINE, etcdVersion } from "./rivals.ts";
import type { Running } from "./running.ts";

const CLIENT_AGENTS = choice("CLIENT_AGENTS", ["empty", "loaded"]);
const SERVICE_COUNT = 10;
const SCRAPE_MS = 15_000;

interface ClientAgent {
  readonly pid: number;
  readonly url: string;
}

interface System {
  readonly name: string;
  readonly servers: Running;
  /** In the order of `CLIENT_AGENTS`. */
  readonly agents: readonly ClientAgent[];
  readonly metricsPath: string;
}

const UNITS = { cpu: "CPU ms/s", wakeUps: "wake-ups/s", resident: "MiB resident", anonymous: "MiB anonymous" };
type Figures = Record<keyof typeof UNITS, number>;

/** What waiting costs. All systems run side by side in one interval, so that noise affects them alike. */
export const rest: Bench = {
  name: "rest",
  summary:
    "CPU time, wake-ups and memory of three servers and of client agents at rest, beside Consul and etcd; " +
    "BASELINE=another executable, CLIENT_AGENTS=empty,loaded",
  run: async () => {
    say(`rest: open configuration, beside ${consulVersion() ?? "no Consul"} and ${etcdVersion() ?? "no etcd"}`);
    const systems = await startSystems();
    const loadedAt = CLIENT_AGENTS.indexOf("loaded");
    const failures: unknown[] = [];
    for (const { agents, metricsPath } of systems)
      if (agents[loadedAt] !== undefined) await load(agents[loadedAt].url, metricsPath, failures);
    const terms = async () => Promise.all(systems.map(async ({ servers }) => servers.term()));
    const termsBefore = await terms();
    await Bun.sleep(warmUp(10) * 1000);
    const rows: Record<string, (system: System) => readonly number[]> = {
      "three servers": ({ servers }) => NODES.map((at) => servers.pidOf(at)),
    };
    for (const [at, kind] of CLIENT_AGENTS.entries())
      rows[`${kind} client agent`] = ({ agents }) => (agents[at] === undefined ? [] : [agents[at].pid]);
    const figures = await Promise.all(Object.values(rows).map(async (pidsOf) => measureAll(systems, pidsOf)));
    if (failures.length > 0) throw new Error(`A request of the load failed: ${String(failures[0])}`);
    if (!Bun.deepEquals(await terms(), termsBefore))
      throw new Error("A cluster held an election, so it was not at rest");
    record("rest", Object.fromEntries(Object.keys(rows).map((row, at) => [row, report(row, figures[at])])));
  },
};

async function startSystems(): Promise<readonly System[]> {
  const starts = [startKonsul("konsul", KONSUL)];
  if (BASELINE !== undefined) starts.push(startKonsul("baseline", BASELINE));
  if (consulVersion() !== undefined) starts.push(startConsul());
  if (etcdVersion() !== undefined)
    starts.push(startEtcdCluster(false).then((servers) => ({ name: "etcd", servers, agents: [], metricsPath: "" })));
  return Promise.all(starts);
}

async function startKonsul(name: string, executable: string): Promise<System> {
  const servers = await startKonsulCluster([], uncachedCopy(executable));
  const agents: ClientAgent[] = [];
  for (const [at, dnsPort] of freePorts(CLIENT_AGENTS.length).entries()) {
    const { child, url } = await startClientAgent(servers, 1 + at, dnsPort);
    agents.push({ pid: child.pid, url });
  }
  return { name, servers, agents, metricsPath: "/metrics" };
}

async function startConsul(): Promise<System> {
  const servers = await startConsulCluster(false);
  const agents = [servers.agent, servers.cachingAgent].map(({ url }, at) => ({ url, pid: servers.pidOf(3 + at) }));
  return { name: "consul", servers, agents, metricsPath: "/v1/agent/metrics" };
}

/** Through Consul's API: services with an HTTP check every 10 s, two blocking queries for each, and a scrape. */
async function load(url: string, metricsPath: string, failures: unknown[]): Promise<void> {
  const target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("fine") });
  const end = new AbortController();
  const call = async (path: string, request: RequestInit = {}): Promise<string> => {
    const response = await fetch(`${url}${path}`, { ...request, signal: end.signal });
    const text = await response.text();
    if (!response.ok) throw new Error(`${url}${path} responded with ${response.status}: ${text}`);
    return response.headers.get("x-consul-index") ?? "0";
  };
  const watch = async (name: string): Promise<void> => {
    for (let index = "0"; !end.signal.aborted;) index = await call(`/v1/health/service/${name}?index=${index}&wait=4m`);
  };
  const noteFailure = (cause: unknown): void => void failures.push(cause);
  const scrapes = setInterval(() => void call(metricsPath).catch(noteFailure), SCRAPE_MS);
  stopAtCleanUp(() => {
    clearInterval(scrapes);
    end.abort();
    void target.stop(true);
  });
  for (let at = 0; at < SERVICE_COUNT; at += 1) {
    const service = { Name: `s${at}`, Port: target.port, Check: { HTTP: target.url.href, Interval: "10s" } };
    await call("/v1/agent/service/register", { method: "PUT", body: JSON.stringify(service) });
    Promise.all([watch(service.Name), watch(service.Name)]).catch(noteFailure);
  }
}

/** The figures by the name of each system that has such processes. */
async function measureAll(
  systems: readonly System[],
  pidsOf: (system: System) => readonly number[],
): Promise<Record<string, Figures>> {
  const having = systems.filter((system) => pidsOf(system).length > 0);
  return Object.fromEntries(await Promise.all(having.map(async (one) => [one.name, await measure(pidsOf(one))])));
}

/** The sums over these processes. */
async function measure(pids: readonly number[]): Promise<Figures> {
  const sum = (of: (pid: number) => number): number => pids.reduce((total, pid) => total + of(pid), 0);
  const intervalSeconds = seconds(20);
  const cpuBefore = sum(cpuMsOf);
  const switchesBefore = new Map(pids.flatMap(switchesOf));
  await Bun.sleep(intervalSeconds * 1000);
  const switches = pids.flatMap(switchesOf).map(([thread, count]) => count - (switchesBefore.get(thread) ?? 0));
  return {
    cpu: (sum(cpuMsOf) - cpuBefore) / intervalSeconds,
    wakeUps: switches.reduce((total, count) => total + count, 0) / intervalSeconds,
    resident: sum((pid) => memoryOf(pid).residentMb),
    anonymous: sum((pid) => memoryOf(pid).anonymousMb),
  };
}

/** Prints a row, and returns it for the history. */
function report(row: string, { konsul, ...others }: Record<string, Figures>): object {
  for (const [name, unit] of Object.entries(UNITS)) {
    const compared = Object.entries(others).map(
      ([other, figures]) => `${other} ${figures[name].toFixed(1)} (ratio ${(konsul[name] / figures[name]).toFixed(2)})`,
    );
    say(`rest, ${row}, ${unit}: ${[`konsul ${konsul[name].toFixed(1)}`, ...compared].join(", ")}`);
  }
  const ratios = Object.entries(others).map(([other, one]) => [other, { ...one, ratio: konsul.cpu / one.cpu }]);
  return { konsul, ...Object.fromEntries(ratios) };
}

/** The process's CPU clock. `/proc` counts in steps of 10 ms, or leaves out the threads that have ended. */
function cpuMsOf(pid: number): number {
  const { i32, ptr } = FFIType;
  const libc = dlopen("libc.so.6", {
    clock_getcpuclockid: { args: [i32, ptr], returns: i32 },
    clock_gettime: { args: [i32, ptr], returns: i32 },
  });
  const clock = new Int32Array(1);
  const time = new BigInt64Array(2);
  const isRead = libc.symbols.clock_getcpuclockid(pid, clock) === 0 && libc.symbols.clock_gettime(clock[0], time) === 0;
  libc.close();
  if (!isRead) throw new Error(`Process ${pid} has ended`);
  return Number(time[0]) * 1000 + Number(time[1]) / 1e6;
}

/** How often each thread has gone to sleep. */
function switchesOf(pid: number): readonly (readonly [thread: string, count: number])[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8");
      return [[thread, Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1])] as const];
    } catch {
      // The thread has just ended.
      return [];
    }
  });
}
