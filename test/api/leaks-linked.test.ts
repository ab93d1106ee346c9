// The leak test through a link. All planted data is in `far`, and `near` asks for it.
// The seed varies the requests and how each token gets its policy. With another one than the usual, all requests run.
import http2 from "node:http2";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { HAS_USUAL_SEEDS, seedsOf } from "../fuzz.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";
import { startTap } from "./cross-datacenter/tapped.ts";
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
import { Generator, ROUTES, type Generated } from "./leaks/requests.ts";
import { sendAll, sendGrpc, sendHttp, type Exchange } from "./leaks/send.ts";
import { link } from "./linked.ts";

const [SEED] = seedsOf(1);
const PLACES = ["server", "machine"];
const KINDS = Object.keys(TOKENS);
/** Writes are judged by the other side alone, as in `leaks.test.ts`. Transactions also read. */
const READS = ROUTES.filter(({ isForwarded, mayWrite, path }) => isForwarded && (!mayWrite || path.endsWith("/txn")));
const [CATALOG, OTHERS] = [true, false].map((is) =>
  READS.filter(({ path }) => /service|catalog|health/.test(path) === is),
);

const checked = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("up") });
/** Where a caller has got a marker that it may see. */
const delivered = new Set<string>();
let [near, far, tap] = [undefined, undefined, undefined];

async function startSite(datacenter: string) {
  const [server, machine, etcd] = freePorts(3);
  const common = { datacenter, log_level: "info", "checks.allow": ["127.0.0.1/32"] };
  const { peers, leader, token } = await startCluster(
    { ...common, "raft.node_name": "s1", "acl.enabled": true, "etcd.port": 0, "dns.port": server },
    1,
  );
  const directory = temporaryFolder();
  if (datacenter === "far") Planter.declare(directory);
  const own = { "raft.node_name": "m1", "etcd.port": etcd, "dns.port": machine, "machine.services": directory };
  const agents = { server: leader, machine: await startMachine(peers, { ...common, ...own }) };
  const planter = new Planter(agents, token, `http://127.0.0.1:${checked.port}`);
  const secrets = new Map<string, string>();
  // The anonymous token of far may read nothing, so a request that arrives without its token must get nothing.
  for (const [at, kind] of KINDS.entries())
    if (kind !== "anonymous" || datacenter === "near")
      secrets.set(kind, await planter.token(kind, WAYS[(at + SEED) % WAYS.length]));
  return { url: leader.url, token, agents, planter, secrets, dnsPorts: { server, machine } };
}

beforeAll(async () => {
  [near, far] = [await startSite("near"), await startSite("far")];
  tap = await startTap(far.url);
  await link(far, near, { addresses: [tap.url] });
  await far.planter.keys();
  await far.planter.services();
  for (const { planter } of [near, far]) {
    const query = (Service: string) => ({ Service: { Service, Failover: { NearestN: 1 } } });
    await planter.ask("POST /v1/query", {
      Name: "",
      Template: { Type: "name_prefix_match" },
      ...query("${name.full}"),
    });
    // Whoever may read pub must not get another service under its name.
    for (const name of SERVICE_NAMES) await planter.ask("POST /v1/query", { Name: `pub-${name}`, ...query(name) });
  }
  const Service = { Service: "${name.suffix}", Failover: { NearestN: 1 } };
  const lending = { Name: "lent-", Template: { Type: "name_prefix_match" }, Service };
  await near.planter.ask("POST /v1/query", { ...lending, Token: near.secrets.get("Consul's exact rules") });
  await far.planter.ask("POST /v1/query", { ...lending, Name: "pub-lent-", Token: far.token });
});

afterAll(async () => {
  await stopAgents();
  await checked.stop(true);
});

interface Caller {
  /** Its name in `delivered`. */
  readonly name: string;
  readonly home: string;
  readonly send: (route, request: Generated) => Exchange;
  readonly may: (marked) => boolean;
}

