import { WATCH_WAIT_MS } from "../../src/datacenter/catalog-read.ts";
import { startAgent, stopAtCleanUp, type AgentProcess } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { SiteLink } from "../e2e/secure/site-link.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { say, spread, type Bench } from "./bench.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { dnsLoad } from "./dns.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { sent } from "./systems.ts";
import { missingTools } from "./tools.ts";
import { wrk } from "./wrk.ts";

/** In each direction. */
const DELAY_MS = 80;
const NAMES = 1000;
const BLOCKING_QUERIES = 100;
const LOOKUPS_A_SECOND = 20;
const FAILOVER_MS_MAX = 3000;
/** Until then, lookups get the last result of the link's watch, and do not wait. */
const WATCHED_VALID_MS = 2 * WATCH_WAIT_MS + 2 * DELAY_MS;
const WEB = { east: "192.0.2.1", west: "192.0.2.2" };

type Agent = AgentProcess & { readonly dnsPort: number };

interface Linked {
  readonly west: Agent;
  /** A client agent of west. */
  readonly app: Agent;
  readonly east: Agent;
}

/** Measures `west`, whose link to `east` is slow. */
export const datacenters: Bench = {
  name: "datacenters",
  summary: "local reads and DNS beside a frozen link, and the time until DNS fails over",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("datacenters: SKIPPED, there is no wrk");
    const linked = await startLinked();
    const { west, app } = linked;
    const failover = await measureFailover(linked);
    await app.end("SIGTERM");
    const loads: Record<string, Contender["load"]> = {
      "local reads": async (shape) => wrk(west.url, { method: "GET", path: '"/kv/k"' }, shape),
      "local DNS": async (shape) => dnsLoad(west.dnsPort, NAMES, shape),
    };
    const lines = {};
    for (const [figure, load] of Object.entries(loads)) {
      const [frozen, healthy] = [contender(linked, "frozen", load), contender(linked, "healthy", load)];
      // A healthy link has more work with its requests than a frozen one, so an idle link is the stricter comparison.
      const idle = { ...healthy, name: "idle", load };
      await warm([healthy]);
      const samples = await inTurn([healthy, frozen, idle], { clients: 64, seconds: seconds(), rounds: rounds() });
      for (const other of [healthy, idle])
        lines[`${figure}, ${other.name}`] = compare(figure, { pair: [frozen, other], samples, aim: 0.95 }).line;
    }
    record("datacenters", { rounds: rounds(), seconds: seconds(), ...lines, failover });
  },
};

async function startLinked(): Promise<Linked> {
  const [peerPort, ...dnsPorts] = freePorts(4);
  const start = async (name: string, flags: readonly string[]): Promise<Agent> => {
    const dnsPort = dnsPorts.pop();
    return { ...(await startAgent([`--datacenter=${name}`, `--dns-port=${dnsPort}`, ...flags])), dnsPort };
  };
  const [peer, token] = [`127.0.0.1:${peerPort}`, "--join-token=benchmark"];
  const east = await start("east", ["--dev"]);
  const west = await start("west", ["--dev", "--bootstrap", `--raft-bind-addr=${peer}`, token]);
  const app = await start("west", ["--dev", "--client", "--node-name=app", `--join=${peer}`, token]);
  const wan = new SiteLink(DELAY_MS, Number(new URL(east.url).port));
  stopAtCleanUp(() => wan.close());
  const addresses = [await wan.proxyTo("127.0.0.1")];
  const { invitation } = await sent(`${east.url}/datacenters/west/invitation`, { addresses }, {});
  await sent(`${west.url}/datacenters`, { invitation }, {});

  const Service = { Service: "${name.full}", Failover: { NearestN: 3 } };
  await sent(`${west.url}/v1/query`, { Name: "", Template: { Type: "name_prefix_match" }, Service }, {});
  await put(east, "/register", { name: "web", address: WEB.east, port: 80 });
  const Check = { CheckID: "web", TTL: "1h", Status: "passing" };
  await put(app, "/v1/agent/service/register", { Name: "web", Address: WEB.west, Port: 80, Check });
  await put(west, "/kv/k", "v".repeat(100));
  for (let at = 0; at < NAMES; at += 1)
    await put(west, "/register", { name: `service-${at}`, address: WEB.west, port: 80 });
  return { east, west, app };
}

