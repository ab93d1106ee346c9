// The rows of `reaction` for client agents. Two agents are real, and the others are simulated in this process.
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { PlayedMachine } from "./fleet/played-machine.ts";
import { startClientAgent, type KonsulCluster } from "./konsul-cluster.ts";
import { rounds, seconds, setting } from "./options.ts";

const AGENTS = setting("AGENTS", 100, 2);
const PAUSE_MS = 30;

/** From the start of the request that fails a check at one client agent, until another one no longer lists the service. */
export async function measureCriticalService(cluster: KonsulCluster): Promise<Record<string, number[]>> {
  const [dnsPort] = freePorts(1);
  const { url: host } = await startClientAgent(cluster, 1, 0);
  const { url: reader } = await startClientAgent(cluster, 2, dnsPort);
  const others = await simulate(cluster, AGENTS - 2);
  const call = async (url: string, init = {}) => {
    const response = await fetch(url, { ...init, headers: cluster.admin.headers });
    const text = await response.text();
    if (!response.ok) throw new Error(`${url}: ${text}`);
    return { isEmpty: text.trim() === "[]", index: response.headers.get("x-consul-index") };
  };
  const report = async (status: string) => call(`${host}/v1/agent/check/${status}/service:web`, { method: "PUT" });
  const health = async (index = "0") => call(`${reader}/v1/health/service/web?passing&index=${index}`);
  const resolver = resolverOf(`127.0.0.1:${dnsPort}`);
  const isResolved = async () =>
    resolver.resolve4("web.service.consul").then(Boolean, (cause) => {
      if (cause.code === "ENOTFOUND") return false;
      throw cause;
    });
  /** `watch` prepares a reader, and returns its wait. */
  const sample = async (watch: (index: string) => () => Promise<unknown>) => {
    const delays: number[] = [];
    for (const end = performance.now() + rounds() * seconds(2) * 1000; performance.now() < end;) {
      await report("pass");
      await until("the service resolves", isResolved);
      const untilGone = watch((await health()).index);
      await Bun.sleep(PAUSE_MS);
      const startedAt = performance.now();
      await Promise.all([report("fail"), untilGone().then(() => delays.push(performance.now() - startedAt))]);
      await Bun.sleep(PAUSE_MS);
    }
    return delays;
  };
  try {
    const body = JSON.stringify({ Name: "web", Address: "127.0.0.7", Check: { TTL: "1h" } });
    await call(`${host}/v1/agent/service/register`, { method: "PUT", body });
    const blocking = await sample((index) => {
      const response = health(index);
      return async () => {
        if (!(await response).isEmpty) throw new Error("The blocking query still has the service");
      };
    });
    const dns = await sample(() => async () => until("the name is gone", isResolved, { equals: false, everyMs: 1 }));
    return { [`Blocking query at 1 of ${AGENTS} agents`]: blocking, [`DNS at 1 of ${AGENTS} agents`]: dns };
  } finally {
    for (const machine of others) machine.stop();
  }
}

async function simulate({ peers, admin }: KonsulCluster, count: number): Promise<PlayedMachine[]> {
  const common = {
    clock: createSystemClock(),
    servers: peers,
    standing: { lineage: "", index: 0 },
    onRows: () => undefined,
    onWelcome: () => undefined,
    ca: admin.tls?.ca,
  };
  const machines = Array.from({ length: count }, (_, at) => new PlayedMachine({ ...common, name: `machine-${at}` }));
  await until("the simulated agents are in the catalog", async () =>
    Promise.all(machines.map(async (one) => one.listed)),
  );
  return machines;
}
