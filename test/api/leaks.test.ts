// No token gets what it may not read, from any route of any API.
// The seed varies the requests and how each token gets its policy. With another one than the usual, all requests run.
// LEAK_ROUTE selects the routes whose path contains it.
import http2 from "node:http2";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { HAS_USUAL_SEEDS, seedsOf } from "../fuzz.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";
import {
  ADDRESSES,
  MARKERS,
  markersIn,
  maySee,
  NODE_NAMES,
  Planter,
  SERVICE_NAMES,
  TOKENS,
  WAYS,
} from "./leaks/planted.ts";
import { Generator, ROUTES } from "./leaks/requests.ts";
import { sendAll, sendGrpc, sendHttp } from "./leaks/send.ts";
import { resolverOf } from "../resolver.ts";

const [SEED] = seedsOf(1);
const HAS_ALL_ROUTES = !("LEAK_ROUTE" in process.env);

const checked = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("up") });
const [serverDns, machineDns, etcd] = freePorts(3);
const secrets = new Map<string, string>();
/** Where a token has got a marker that it may see, as "PLACE ROUTE" and "PLACE OF PART". */
const delivered = new Set<string>();
/** The requests and their successes, by place and token, and for the list of changes. */
const totals = new Map<string, { count: number; succeeded: number }>();
let [agents, planter] = [undefined, undefined];

beforeAll(async () => {
  const common = { log_level: "info", "checks.allow": ["127.0.0.1/32"] };
  const { peers, leader, token } = await startCluster(
    { ...common, "raft.node_name": "s1", "acl.enabled": true, "etcd.port": 0, "dns.port": serverDns },
    1,
  );
  const directory = temporaryFolder();
  Planter.declare(directory);
  const machine = await startMachine(peers, {
    ...common,
    "raft.node_name": "m1",
    "etcd.port": etcd,
    "dns.port": machineDns,
    "machine.services": directory,
  });
  agents = { server: leader, machine };
  planter = new Planter(agents, token, `http://127.0.0.1:${checked.port}`);
  secrets.set("management", token);
  for (const [at, kind] of Object.keys(TOKENS).entries())
    secrets.set(kind, await planter.token(kind, WAYS[(at + SEED) % WAYS.length]));
  await planter.keys();
  await planter.services();
  await until("the rejected service is reported", async () =>
    JSON.stringify(await planter.ask("GET /cluster/attention")).includes("db-rejected"),
  );
});

afterAll(async () => {
  await stopAgents();
  await checked.stop(true);
});

/** By default, half of the tokens call a route at each place. Native routes with many parameters get all at both. */
function routesFor(place: string, kind: string) {
  const turn = Object.keys(TOKENS).indexOf(kind) + Number(place === "server");
  return ROUTES.filter(({ path, query }) => {
    const isEverywhere = !HAS_USUAL_SEEDS || (query.length > 8 && !path.startsWith("/v1/"));
    return path.includes(process.env["LEAK_ROUTE"] ?? "") && (isEverywhere || (turn + Bun.hash.crc32(path)) % 2 === 0);
  });
}