/** From the request that fails the last local instance, until an agent answers with the remote one. */
async function measureFailover({ west, app }: Linked): Promise<Record<string, number>> {
  const agents = Object.entries({ server: west, "client agent": app });
  const times = agents.map((): number[] => []);
  const timesUntil = async (status: string, address: string): Promise<number[]> => {
    const startedAt = performance.now();
    await put(app, `/v1/agent/check/${status}/web`);
    const waits = agents.map(async ([, agent]) => {
      await until(`web is ${address}`, async () => lookUp(agent, "web.query"), { equals: [address], everyMs: 10 });
      return performance.now() - startedAt;
    });
    return Promise.all(waits);
  };
  for (let round = 0; round < rounds(); round += 1) {
    // This leaves a fresh local result in the client agent's cache, which is the worst case.
    await timesUntil("pass", WEB.west);
    for (const [at, ms] of (await timesUntil("fail", WEB.east)).entries()) times[at].push(ms);
  }
  const slowest = agents.map(([name], at) => {
    const ms = Math.max(...times[at]);
    const verdict = ms <= FAILOVER_MS_MAX ? "met" : "NOT met";
    say(`DNS failover at a ${name}: ${spread(times[at])} ms; aim ≤ ${FAILOVER_MS_MAX} in every round: ${verdict}`);
    return [`${name}, ms`, ms];
  });
  return Object.fromEntries(slowest);
}

/** Runs the load while requests wait for east. Each turn leaves the link up, so that no request of the next fails at once. */
function contender({ west, east }: Linked, name: "frozen" | "healthy", load: Contender["load"]): Contender {
  let serial = 0;
  const readEast = async (query: string, signal?: AbortSignal) =>
    fetch(`${west.url}/v1/kv/none?dc=east${query}`, { signal });
  return {
    name,
    pids: () => [west.child.pid],
    term: async () => 0,
    load: async (shape) => {
      const ended = new AbortController();
      const query = `&index=${(await readEast("")).headers.get("x-consul-index")}`;
      let waitingCount = BLOCKING_QUERIES;
      for (let at = 0; at < BLOCKING_QUERIES; at += 1)
        readEast(query, ended.signal).then(() => (waitingCount -= 1), String);
      // Behind the blocking queries, so that these are on their way.
      await readEast("");
      if (name === "frozen") {
        east.child.kill("SIGSTOP");
        await Bun.sleep(WATCHED_VALID_MS);
      }
      const lookups: Promise<string[] | string>[] = [];
      const timer = setInterval(() => lookups.push(lookUp(west, `${name}-${serial++}.query`)), 1000 / LOOKUPS_A_SECOND);
      const done = await load(shape).finally(() => clearInterval(timer));
      if (waitingCount === 0)
        say(`${name}: the blocking queries ended before the load, as they do when a link goes down`);
      const first = await lookups[0];
      east.child.kill("SIGCONT");
      ended.abort();
      await Promise.all(lookups);
      await until("the link is up", async () => (await readEast("")).status, { equals: 404 });
      if (first !== (name === "frozen" ? "ESERVFAIL" : "ENOTFOUND"))
        throw new Error(`A lookup through the ${name} link gave ${String(first)}`);
      return done;
    },
  };
}

/** The addresses, or the code of the error. */
async function lookUp({ dnsPort }: Agent, name: string): Promise<string[] | string> {
  return resolverOf(`127.0.0.1:${dnsPort}`)
    .resolve4(`${name}.consul`)
    .catch(({ code }) => code);
}

async function put({ url }: Agent, path: string, body?: unknown): Promise<void> {
  const response = await fetch(`${url}${path}`, { method: "PUT", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`PUT ${path}: ${response.status} ${await response.text()}`);
}
