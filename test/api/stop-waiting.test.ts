// No request that only waits delays the stop of an agent, and each gets an end that its client retries.
import { afterEach, expect, test } from "bun:test";
import { apisOf } from "../../src/agent/compose-http.ts";
import { loadConfig } from "../../src/config/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { expectListed } from "../listed.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, untilCaughtUp } from "./agent.ts";

afterEach(stopAgents);

const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: '{"etcd.port": 2379}' } });
const ROUTES: { method: string; path: string }[] = [];
for (const api of apisOf(config.value))
  api.addRoutes({ add: (method, path, { waits, isStream }) => (waits || isStream) && ROUTES.push({ method, path }) });

const [KEY, HELD] = [btoa("web"), btoa("held")];
/** The requests of etcd's calls. The lease 1 holds the lock and the election, and the lease 2 waits for them. */
const BODIES = {
  "/v3/kv/rangestream": { key: KEY },
  "/v3/election/observe": { name: HELD },
  "/v3/watch": { create_request: { key: KEY } },
  "/v3/health/watch": {},
  "/v3/lease/keepalive": { ID: 1 },
  "/v3/lock/lock": { name: HELD, lease: 2 },
  "/v3/election/campaign": { name: HELD, lease: 2 },
};

/** Each request runs on a connection of its own. Its outcome is the status, or "cut" if the response broke off. */
function send(url: string, init: RequestInit = {}) {
  const sent = { outcome: undefined, text: "" };
  const outcomeOf = async (response: Response) => {
    sent.text = await response.text();
    return response.status;
  };
  void fetch(url, { ...init, keepalive: false })
    .then(outcomeOf)
    .catch(() => "cut")
    .then((outcome) => (sent.outcome = outcome));
  return sent;
}

/** Requests of this route that wait, if it can: each repeats the index or hash that the route has just returned. */
async function startWaiting(url: string, { method, path }) {
  if (method === "POST") return [[path, send(`${url}${path}`, { method, body: JSON.stringify(BODIES[path]) })]];
  const target = `${url}${path.replace("health/state/{name}", "health/state/any").replace(/\{\w+\}|:\w+/, "web")}`;
  const isEndless = ["/watch", "/v1/agent/monitor"].includes(path);
  if (isEndless) return [[path, send(target)]];
  const first = await fetch(path === "/kv/txn" ? `${target}?key=web` : target, { keepalive: false });
  await first.bytes();
  const [index, hash] = [
    first.headers.get("x-consul-index") ?? first.headers.get("x-konsul-index"),
    first.headers.get("x-consul-contenthash"),
  ];
  const queries = [hash === null ? `index=${index ?? 1}` : `hash=${hash}`];
  queries.push(`${queries[0]}&consistent`);
  if (!path.startsWith("/v1/")) queries.push("min_index=1000000");
  const begin = first.url.includes("?") ? `${first.url}&` : `${target}?`;
  return queries.map((query) => [`${path}?${query}`, send(`${begin}${query}&wait=10m`)]);
}

test("each of etcd's calls that can wait has a request here", () => {
  const calls = ROUTES.filter(({ method }) => method !== "GET").map(({ path }) => path);
  expectListed("BODIES in test/api/stop-waiting.test.ts", new Set(Object.keys(BODIES)), new Set(calls));
});

test.each(["leader", "follower", "client agent"])("a %s ends every route that waits when it stops", async (role) => {
  const { leader, followers, peers } = await startCluster({ "etcd.port": 1, "limits.request_timeout": "5m" });
  const machine = async () => startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const agent = { leader, follower: followers[0] }[role] ?? (await machine());
  await agent.call("PUT /v1/kv/web", "1");
  await agent.call("PUT /v1/agent/service/register", { Name: "web", Port: 80 });
  for (const ID of [1, 2]) await agent.call("POST /v3/lease/grant", { ID, TTL: 600 });
  await agent.call("POST /v3/lock/lock", { name: HELD, lease: 1 });
  const requests = [];
  // These two write a key, which would wake the others.
  const isWrite = ({ path }) => BODIES[path]?.lease !== undefined;
  for (const route of ROUTES.filter(isWrite)) requests.push(...(await startWaiting(agent.url, route)));
  const queued = async () => (await leader.call("GET /v1/kv/held/?keys")).body;
  await until("the lease 2 waits", queued, { is: (keys) => keys.length === 2 });
  await untilCaughtUp(agent);
  for (const route of ROUTES.filter((one) => !isWrite(one))) requests.push(...(await startWaiting(agent.url, route)));
  await untilCaughtUp(agent);
  // These end by themselves, as their requests do.
  const isFinite = (name) => ["/v3/kv/rangestream", "/v3/lease/keepalive"].includes(name);
  const waiting = requests.filter(([name, { outcome }]) => outcome === undefined && !isFinite(name));
  expect(waiting.length).toBeGreaterThan(50);

  // A request that held up the stop would do so for longer than the test may take.
  const stopped = agent.stop({ withinMs: 3_600_000 });
  const open = () => waiting.filter(([, { outcome }]) => outcome === undefined).map(([name]) => name);
  await until("all requests have ended", open, { equals: [] });
  await stopped;
  // Consul's API has 500 for this. A stream has sent 200, and etcd's JSON streams break off at a client agent.
  const isRetried = ([name, { outcome, text }]) => {
    if (["/watch", "/v1/agent/monitor"].includes(name)) return outcome === 200;
    if (name.startsWith("/v3/") && BODIES[name].lease === undefined)
      return role === "client agent" ? outcome === "cut" : text.includes('"http_code":503');
    return outcome === (name.startsWith("/v1/") ? 500 : 503);
  };
  expect(waiting.filter((one) => !isRetried(one)).map(([name, { outcome }]) => [name, outcome])).toEqual([]);
  expect(new Map(waiting).get("/watch").text).toContain('"error":"shutting_down"');
});
