// What a caller can make an agent read and decode before its permissions count.
import { once } from "node:events";
import { connect } from "node:net";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { tarEntry } from "../../src/api/consul/archive/tar.ts";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

const LOGINS = ["login", "oidc/auth-url", "oidc/callback"].flatMap((path) => [
  `POST /acl/${path}`,
  `POST /v1/acl/${path}`,
]);
/** They need no token, and so read no larger body than this. */
const OPEN = new Map([
  ...["POST /acl/bootstrap", "PUT /v1/acl/bootstrap", "PUT /v1/coordinate/update"].map((request) => [request, 4096]),
  ...[...LOGINS, "POST /acl/oidc/device", "POST /acl/oidc/device/token"].map((request) => [request, 65_536]),
]);
const ADVICE = "If this route needs no token, add it to OPEN in test/api/early-refusal.test.ts";

let agents, root;
beforeAll(async () => {
  const { nodes, peers, token } = await startCluster({ "acl.enabled": true, "dns.port": 0 });
  root = { "x-konsul-token": token };
  const client = await startMachine(peers, { "raft.node_name": "m1", "dns.port": 0 });
  agents = { leader: nodes[0], follower: nodes[1], "client agent": client };
});
afterAll(stopAgents);

/** The status of a request whose body never comes. */
async function statusWithoutBody({ url }, request, token) {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  const length = (OPEN.get(request) ?? 20_000) + 1;
  const headers = `Host: a\r\nX-Konsul-Token: ${token}\r\nContent-Type: application/json\r\nContent-Length: ${length}`;
  socket.write(`${request} HTTP/1.1\r\n${headers}\r\n\r\n`);
  const [response] = await once(socket, "data");
  socket.destroy();
  return Number(String(response).split(" ")[1]);
}

test.each(["leader", "follower", "client agent"])(
  "a %s refuses a caller that may do nothing before the body, on every route",
  async (role) => {
    const { paths } = (await agents.leader.call("GET /swagger/json", undefined, root)).body;
    const requests = Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).flatMap(([method, { requestBody }]) =>
        requestBody === undefined ? [] : [`${method.toUpperCase()} ${path.replaceAll(/{\w+}/g, "a")}`],
      ),
    );
    expect(requests.length).toBeGreaterThan(25);
    for (const request of requests)
      for (const token of ["", "unknown"]) {
        if (OPEN.has(request) && role === "client agent") continue;
        const status = await statusWithoutBody(agents[role], request, token);
        const allowed = OPEN.has(request) ? [200, 413] : [400, request.includes(" /v1/") ? 403 : 401];
        expect([request, token, allowed.includes(status) ? "refused" : status], ADVICE).toEqual([
          request,
          token,
          "refused",
        ]);
      }
  },
);

test("the filter of a caller that may do nothing is not compiled", async () => {
  const statusWith = async (token) =>
    (await agents.leader.call("GET /v1/catalog/nodes?filter=((", undefined, { "x-konsul-token": token })).status;
  expect([await statusWith(""), await statusWith("unknown"), await statusWith(root["x-konsul-token"])]).toEqual([
    200, 403, 500,
  ]);
});

test("JSON with too many elements is not parsed", async () => {
  const { status, body } = await agents.leader.call("POST /kv/txn", { operations: Array(70_000).fill(0) }, root);
  expect([status, body.message]).toEqual([413, "The body has more than the 65536 elements that are allowed"]);
});

test.each([
  ["too many empty blocks", () => new Uint8Array(4 * 1024 * 1024)],
  [
    "metadata is too large",
    () => Buffer.concat(tarEntry({ name: "meta.json", parts: [new Uint8Array(20 * 1024 * 1024)] }, 0)),
  ],
])("an archive is not unpacked to its end: %s", async (reason, content) => {
  expect((await agents.leader.call("PUT /v1/snapshot", Bun.gzipSync(content()), root)).text).toContain(reason);
});
