import { afterEach, expect, spyOn, test } from "bun:test";
import { ParsedArgs } from "../command.ts";
import { stderr, stdout } from "../terminal/standard-output.ts";
import { canStop } from "./can-stop.ts";
import { clusterHealth, leader, status } from "./cluster.ts";
import { demote } from "./membership.ts";
import { wait } from "./wait.ts";

const printed = spyOn(stdout, "write").mockReturnValue(undefined);
afterEach(() => printed.mockClear());

/** The fields that the status and the list of problems of every release have. */
const STATUS = { leader: null, nodes: [], stats: {} };
const ATTENTION = { cluster: "dc1", now: "2026-01-01T00:00:00.000Z", incidents: [], maintenance: [] };

/** An agent that names itself as the leader, and says this of the cluster. */
async function healthOf(
  known: Readonly<Record<string, unknown>>,
  asked: string[] = [],
): Promise<readonly [code: number, said: string]> {
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => {
      const { pathname, host } = new URL(url);
      asked.push(pathname);
      return agentJson(pathname === "/cluster/leader" ? { http_address: host } : { ...STATUS, ...known });
    },
  });
  const flags = new Map([["http-addr", [server.url.href]]]);
  const code = await clusterHealth(new ParsedArgs([], flags));
  await server.stop(true);
  return [code, printed.mock.calls.join("")];
}

test("a cluster is healthy only where the leader says so: one that leads no more knows nothing of the others", async () => {
  const known = { state: "healthy", voters: 3, healthy_voters: 3, failure_tolerance: 1 };
  expect(await healthOf(known)).toEqual([0, "healthy: 3 of 3 voters answer, 1 more may fail\n"]);
  printed.mockClear();
  const partial = { state: "healthy", voters: 3, healthy_voters: null, failure_tolerance: null, partial: true };
  expect(await healthOf(partial)).toEqual([1, "unknown: the leader has just changed, try again\n"]);
});

test("cluster status guesses no lag of a node that is unreachable", async () => {
  const node = {
    id: "a",
    name: "a",
    state: "unreachable",
    voter: true,
    address: "x",
    http_address: "y",
    version: "1",
    zone: null,
  };
  const body = { ...STATUS, state: "degraded", nodes: [{ ...node, last_contact_ms: null, lag_entries: 1_049_901 }] };
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => agentJson(body, { status: url.endsWith("/status") ? 200 : 404 }),
  });
  await status(new ParsedArgs([], new Map([["http-addr", [server.url.href]]])));
  await server.stop(true);
  expect(printed.mock.calls.join("")).toMatch(/a .*unreachable.* - +a\n$/);
});

test("cluster status is one headline, the problems with their remedies, and the table", async () => {
  const since = "2026-01-01T00:00:00.000Z";
  const known = {
    ...ATTENTION,
    verdict: { level: "critical", title: "At risk", text: "Any wording, since {since}.", since },
    items: [
      { subject: {}, title: "Server c is gone", text: "Or run konsul cluster leave c.", command: "start it", since },
    ],
    maintenance: ["m1"],
  };
  const body = { ...STATUS, state: "degraded", voters: 3, quorum: 2, healthy_voters: 2, failure_tolerance: 0 };
  await using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => agentJson(url.endsWith("/status") ? body : known),
  });
  await status(new ParsedArgs([], new Map([["http-addr", [server.url.href]]])));
  expect(printed.mock.calls.join("").split("\n").slice(0, 4)).toEqual([
    "At risk.",
    "Server c is gone. Or run konsul cluster leave c. Since 2026-01-01 00:00:00.000 UTC. Command: start it",
    'Nodes in maintenance: "m1".',
    "degraded: 3 voters, quorum 2, 2 answer, 0 more may fail",
  ]);
});

test("a demoted voter is told with the tolerance that is left", async () => {
  const told = spyOn(stderr, "write").mockReturnValue(undefined);
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) =>
      agentJson(url.endsWith("/status") ? { voters: 2, failure_tolerance: 0 } : { message: "Demoted", node_id: "c" }),
  });
  expect(await demote(new ParsedArgs(["c"], new Map([["http-addr", [server.url.href]]])))).toBe(0);
  await server.stop(true);
  expect(told.mock.calls.map(([line]) => line)).toEqual(["Demoted c\n", "2 voters left: the failure tolerance is 0\n"]);
  told.mockRestore();
});

/** All that a command prints or throws, with an agent that responds to every request with `bodyOf(url)`. */
async function outputOf(handle, bodyOf, flags = {}, positionals = []) {
  using told = spyOn(stderr, "write").mockReturnValue(undefined);
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: ({ url }) => agentJson(bodyOf(url)) });
  printed.mockClear();
  const args = new ParsedArgs(positionals, new Map(Object.entries({ ...flags, "http-addr": [server.url.href] })));
  const failure = await handle(args).then(() => "", String);
  return [...printed.mock.calls, ...told.mock.calls, failure].join("");
}

test.each([
  ["web is down", { title: "web is down: 1 of 1 critical", state: "down" }],
  ["1 of 5 voters is missing", { title: "1 of 5 voters is missing" }],
])("the status says only once that %s", async (title, item) => {
  const items = [
    { subject: {}, title: "Another problem" },
    { subject: {}, ...item },
  ];
  const body = { ...STATUS, ...ATTENTION, verdict: { level: "warning", title }, items };
  const shown = await outputOf(status, () => body);
  expect(shown.lastIndexOf(title)).toBe(0);
});

test.each(["n1", "db-1"])("the leader's name %s is printed once", async (name) => {
  expect((await outputOf(leader, () => ({ id: "n1", name }))).split(name)).toHaveLength(2);
});

test("can-stop and wait name the servers that cause a problem", async () => {
  const body = {
    status: "ready",
    failure_tolerance: 0,
    missing_voters: 1,
    nodes: [1, 2, 3].map((at) => ({
      id: `n${at}`,
      name: `db-${at}`,
      voter: true,
      state: at === 2 ? "unreachable" : "follower",
    })),
    waiting: [{ id: "n3", reason: "it lags" }],
    autopilot: { servers: [{ id: "n2", healthy: false, reasons: ["silent"] }] },
  };
  expect(await outputOf(canStop, () => body, {}, ["n1"])).toMatch(/needs n1:.* n2 \(db-2\): silent/);
  expect(await outputOf(wait, () => body, { timeout: ["0s"] })).toMatch(
    /n2 \(db-2\) is unreachable.* n3 \(db-3\) waits/,
  );
});

test("wait reports a backup's problem once, although its message differs at each poll", async () => {
  let polls = 0;
  using _ = spyOn(performance, "now").mockImplementation(() => polls * 2000);
  const bodyOf = (url) => {
    if (!url.endsWith("/backup/status")) return { status: "ready", peers: [{ id: "a", name: "db-1" }] };
    polls += 1;
    const problems = ["a", "b"].map((server) => ({ kind: "probe", server, message: `No ${server}${polls}` }));
    return { state: "failing", problems };
  };
  const shown = await outputOf(wait, bodyOf, { backup: ["true"], timeout: ["6s"] });
  expect(shown.match(/Waiting.*/g)).toEqual(["Waiting. Continuous backup is failing. On a (db-1), b: No a1"]);
});

/** With a header by which the client tells an agent from a proxy. */
function agentJson(body: unknown, init: ResponseInit = {}): Response {
  return Response.json(body, { ...init, headers: { "X-Konsul-Index": "1" } });
}
