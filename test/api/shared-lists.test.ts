// Thousands of clients may wait for one list, and each change wakes all of them. So a list is made once for all, and in
// small steps. Counts rows that are read, for each route of both APIs.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { SharedScan } from "../../src/app/insight/shared-scan.ts";
import { PageCursor } from "../../src/fsm/table/page-cursor.ts";
import { StepQueue } from "../../src/replica/reads/step-queue.ts";
import { until } from "../until.ts";
import { startAgent, stopAgents, type TestAgent } from "./agent.ts";

const ROWS = 600;
/** One step reads several. */
const KEYS = 6000;
const READERS = 10;
const SCAN_REUSE_MS_MAX = 500;

/** They never end, or give the whole state. */
const STREAMS = new Set(["/watch", "/snapshot", "/debug", "/v1/snapshot", "/v1/agent/monitor"]);
/** Names in paths, where they are not that of the service. */
const NAMES = {
  "/kv/{key}": "many/0",
  "/v1/kv/{key}": "many/",
  "/v1/session/node/{node}": "NODE",
  "/v1/catalog/node/{name}": "NODE",
  "/v1/catalog/node-services/{name}": "NODE",
  "/v1/health/node/{name}": "NODE",
  "/v1/health/state/{name}": "any",
};
/** Parameters that give another list. */
const FORMS = {
  "/kv/": ["limit=10000", "limit=10000&keys", "limit=10000&at=0", "folders", "rows", "search=x"],
  "/services/": ["", "detail"],
  "/services/{name}": ["", "detail"],
  "/v1/kv/{key}": ["recurse", "keys"],
};

let agent: TestAgent;
let token = "";
/** Lists below `/v1/agent/` show the services of this node alone. */
let node = "";
let [reads, readBefore, rowsInStepMax, scans] = [0, 0, 0, 0];

const restorers: (() => void)[] = [];
/** A spy would record each of millions of calls. */
function intercept({ prototype }, name, wrap) {
  const original = prototype[name];
  prototype[name] = wrap(original);
  restorers.push(() => (prototype[name] = original));
}

intercept(
  PageCursor,
  "next",
  (next) =>
    function () {
      reads += 1;
      return next.call(this);
    },
);
intercept(
  SharedScan,
  "get",
  (get) =>
    function () {
      scans += 1;
      return get.call(this);
    },
);
// The queue may pause after each step. How many steps fit into a turn of the event loop depends on the machine.
intercept(
  StepQueue,
  "run",
  (run) =>
    function (steps, done) {
      const next = () => {
        const step = steps.next();
        endStep();
        return step;
      };
      run.call(this, { next }, done);
    },
);

const call = async (request, body = undefined) => {
  const answer = await agent.call(request, body, { "x-konsul-token": token });
  if (answer.status >= 400 && !request.startsWith("GET ")) throw new Error(`${request}: ${answer.text}`);
  return answer;
};

/** Each value differs from the one before. */
let changes = 0;
const port = () => 1 + (changes++ % 60_000);

async function each(count, work) {
  let at = 0;
  const worker = async () => {
    for (let mine = at++; mine < count; mine = at++) await work(mine);
  };
  await Promise.all(Array.from({ length: 16 }, worker));
}

const setKey = (at) => ({ KV: { Verb: "set", Key: `many/${at}`, Value: btoa(String(port())) } });
const setNode = (at) => ({ Node: { Verb: "set", Node: { Node: `m${at}`, Address: `host-${port()}` } } });
const setService = (at) => ({
  Service: { Verb: "set", Node: node, Service: { ID: `w${at}`, Service: "web", Port: port() } },
});

function endStep() {
  rowsInStepMax = Math.max(rowsInStepMax, reads - readBefore);
  readBefore = reads;
}

function afterTurn() {
  endStep();
  if (token !== "") setImmediate(afterTurn);
}

function countAnew() {
  [reads, readBefore, rowsInStepMax] = [0, 0, 0];
}

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  token = (await call("POST /acl/bootstrap")).body.secret;
  node = (await call("GET /v1/agent/self")).body.Config.NodeName;
  await each(ROWS / 20, async (part) => {
    const numbers = Array.from({ length: 20 }, (_, at) => part * 20 + at);
    const setCheck = (at) => ({
      Check: {
        Verb: "set",
        Check: { Node: node, ServiceID: `w${at}`, CheckID: `c${at}`, Name: "c", Status: "critical" },
      },
    });
    const operations = [setNode, setService, setCheck].flatMap((set) => numbers.map(set));
    await call("PUT /v1/txn", operations);
  });
  await each(KEYS / 60, async (part) => {
    await call(
      "PUT /v1/txn",
      Array.from({ length: 60 }, (_, at) => setKey(part * 60 + at)),
    );
  });
  await each(ROWS, async (at) => {
    await call("PUT /v1/session/create", { Node: node, NodeChecks: [] });
    await call(`PUT /acl/policies/p${at}`, { rules: [] });
    await call("POST /acl/tokens", { policies: [`p${at}`] });
  });
  // The agent looks at a service by itself when it begins to fail.
  await until("the day has an entry", async () => (await call("GET /services/?detail")).body.services[0].day.length, {
    is: (latest) => latest !== 0,
  });
  afterTurn();
});

afterAll(async () => {
  for (const restore of restorers) restore();
  token = "";
  await stopAgents();
});

