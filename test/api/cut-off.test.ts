// A follower loses contact with the others, who then replace every key. The requests come from the route table: those
// that show an old key before the partition are the reads of keys, whatever their route is called.
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { KV_COMMANDS } from "../../src/cli/commands/kv.ts";
import { Konsul } from "../../src/client/package.ts";
import { konsul as command, startCommand } from "../cli/command.ts";
import { expectListed } from "../listed.ts";
import { until } from "../until.ts";
import { SOON_MISSED, startCluster, stopAgents, temporaryFolder } from "./agent.ts";
import { partitionable } from "./cut-off.ts";
import { ROUTES } from "./leaks/requests.ts";

/** In the names and values of keys. Their length keeps their base64 the same at the start of any text. */
const OLD = "OLDOLD";
const NEW = "NEWNEW";
/** A stream that shows no key within this time counts as waiting. */
const STREAM_MS = 1500;
/** Before the partition, a slow stream must not be taken for one that reads no keys. */
const FIRST_STREAM_MS = 8000;
/** Any other request must get a response. It shares the process with 200 others, and the machine with other tests. */
const RESPONSE_MS_MAX = 120_000;
const SEARCH_ROUNDS_MAX = 4;
/** With these, a request accepts a stale read. */
const ACCEPTING = new Set(["stale", "max_stale", "max_age", "min_index", "index", "cached"]);

const base64 = (text) => Buffer.from(text).toString("base64");
const shows = (text, marker) => text.includes(marker) || text.includes(base64(marker));

let network;
let cluster;
let follower;
let planted;
let reads;

