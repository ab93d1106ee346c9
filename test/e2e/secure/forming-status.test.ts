import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { cleanUp, konsul, launchAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { ipOf } from "../loopback-hosts.ts";

afterEach(cleanUp);

/** The servers of `konsul init`, at loopback addresses. */
async function initialized(count: number) {
  const folder = temporaryFolder();
  const [httpPort, peerPort, closedPort] = freePorts(3);
  const servers = Array.from({ length: count }, (_, at) => at);
  const urls = servers.map((at) => `https://${ipOf(at)}:${httpPort}`);
  const init = await konsul(["init", `--servers=${servers.map(ipOf).join()}`, `--out=${folder}`]);
  expect(init).toMatchObject({ code: 0 });
  const [, token, ca] = /KONSUL_TOKEN=(\S+).*KONSUL_CA_CERT='(.*)'/s.exec(
    readFileSync(join(folder, "admin.env"), "utf8"),
  );
  return {
    servers,
    urls,
    token,
    wrongAddress: (at: number) => `${ipOf(at)}:${closedPort}`,
    start: (at: number, isReachable: boolean) =>
      launchAgent([
        `--config=${join(folder, "server.yaml")}`,
        `--data-dir=${join(folder, `n${at}`)}`,
        `--node-name=n${at}`,
        `--host=${ipOf(at)}`,
        `--port=${httpPort}`,
        "--dns-port=0",
        `--join=${servers.map((other) => `${ipOf(other)}:${peerPort}`).join()}`,
        `--raft-bind-addr=${ipOf(at)}:${peerPort}`,
        `--raft-advertise-addr=${ipOf(at)}:${isReachable ? peerPort : closedPort}`,
      ]),
    admin: async (asked: readonly string[], ...words: string[]) =>
      konsul(words, { url: asked.join(), environment: { KONSUL_TOKEN: token, KONSUL_CA_CERT: ca } }),
    /** The status code of a request such as `GET /kv/a`. 0: there was no response. */
    statusOf: async (url: string, request: string, secret = token) => {
      const [method, path] = request.split(" ");
      const sent = fetch(`${url}${path}`, { method, headers: { Authorization: `Bearer ${secret}` }, tls: { ca } });
      return sent.then(({ status }) => status).catch(() => 0);
    },
  };
}

const OTHER_REQUESTS = [
  "GET /kv/a",
  "PUT /kv/a",
  "GET /v1/kv/a",
  "GET /acl/tokens",
  "GET /v1/acl/token/self",
  "GET /v1/snapshot",
  "POST /cluster/snapshot",
];

test.if(requires("linux")).each([
  [3, 0],
  [5, 3],
])(
  "while %d servers cannot form a cluster, as %d are reachable, admin.env shows the status and nothing else",
  async (count, reachableCount) => {
    const { servers, urls, start, admin, statusOf, wrongAddress } = await initialized(count);
    const agents = servers.map((at) => start(at, at < reachableCount));
    const leader = await until("a server leads", () => agents.findIndex(({ log }) => /is leader/.test(log())), {
      is: (at) => at >= 0,
    });
    const unreached = servers.filter((at) => at >= reachableCount && at !== leader);
    for (const at of unreached) await untilLogged(agents[at], "The leader cannot reach this node");

    for (const first of servers) {
      const asked = unreached.includes(first) ? [urls[first], ...urls.toSpliced(first, 1)] : [urls[first]];
      const { code, out, problems } = await admin(asked, "cluster", "status");
      expect([code, problems]).toEqual([0, ""]);
      expect(out).toContain("The cluster is forming");
      for (const at of unreached) expect(out).toMatch(new RegExp(`unreachable +false +${wrongAddress(at)}`));
    }
    const [alone, ...statuses] = await Promise.all([
      admin([urls[unreached[0]]], "cluster", "status", "--timeout=5s"),
      statusOf(urls[leader], "GET /cluster/status", "another"),
      ...OTHER_REQUESTS.map((request) => statusOf(urls[leader], request)),
    ]);
    expect(alone.problems).toContain(`The leader has not reached this server at ${wrongAddress(unreached[0])}`);
    expect(statuses).toEqual([401, 401, 401, 403, 401, 403, 403, 401]);
  },
);

test.if(requires("linux"))(
  "the deleted token of admin.env stays rejected while servers replay their logs",
  async () => {
    const { servers, urls, start, admin, statusOf } = await initialized(3);
    const agents = servers.map((at) => start(at, true));
    const create = async () => admin(urls, "acl", "token", "create", "--policy=global-management", "--json");
    const created = await until("another management token exists", create, { is: ({ code }) => code === 0 });
    const { accessor_id: accessor } = JSON.parse((await admin(urls, "acl", "token", "get", "--json")).out);
    expect(await admin(urls, "acl", "token", "delete", accessor)).toMatchObject({ code: 0 });
    const seen = new Set<number>();
    const untilStatus = async (url: string, wanted: readonly number[]) =>
      until(`${url} rejects the token`, async () => statusOf(url, "GET /cluster/status"), {
        is: (status) => seen.add(status) && wanted.includes(status),
      });
    for (const url of urls) await untilStatus(url, [401]);
    // A server stores the commit index with later entries, and replays only up to that index without a leader.
    const { secret } = JSON.parse(created.out);
    expect(await admin(urls, "kv", "put", "a", "1", `--token=${secret}`)).toMatchObject({ code: 0 });
    await until("the server has the write", async () => statusOf(urls[0], "GET /kv/a", secret), { equals: 200 });
    await Promise.all(agents.map(async (agent) => agent.end("SIGKILL")));

    seen.clear();
    start(0, true);
    const otherToken = async () => statusOf(urls[0], "GET /cluster/status", secret);
    await Promise.all([
      untilStatus(urls[0], [200, 401, 503]),
      until("the server responds without a leader", otherToken, { equals: 200 }),
    ]);
    await untilStatus(urls[0], [200, 401, 503]);
    for (const at of [1, 2]) start(at, true);
    await untilStatus(urls[0], [200, 401]);
    expect([...seen]).not.toContain(200);
  },
);