/** One change in everything that the path may show. */
async function change(path) {
  if (path.includes("acl/")) await call("PUT /acl/policies/p0", { rules: [], description: String(port()) });
  else if (path.includes("session")) await call("PUT /v1/session/create", { Node: node, NodeChecks: [] });
  else await call("PUT /v1/txn", [setKey(0), setNode(0), setService(0)]);
}

async function result() {
  // The last turn ends with the next one.
  for (const _ of [1, 2]) await new Promise((resolve) => setImmediate(resolve));
  return { rows: reads, rowsInStepMax };
}

/** The agent shares this thread, so all requests reach it in one turn. Those of `fetch` are sent by another thread. */
async function getAtOnce(url, count) {
  const { hostname, port: agentPort } = new URL(agent.url);
  const sockets = Array.from({ length: count }, () => connect(Number(agentPort), hostname));
  await Promise.all(sockets.map(async (socket) => once(socket, "connect")));
  const request = `GET ${url} HTTP/1.1\r\nHost: ${hostname}\r\nX-Konsul-Token: ${token}\r\nConnection: close\r\n\r\n`;
  for (const socket of sockets) socket.write(request);
  await Promise.all(sockets.map(async (socket) => once(socket.resume(), "close")));
}

/** Rows that are read for so many clients that ask at once, or wait for one change. */
async function rowsFor(path, url, { readers, mayWait }) {
  const scansBefore = scans;
  const { headers } = await call(`GET ${url}`);
  // The result of a shared scan is reused for a while, whatever changes, and would hide the list's rows.
  if (scans > scansBefore) await Bun.sleep(SCAN_REUSE_MS_MAX);
  const index = headers.get("x-konsul-index") ?? headers.get("x-consul-index");
  const ask = async (query) => call(`GET ${url}${url.includes("?") ? "&" : "?"}${query}`);
  countAnew();
  if (!mayWait) {
    await change(path);
    await getAtOnce(url, readers);
    return result();
  }
  const answers = Promise.all(Array.from({ length: readers }, async () => ask(`index=${index}&wait=60s`)));
  await until("all reads are waiting", async () =>
    (await call("GET /metrics")).text.includes(`\nkonsul_watchers ${readers}\n`),
  );
  countAnew();
  await change(path);
  await answers;
  return result();
}

/** Measures up to three times: the agent also reads rows for work that it begins by itself, but not each time. */
async function atRest(rowsOf, terms, isFine) {
  let found = await rowsOf(terms);
  for (let tries = 1; tries < 3 && !isFine(found); tries += 1) found = await rowsOf(terms);
  return found;
}

test("each list of both APIs is made once for all who wait for it, and in short steps", async () => {
  const { paths } = (await call("GET /swagger/json")).body;
  const lists: string[] = [];
  for (const [path, { get }] of Object.entries(paths)) {
    if (get === undefined || STREAMS.has(path)) continue;
    for (const form of FORMS[path] ?? [""]) {
      const url = `${path.replace(/\{\w+\}/, (NAMES[path] ?? "web").replace("NODE", node))}?${form}`;
      const rowsOf = async (terms) => rowsFor(path, url, terms);
      const one = await atRest(rowsOf, { readers: 1, mayWait: false }, ({ rows }) => rows < ROWS / 2);
      if (one.rows < ROWS / 2) continue;
      const mayWait = get.parameters?.some(({ name }) => name === "index") === true;
      const many = await atRest(
        rowsOf,
        { readers: READERS, mayWait },
        (found) => found.rows < (READERS / 2) * one.rows && found.rowsInStepMax < ROWS / 2,
      );
      expect(many.rows, `rows that ${READERS} readers of ${url} cost`).toBeLessThan((READERS / 2) * one.rows);
      expect(many.rowsInStepMax, `rows that ${url} reads in one step`).toBeLessThan(ROWS / 2);
      lists.push(path);
    }
  }
  // Else the test would have looked at lists that are empty.
  expect(lists.length).toBeGreaterThan(30);
  expect(lists).toContain("/cluster/attention");
});

test("a write reads few rows, however many there are", async () => {
  const service = { Name: "new", Port: 1 };
  for (const [request, body] of [
    ["PUT /kv/new", "x"],
    ["PUT /v1/kv/new", "x"],
    ["PUT /register", { name: "new", address: "10.0.0.1", port: 1 }],
    ["PUT /v1/agent/service/register", service],
    ["PUT /v1/catalog/register", { Node: "m1", Address: "10.0.0.1", Service: { Service: "new" } }],
    ["POST /sessions", { ttl: "1h" }],
    ["PUT /v1/session/create", { Node: node, NodeChecks: [] }],
    ["PUT /acl/policies/new", { rules: [] }],
    ["PUT /v1/acl/policy", () => ({ Name: `new-${port()}` })],
    ["POST /acl/tokens", { policies: ["p1"] }],
    ["PUT /v1/acl/token", { Policies: [{ Name: "p1" }] }],
  ] as const) {
    const rowsOf = async () => {
      countAnew();
      await call(request, typeof body === "function" ? body() : body);
      return result();
    };
    const { rows } = await atRest(rowsOf, {}, (found) => found.rows < ROWS / 2);
    expect(rows, `rows that ${request} reads`).toBeLessThan(ROWS / 2);
  }
});