/** The first leak of each route. */
async function leaksOf(caller: Caller, routes): Promise<string[]> {
  const leaks = [];
  for (const route of routes) {
    const random = createPrng(SEED + Bun.hash.crc32(caller.name + caller.home + route.method + route.path));
    const generator = new Generator(random, caller.home, far.planter);
    const send = async (requests) => sendAll(far.planter, route, requests, (one) => caller.send(route, one));
    const first = await send(generator.plain(route));
    // Without a prefix, such a route denies most tokens.
    const isOpen = first.some(({ status }) => status === 200) || route.query.some(({ name }) => name === "prefix");
    const all = [...first, ...(isOpen ? await send(generator.combined(route, !HAS_USUAL_SEEDS)) : [])];
    leaks.push(...leaksIn(caller, `${route.method} ${route.path}`, all).slice(0, 1));
  }
  return leaks;
}

function leaksIn({ name, may }: Pick<Caller, "name" | "may">, route: string, all: readonly Exchange[]): string[] {
  return all.flatMap(({ request, status, text }) => {
    const found = [...markersIn(text)].map((marker) => MARKERS.get(marker));
    if (found.length > 0) delivered.add(`${name} ${route}`);
    const leaks = found.filter((one) => !may(one)).map((one) => `has the ${one.part} of the ${one.of} ${one.name}`);
    // The check of responses has stopped a leak of the handler.
    if (/withheld|failed in an unexpected way/.test(text)) leaks.push(text.slice(-200));
    return leaks.map((leak) => `${route}, as ${request.path}: ${status} ${leak}`);
  });
}

function toFar(place: string, secret: string): Caller["send"] {
  return ({ method }, request) => {
    const url = new URL(request.path, near.agents[place].url);
    url.searchParams.set("dc", "far");
    return sendHttp(url.origin, method, { ...request, path: url.pathname + url.search }, secret);
  };
}

/** By default, each of so many turns gets its part. */
function shareOf<T>(all: readonly T[], turn: number, turnCount: number): T[] {
  return all.filter((_, at) => !HAS_USUAL_SEEDS || at % turnCount === turn % turnCount);
}