/** Keys with the marker in their values, and others with it in their names, which a session or a lease holds. */
async function plant(marker) {
  const { leader } = cluster;
  const etcd = async (path, body) => fetch(`${leader.etcd}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  for (const key of ["key", "txn"]) await leader.call(`PUT /kv?key=${key}`, marker);
  await leader.call(`PUT /kv/${marker}/locked?acquire=${planted.session}`, marker);
  await leader.call(`PUT /kv/${marker}/expiring?ttl=1h`, marker);
  await etcd("kv/put", { key: base64(`${marker}/leased`), value: base64(marker), lease: 7 });
  await etcd("kv/put", { key: base64("election/7"), value: base64(marker), lease: 7 });
  return (await leader.call(`PUT /kv/${marker}/plain`, marker)).body.modify_index;
}

function bodiesOf({ path, etcd }) {
  const range = { key: base64("\0"), range_end: base64("\0") };
  if (etcd !== undefined) {
    const all = { ...range, name: base64("election"), ID: 7, keys: true, success: [{ request_range: range }] };
    return [Object.fromEntries(Object.entries(all).filter(([name]) => name in etcd.request.fields))];
  }
  const known = {
    "/kv/txn": [{ operations: [{ op: "get", key: "key" }] }],
    "/v1/txn": [[{ KV: { Verb: "get", Key: "key" } }], [{ KV: { Verb: "get-tree", Key: "" } }]],
    "/acl/preview": [{ rules: [{ resource: "kv", prefix: "", capabilities: ["read", "list"] }] }],
  };
  return known[path] ?? [{}];
}

/** Each mode and each parameter of a route, with each value. */
function queriesOf({ query, modes }) {
  const start = String(planted.start);
  const values = {
    key: ["key"],
    at: ["0", "now", "1ms"],
    since: [start],
    until: ["now"],
    search: ["l"],
    kind: ["all"],
  };
  const pairsOf = ({ name, schema }) =>
    (values[name] ?? [schema.type === "integer" ? "100" : ""]).map((one) => `${name}=${one}`);
  const required = query.filter((one) => one.required === true).map((one) => pairsOf(one)[0]);
  const ofModes = modes.map(({ when, requires }) => [...when.slice(0, 1), ...requires].map((one) => pairsOf(one)[0]));
  const optional = query
    .filter(({ name, required: isRequired }) => !ACCEPTING.has(name) && isRequired !== true)
    .flatMap(pairsOf);
  const bases = ofModes.length === 0 ? [[]] : ofModes;
  return bases
    .flatMap((base) => [base, ...optional.map((one) => [...base, one])])
    .map((pairs) => [...required, ...pairs].join("&"));
}

/** Transactions may write, but these only read. */
function allRequests() {
  const candidates = ROUTES.filter(
    ({ method, mayWrite, path }) => !mayWrite || (path.endsWith("/txn") && method !== "DELETE"),
  ).filter(({ method, path }) => `${method} ${path}` !== "PUT /kv/txn" && !/^\/(debug|v1\/agent\/monitor)$/.test(path));
  return candidates.flatMap((route) => {
    const { method, path } = route;
    const names = /[:{]/.test(path) ? ["key", "", planted.session] : [""];
    const urls = names.flatMap((name) =>
      queriesOf(route).map((query) => `${path.replace(/:\w+|\{\w+\}/, name)}?${query}`),
    );
    const bodies = method === "GET" ? [undefined] : bodiesOf(route).map((body) => JSON.stringify(body));
    const title = `${method} ${path.replace(/:(\w+)/, "{$1}")}`;
    // Without its name, a native path is that of another route.
    const own = urls.filter((url) => !path.includes(":") || !url.includes("/?"));
    return own.flatMap((url) =>
      bodies.map((body) => ({
        title,
        method,
        url,
        body,
        isStream: route.mayWait && !path.endsWith("/snapshot"),
      })),
    );
  });
}

/** The body of a success, as far as it has arrived. Empty: the request has failed. A backup is not searched. */
async function send({ method, url, body, isStream }, streamMs) {
  const address = url.startsWith("/v3/") ? follower.etcd : follower.url;
  const signal = AbortSignal.timeout(isStream ? streamMs : RESPONSE_MS_MAX);
  let text = "";
  try {
    const response = await fetch(`${address}${url}`, {
      method,
      body,
      signal,
      headers: { "content-type": "application/json" },
    });
    for await (const chunk of response.body ?? []) text += Buffer.from(chunk).toString();
    if (!response.ok) return "";
    return url.includes("/snapshot?") ? OLD : text;
  } catch (cause) {
    if (!isStream || !signal.aborted) throw new Error(`${method} ${url} got no response: ${cause.message}`, { cause });
    return text;
  }
}

async function sendAll(requests, streamMs = STREAM_MS) {
  const queue = requests.values();
  const results = [];
  const work = async () => {
    for (const request of queue) results.push({ ...request, text: await send(request, streamMs) });
  };
  await Promise.all(Array.from({ length: 200 }, work));
  return results;
}

/** The requests that show an old key. After a stall, the follower fails reads for a while, so the others are repeated. */
async function findReads() {
  const found = [];
  let rest = allRequests();
  for (let round = 0; round < SEARCH_ROUNDS_MAX; round += 1) {
    const results = await sendAll(rest, FIRST_STREAM_MS);
    found.push(...results.filter(({ text }) => shows(text, OLD)));
    rest = results.filter(({ text }) => !shows(text, OLD));
    const names = new Set(found.flatMap(({ url, title }) => [url, title]));
    if ([...wantedUrls(), ...documentedExceptions()].every((name) => names.has(name))) break;
  }
  return found;
}

function wantedUrls() {
  return `/kv/key?versions= /kv?key=key&at=now /kv/?keys=&at=now /kv/?folders= /kv/?ending= /kv/?sizes= /kv/txn?
    /changes?differences=&since=${planted.start} /changes? /changes?consistent= /snapshot? /v1/kv/?recurse= /v1/txn?
    /v3/kv/range? /v3/kv/txn? /v3/election/leader? /v3/election/observe? /v3/lease/timetolive?`.split(/\s+/);
}

async function outdatedReads() {
  return (await sendAll(reads)).filter(({ text }) => shows(text, OLD) && !shows(text, NEW));
}

function documentedExceptions() {
  const page = readFileSync(`${import.meta.dir}/../../docs/reference/guarantees.md`, "utf8");
  const [, list] = /except on these routes:\n\n(.*?)\n\n/s.exec(page);
  return [...list.matchAll(/`([A-Z]+ \/\S*)`/g)].map(([, route]) => route);
}

beforeAll(async () => {
  network = partitionable();
  cluster = await startCluster({ ...SOON_MISSED, "etcd.port": 1, "limits.request_timeout": "2s" });
  const { leader, followers, nodes, untilApplied } = cluster;
  [follower] = followers;
  const session = (await leader.call("POST /sessions", { ttl: "1h" })).body;
  await fetch(`${leader.etcd}/v3/lease/grant`, { method: "POST", body: '{"ID":7,"TTL":3600}' });
  planted = { session: session.id, start: session.create_index };
  planted.old = await plant(OLD);
  await untilApplied();
  reads = await findReads();
  network.cutOff(`node-${nodes.indexOf(follower)}`);
  planted.new = await plant(NEW);
  await leader.call(`DELETE /kv/${OLD}/?recurse`);
});
afterAll(async () => {
  await stopAgents();
  network.end();
});

test("every command that only reads keys or their history has --stale", () => {
  const writing = ["put", "delete", "txn", "revert", "erase", "copy", "move", "import", "sync", "mirror"].map(
    (name) => `kv ${name}`,
  );
  const without = KV_COMMANDS.filter(({ flags }) => !flags.some(({ name }) => name === "stale"));
  expectListed(
    "the commands that write, in test/api/cut-off.test.ts",
    [...writing, "lock"],
    without.map(({ path }) => path.join(" ")),
  );
});

test("the requests reach every API's reads of keys, and their past", () => {
  expect(reads.map(({ url }) => url)).toEqual(expect.arrayContaining(wantedUrls()));
});

test("before and after it notices, each read of keys fails, waits or is current, except as the manual lists", async () => {
  const early = await outdatedReads();
  await until("the follower has noticed", () => follower.replica().lag.state, { equals: "cut-off" });
  const outdated = [...early, ...(await outdatedReads())];
  expectListed(
    "the routes in docs/reference/guarantees.md",
    documentedExceptions(),
    outdated.map(({ title }) => title),
  );
  expect(outdated.map(({ url }) => url).filter((url) => url.includes("consistent"))).toEqual([]);
});

describe("at the server that is cut off", () => {
  test("an index that it has applied is served, and a later one is not called the future", async () => {
    for (const path of ["/kv/key?", "/kv/?prefix=key&"]) {
      expect((await follower.call(`GET ${path}at=${planted.old}`)).text).toContain(OLD);
      expect((await follower.call(`GET ${path}at=${planted.new}`)).status).toBeGreaterThanOrEqual(503);
    }
  });

  const run = async (line) => command(line.split(" "), { url: follower.url });

  test.concurrent.each([
    "kv get key --at 1ms",
    "kv list --at now",
    "kv history key",
    "kv history --prefix key",
    "kv diff --from START",
  ])("%s fails with advice, and works with --stale", async (written) => {
    const line = written.replace("START", planted.start);
    const [current, stale] = await Promise.all([run(line), run(`${line} --stale`)]);
    expect(current).toMatchObject({ code: 1, out: "", problems: expect.stringContaining("add --stale") });
    expect(stale).toMatchObject({ code: 0, out: expect.stringContaining(OLD) });
  });

  test.concurrent("an export to a directory fails with advice, and works with --stale", async () => {
    const directory = temporaryFolder();
    const line = `kv export ${OLD}/ --dir ${directory}`;
    expect(await run(line)).toMatchObject({ code: 1, problems: expect.stringContaining("add --stale") });
    expect(await run(`${line} --stale`)).toMatchObject({ code: 0 });
    expect(readFileSync(`${directory}/plain`, "utf8")).toBe(OLD);
  });

  test("a command reads an applied index without a flag", async () => {
    for (const line of ["kv get key", "kv list"]) expect((await run(`${line} --at ${planted.old}`)).out).toContain(OLD);
  });

  test.concurrent.each(["--key key", "--prefix key"])("watch %s waits, and begins with --stale", async (source) => {
    const waiting = startCommand(`watch ${source} --once`.split(" "), { url: follower.url });
    const { value } = await waiting.stderr.getReader().read();
    waiting.kill();
    expect(Buffer.from(value).toString()).toContain("add --stale");
    expect(await run(`watch ${source} --once --stale`)).toMatchObject({ code: 0, out: expect.stringContaining(OLD) });
  });

  test("a watch of the client begins with an old state only if it was asked to", async () => {
    let failureCount = 0;
    const starts = (konsul, options) => [
      konsul.kv
        .watch({ key: "key", ...options })
        .next()
        .then(({ value }) => value?.value),
      konsul.kv
        .watch({ prefix: "key", ...options })
        .next()
        .then(({ value }) => value?.get("key").value),
      konsul.kv
        .changes({ key: "key", withState: true, ...options })
        .next()
        .then(({ value }) => value?.entries.get("key").value),
    ];
    const counting = async (url, init) => {
      const response = await fetch(url, init);
      if (!response.ok) failureCount += 1;
      return response;
    };
    await using konsul = new Konsul({ addresses: [follower.url], onError: () => undefined, fetch: counting });
    expect(await Promise.all(starts(konsul, { stale: true }))).toEqual([OLD, OLD, OLD]);
    expect(() => konsul.kv.changes({ key: "key", stale: true })).toThrow("stale needs withState");
    let settledCount = 0;
    const current = starts(konsul, {}).map(async (start) => start.finally(() => (settledCount += 1)));
    await until("each watch has failed twice, or has begun", () => failureCount >= 6 || settledCount > 0);
    network.cutOff(undefined);
    expect(await Promise.all(current)).toEqual([NEW, NEW, NEW]);
  });
});
