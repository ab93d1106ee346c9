import { startGoCase, type GoFlags } from "../conformance/etcd/go-client.ts";
import { cleanUp } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { say, type Bench } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { consulVersion, createNarrowToken, startConsulCluster, type ClientAgent } from "./consul-cluster.ts";
import { compare, inTurn, type Contender } from "./contest.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { startClientAgent } from "./konsul-cluster.ts";
import { choice, options, rounds, seconds, warmUp } from "./options.ts";
import { CONSUL_ROWS, CONSUL_SEED, ETCD_ROWS, ETCD_SEED, type Row, type Seed, type Step } from "./request-rows.ts";
import { announce, canUseGrpc, startOwn, startRival } from "./rivals.ts";
import type { Running } from "./running.ts";

const WANTED = choice(
  "REQUESTS",
  [...ETCD_ROWS, ...CONSUL_ROWS].map(({ id }) => id),
);
const SEEDING_CLIENTS = 32;
/** A system is at rest when it takes less than this share of a core. */
const REST = { share: 0.25, ms: 200, tries: 25 };

/** A system as the load generator reaches it. */
interface Target extends Pick<Contender, "name" | "pids" | "term"> {
  readonly flags: (steps: readonly Step[], isCached?: boolean) => Promise<GoFlags>;
}

/** The same client on both systems, in turns. */
export const requests: Bench = {
  name: "requests",
  summary: "lists, counts and large values beside etcd and Consul; needs Go; REQUESTS=count,health CONSUL=FILE",
  run: async () => {
    const line: Record<string, unknown> = { ...announce("requests"), rounds: rounds(3), seconds: seconds(1) };
    if (ETCD_ROWS.some(isWanted) && canUseGrpc("requests")) {
      const pair = [grpcTarget(await startOwn("etcd port")), grpcTarget(await startRival())] as const;
      Object.assign(line, await measure(pair, ETCD_SEED, ETCD_ROWS));
      await cleanUp();
    }
    if (CONSUL_ROWS.some(isWanted)) {
      const version = Bun.which("go") === null ? undefined : consulVersion();
      if (version === undefined)
        say("requests: SKIPPED beside Consul, it needs Go, and Consul on the PATH or in CONSUL");
      else {
        say(`requests: beside ${version}; each list follows one change`);
        Object.assign(
          line,
          { consul: version },
          await measure([await konsul(), await consul()], CONSUL_SEED, CONSUL_ROWS),
        );
      }
    }
    record("requests", line);
  },
};

function isWanted({ id }: Row): boolean {
  return WANTED.includes(id);
}

async function measure(targets: readonly [Target, Target], seed: Seed, rows: readonly Row[]): Promise<object> {
  for (const target of targets)
    for (const [total, write] of seed)
      await load(target, { ...(await target.flags([write])), total, "in-flight": SEEDING_CLIENTS });
  const lines: Record<string, unknown> = {};
  for (const row of rows.filter(isWanted)) {
    const { id, title, clients, aim, steps, nativeSteps = steps } = row;
    const pair = [contender(targets[0], nativeSteps), contender(targets[1], steps, row.isCached)] as const;
    for (const one of pair.toReversed()) await one.load({ clients, seconds: one === pair[0] ? warmUp(3) : 1 });
    const samples = await inTurn(pair, { clients, seconds: seconds(1), rounds: rounds(3) });
    lines[id] = compare(title, { pair, samples, aim }).line;
  }
  return lines;
}

function contender(target: Target, steps: readonly Step[], isCached?: boolean): Contender {
  return {
    ...target,
    load: async (shape) =>
      load(target, {
        ...(await target.flags(steps, isCached)),
        "in-flight": shape.clients,
        duration: `${shape.seconds}s`,
      }),
  };
}

/** Work that follows a load, such as a snapshot, counts for its own system and does not slow the other. */
async function load({ pids }: Target, flags: GoFlags) {
  const client = await startGoCase("requests", flags);
  const result = { ...(await client.finish()), cpuMicros: client.cpuMicros() };
  const cpu = (): number => pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  for (
    let tries = 0, before = -Infinity;
    tries < REST.tries && cpu() - before > (REST.share * REST.ms) / 1000;
    tries += 1
  ) {
    before = cpu();
    await Bun.sleep(REST.ms);
  }
  return result;
}

function grpcTarget(cluster: Cluster): Target {
  return {
    name: cluster.calls.name,
    pids: () => cluster.pids(),
    term: async () => cluster.term(),
    flags: async (steps) => ({
      ...(await cluster.clientFlags()),
      endpoints: cluster.grpcUrls[((await cluster.leaderAt()) + 1) % 3],
      steps: JSON.stringify(steps),
    }),
  };
}

async function konsul(): Promise<Target> {
  const cluster = await startOwn();
  const [dnsPort] = freePorts(1);
  const { url, child } = await startClientAgent(cluster, 1, dnsPort);
  const access = {
    ca: (await cluster.clientFlags())["ca"],
    token: await createNarrowToken(await cluster.leader(), cluster.admin),
  };
  const flags = httpFlags(cluster, access, () => ({ url, dns: `127.0.0.1:${dnsPort}` }));
  return { name: "konsul", pids: () => [...cluster.pids(), child.pid], term: async () => cluster.term(), flags };
}

async function consul(): Promise<Target> {
  const cluster = await startConsulCluster(options.isSecured);
  const access = { ca: cluster.caFile, token: await createNarrowToken(await cluster.leader(), cluster.admin) };
  const flags = httpFlags(cluster, access, (isCached) => (isCached ? cluster.cachingAgent : cluster.agent));
  return { name: "consul", pids: () => cluster.pids(), term: async () => cluster.term(), flags };
}

function httpFlags(servers: Running, access: GoFlags, agentOf: (isCached: boolean) => ClientAgent): Target["flags"] {
  return async (steps, isCached = false) => {
    const agent = agentOf(isCached);
    const urls = { leader: await servers.leader(), follower: await servers.follower(), agent: agent.url };
    const placed = steps.map((step) => ({
      ...step,
      target: step.kind === "dns" ? agent.dns : urls[step.at ?? "leader"],
    }));
    return { ...access, endpoints: urls.leader, steps: JSON.stringify(placed) };
  };
}