describe.each(PLACES)(`at a %s (seed ${SEED})`, (place) => {
  const here = (kinds: readonly string[]) => shareOf(kinds, PLACES.indexOf(place), PLACES.length);

  // These two may use the link's token.
  const kinds = [...new Set([...here(KINDS), "all services", "deny inside a prefix"])];

  test.each(kinds)('the local token "%s" gets only the services that it may read here, and no key', async (kind) => {
    const may = (marked) => marked.of === "service" && maySee(TOKENS[kind], marked);
    const caller = { name: `${place} local`, home: TOKENS[kind].home, send: toFar(place, near.secrets.get(kind)), may };
    expect(await leaksOf(caller, [...CATALOG, ...shareOf(OTHERS, KINDS.indexOf(kind), 6)])).toEqual([]);
  });

  test("the local management token gets only the catalog", async () => {
    const caller = { name: `${place} management`, home: "web/", send: toFar(place, near.token), may: isOfCatalog };
    expect(await leaksOf(caller, READS)).toEqual([]);
  });

  test.each(here(["prefix", "prefix that writes"]))(
    `the other side's token "%s" gets what it may read there`,
    async (kind) => {
      const may = (marked) => maySee(TOKENS[kind], marked);
      const caller = {
        name: `${place} remote`,
        home: TOKENS[kind].home,
        send: toFar(place, far.secrets.get(kind)),
        may,
      };
      expect(await leaksOf(caller, READS)).toEqual([]);
    },
  );

  test.each(KINDS)('a query gives the token "%s" only what it, or the stored token, may read', async (kind) => {
    const execute = async (name: string, secret: string, query = "") => {
      const sent = sendHttp(near.agents[place].url, "GET", { path: `/v1/query/${name}/execute${query}` }, secret);
      await sent.ended;
      return sent;
    };
    const leaks = [];
    const check = async (route: string, name: string, token, query = "") => {
      // What is cached for a token with all permissions must not reach the next one.
      await execute(name, near.token, query);
      const caller = { name: place, may: (marked) => maySee(token, marked) };
      leaks.push(...leaksIn(caller, route, [await execute(name, near.secrets.get(kind), query)]));
    };
    for (const name of SERVICE_NAMES) {
      for (const query of [name, `pub-${name}`]) await check("failover", query, TOKENS[kind]);
      for (const query of [name, `pub-${name}`]) await check("remote query", query, TOKENS[kind], "?dc=far");
      await check("stored token", `lent-${name}`, TOKENS["Consul's exact rules"]);
    }
    expect(leaks).toEqual([]);
  });

  test("DNS answers have nothing that the anonymous token may not read", async () => {
    await far.planter.services();
    const resolver = resolverOf(`127.0.0.1:${near.dnsPorts[place]}`);
    const ask = async (name, type) => JSON.stringify(await resolver.resolve(`${name}.consul`, type).catch(() => []));
    for (const name of ["pub.service.far", "pub.query", "pub.query.far"])
      await until(`${name} resolves`, async () => (await ask(name, "A")).includes("127.77.0."));
    const names = [
      ...SERVICE_NAMES.flatMap((name) => [
        ...[name, name.toUpperCase(), `tag.${name}`, `_${name}._tcp`, `_${name}._tag`].map(
          (one) => `${one}.service.far`,
        ),
        ...[name, `_${name}._tcp`, `pub-${name}`, `pub-lent-${name}`].flatMap((one) => [
          `${one}.query`,
          `${one}.query.far`,
        ]),
      ]),
      ...NODE_NAMES.map((name) => `${name}.node.far`),
    ];
    const leaks = [];
    for (const name of names) {
      const text = (
        await Promise.all(["A", "AAAA", "CNAME", "SRV", "TXT", "ANY"].map((type) => ask(name, type)))
      ).join();
      const services = [
        ...[...markersIn(text)].map((marker) => MARKERS.get(marker).name),
        ...[...ADDRESSES].flatMap(([address, service]) => (text.includes(`"${address}"`) ? [service] : [])),
      ];
      leaks.push(...services.filter((one) => !TOKENS.anonymous.sees(one)).map((one) => `${name} has ${one}`));
    }
    expect(leaks).toEqual([]);
  });

  test("the neighbour gets only the catalog with its link token, from every route", async () => {
    const { url, etcd } = far.agents[place];
    const session = http2.connect(etcd);
    const send: Caller["send"] = ({ method, path }, request) =>
      request.grpc === undefined
        ? sendHttp(path.startsWith("/v3/") ? etcd : url, method, request, tap.linkToken)
        : sendGrpc(session, request, tap.linkToken);
    const leaks = await leaksOf({ name: `${place} link`, home: "web/", send, may: isOfCatalog }, ROUTES);
    session.destroy();
    expect(leaks).toEqual([]);
  });
});

test("the requests have reached the data: callers got the markers that they may read", () => {
  const catalog = ["/services/:name", "/v1/catalog/services", "/v1/health/service/{name}"].map((path) => `GET ${path}`);
  const wanted = PLACES.flatMap((place) => [
    ...["local", "management", "link"].flatMap((who) => catalog.map((route) => `${place} ${who} ${route}`)),
    ...["GET /kv/:key", "GET /v1/kv/{key}", "GET /watch"].map((route) => `${place} remote ${route}`),
    ...["failover", "stored token"].map((route) => `${place} ${route}`),
  ]);
  expect(wanted.filter((one) => !delivered.has(one))).toEqual([]);
  expect([near, far].flatMap(({ agents }) => PLACES.map((place) => agents[place].log())).join()).not.toContain(
    "withheld",
  );
});

/** The present services: not their history, the secrets of an agent's checks, or a rejected registration. */
function isOfCatalog({ of, name, part }): boolean {
  return of === "service" && (part === "name" || part === "value") && !name.includes("rejected");
}