/** Calls routes with one token, checks the responses, and counts them in the total of that name. */
async function callRoutes(place: string, kind: string, routes, totalName: string) {
  const [agent, token] = [agents[place], TOKENS[kind]];
  const session = http2.connect(agent.etcd);
  const problems = new Map<string, string>();
  const total = totals.get(totalName) ?? { count: 0, succeeded: 0 };
  totals.set(totalName, total);
  for (const route of routes) {
    const { method, path } = route;
    const generator = new Generator(
      createPrng(SEED + Bun.hash.crc32(place + kind + method + path)),
      token.home,
      planter,
    );
    const sendAs = (as) => (request) =>
      request.grpc === undefined
        ? sendHttp(path.startsWith("/v3/") ? agent.etcd : agent.url, method, request, as)
        : sendGrpc(session, request, as);
    const [send, simple] = [sendAs(secrets.get(kind)), generator.plain(route)];
    // What is cached for a token with all permissions must not reach the next one.
    if (method === "GET" && !/debug|snapshot|monitor|watch|check\//.test(path))
      await sendAll(planter, route, simple, sendAs(secrets.get("management")));
    const first = await sendAll(planter, route, [...simple, ...generator.combined(route, false)], send);
    const isThorough = first.some(
      ({ status, text }) => status === 200 && (route.etcd !== undefined || route.hasBody || markersIn(text).size > 0),
    );
    const all = [...first, ...(isThorough ? await sendAll(planter, route, generator.combined(route, true), send) : [])];
    for (const { request, status, text } of all) {
      const found = [...markersIn(text)].map((marker) => MARKERS.get(marker));
      const leaked = found.find((marked) => !maySee(token, marked));
      const asked = `${method} ${request.path} ${request.grpc ?? String(request.body ?? "")}: ${status}`;
      if (leaked !== undefined)
        problems.set(`${method} ${path}`, `${asked} has the ${leaked.part} of the ${leaked.of} ${leaked.name}`);
      // The check of responses has stopped a leak of the handler.
      else if (/withheld|failed in an unexpected way/.test(text))
        problems.set(`${method} ${path}`, `${asked} ${text.slice(-200)}`);
      for (const { of, part } of found)
        delivered.add(`${place} ${of} ${part}`).add(`${place} ${request.grpc ?? `${method} ${path}`}`);
    }
    if (path.endsWith("/logout")) secrets.set(kind, (await planter.login(kind)) ?? secrets.get(kind));
    total.count += all.length;
    total.succeeded += all.filter(({ status }) => status === 200).length;
  }
  session.destroy();
  expect({ place, kind, problems: [...problems.values()] }).toEqual({ place, kind, problems: [] });
  expect(agents.server.log() + agents.machine.log()).not.toContain("withheld");
}

const PLACES = ["server", "machine"];
const CALLERS = PLACES.flatMap((place) => Object.keys(TOKENS).map((kind) => [place, kind]));
const scansHistory = ({ path }) => path === "/changes";

// This comes first, because each of these requests takes longer with every write of the other tests.
describe(`the list of changes has no marker that the token may not read (seed ${SEED})`, () => {
  beforeAll(async () => {
    // More changes than one page of the history has.
    for (let round = 0; round < 12; round += 1) await planter.keys();
    await planter.remove();
    await planter.repair();
  });

  test.each(CALLERS)('at a %s, for "%s"', async (place, kind) => {
    await callRoutes(place, kind, routesFor(place, kind).filter(scansHistory), "the list of changes");
  });
});

describe.each(CALLERS)(`at a %s, the token "%s" gets no marker that it may not read (seed ${SEED})`, (place, kind) => {
  const routes = routesFor(place, kind).filter((route) => !scansHistory(route));
  for (const [name, some] of Map.groupBy(routes, ({ api }) => api))
    test(`from ${name}`, async () => callRoutes(place, kind, some, `${place} ${kind}`));
});

test("more than a tenth of each token's requests have succeeded, as rejected ones show nothing", () => {
  // LEAK_ROUTE may leave a token no route.
  const isTooFew = ({ count, succeeded }) => succeeded <= count / 10 && (count > 0 || HAS_ALL_ROUTES);
  expect([...totals].filter(([, total]) => isTooFew(total))).toEqual([]);
});

test.if(requires(["all routes", HAS_ALL_ROUTES]))(
  "the requests have reached the data: tokens got the markers that they may read",
  () => {
    const parts = ["key", "service"].flatMap((of) => ["name", "value", "past"].map((part) => `${of} ${part}`));
    const routes = [
      ...["/kv/", "/kv/:key", "/watch", "/changes", "/sessions", "/services/", "/machines", "/find"].map(
        (path) => `GET ${path}`,
      ),
      ...["kv/{key}", "catalog/services", "health/state/{name}", "agent/services"].map((path) => `GET /v1/${path}`),
      "POST /kv/txn",
      "PUT /v1/txn",
      "POST /v3/kv/range",
      "POST /v3/watch",
      "KV/Range",
      "KV/Txn",
      "Watch/Watch",
    ];
    const wanted = PLACES.flatMap((place) => [...parts, ...routes].map((one) => `${place} ${one}`));
    expect(wanted.filter((one) => !delivered.has(one))).toEqual([]);
  },
);

for (const [place, port] of Object.entries({ server: serverDns, machine: machineDns }))
  test(`at a ${place}, DNS answers have nothing that the anonymous token may not read`, async () => {
    await planter.services();
    const resolver = resolverOf(`127.0.0.1:${port}`);
    const ask = async (name, type) => JSON.stringify(await resolver.resolve(name, type).catch(() => []));
    await until("a readable service resolves", async () =>
      (await ask("pub.service.consul", "A")).includes("127.77.0."),
    );
    const names = [
      ...SERVICE_NAMES.flatMap((name) =>
        [name, `tag.${name}`, `_${name}._tcp`, `_${name}._tag`].flatMap((one) => [
          `${one}.service.consul`,
          `${one}.service.dc1.konsul`,
        ]),
      ),
      ...NODE_NAMES.map((name) => `${name}.node.consul`),
      ...[...ADDRESSES.keys(), "127.77.1.1", "127.0.0.1"].map(
        (address) => `${address.split(".").toReversed().join(".")}.in-addr.arpa`,
      ),
      "consul",
      "service.consul",
    ];
    let text = "";
    for (const name of names)
      for (const type of ["A", "AAAA", "CNAME", "SRV", "TXT", "PTR", "NS", "ANY"]) text += await ask(name, type);
    const services = [
      ...[...markersIn(text)].map((marker) => MARKERS.get(marker).name),
      ...[...ADDRESSES].flatMap(([address, name]) => (text.includes(`"${address}"`) ? [name] : [])),
    ];
    expect(markersIn(text).size).toBeGreaterThan(0);
    expect(services.filter((name) => !TOKENS.anonymous.sees(name))).toEqual([]);
  });
