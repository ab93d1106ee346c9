// Promises that hold for every API. A new API gets an entry in `APIS`, a new promise a test: then neither is forgotten.
import { afterEach, describe, expect, test } from "bun:test";
import { composeStarting } from "../../src/agent/compose-http.ts";
import { startHttpServer, WAITING_FOR_CLUSTER } from "../../src/api/http/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import { startOtlpReceiver } from "../e2e/otlp-receiver.ts";
import { rawRequest } from "../e2e/raw-request.ts";
import { until } from "../until.ts";
import { call, startAgent, startCluster, stopAgents, temporaryFolder, type TestAgent } from "./agent.ts";
import { beginRequest } from "./begin-request.ts";

afterEach(stopAgents);

const ORIGIN = "https://app.example";
const TRACE = "0af7651916cd43dd8448eb211c80319c";

/** An API, by the requests and the words in which it differs from the others. */
const APIS = {
  Konsul: {
    key: "/kv/a",
    backups: "/snapshot",
    /** The status for a token that nobody knows. */
    unknown: 401,
    route: "/kv/*",
    operator: ["POST /acl/tokens", { policies: [] }],
    /** Browsers send a POST without asking. */
    post: "POST /sessions",
    optionsOfKey: 405,
    operations: {
      put: ["PUT /kv/a", "1"],
      get: ["GET /kv/a"],
      list: ["GET /kv/?prefix=a"],
      txn: ["POST /kv/txn", { operations: [{ op: "set", key: "a", value: "2" }] }],
      acquire: ["PUT /kv/lock?acquire=SESSION", "1"],
      release: ["PUT /kv/lock?release=SESSION", "1"],
      delete: ["DELETE /kv/a"],
      "delete-tree": ["DELETE /kv/a?recurse"],
    },
    unable: 503,
    says: ({ headers, body }) =>
      headers.get("content-type").startsWith("application/json") && body.request_id === headers.get("x-request-id"),
  },
  "Consul's API": {
    key: "/v1/kv/a",
    backups: "/v1/snapshot",
    unknown: 403,
    route: "/v1/kv/{key}",
    operator: ["PUT /v1/acl/token", {}],
    post: "POST /v1/operator/raft/transfer-leader",
    optionsOfKey: 200,
    operations: {
      put: ["PUT /v1/kv/a", "1"],
      get: ["GET /v1/kv/a"],
      list: ["GET /v1/kv/a?recurse"],
      txn: ["PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: "Mg==" } }]],
      acquire: ["PUT /v1/kv/lock?acquire=SESSION", "1"],
      release: ["PUT /v1/kv/lock?release=SESSION", "1"],
      delete: ["DELETE /v1/kv/a"],
      "delete-tree": ["DELETE /v1/kv/a?recurse"],
    },
    unable: 500,
    says: ({ headers, text }) => headers.get("content-type") === "text/plain; charset=utf-8" && !text.startsWith("{"),
  },
};

const EACH = Object.entries(APIS);

test("each API of the agent has an entry here", async () => {
  const { paths } = (await (await startAgent()).call("GET /swagger/json")).body;
  const names = Object.values(paths).flatMap((methods) => Object.values(Object(methods)).map(({ tags }) => tags[0]));
  expect(new Set(names)).toEqual(new Set(Object.keys(APIS)));
});

/** Asks until the agent refuses with 429. One request in a second may always pass. */
async function untilRefused(agent: TestAgent, request: string) {
  for (;;) {
    const answers = await Promise.all(Array.from({ length: 20 }, async () => agent.call(request)));
    const refused = answers.find(({ status }) => status === 429);
    if (refused !== undefined) return refused;
  }
}

describe.each(EACH)("%s", (_, api) => {
  test("logs each denial and each operator's action, with the actor and without a secret", async () => {
    const agent = await startAgent({ "acl.enabled": true, log_level: "info" });
    const { secret, accessor_id: actor } = (await agent.call("POST /acl/bootstrap")).body;
    const [path] = api.key.split("?");
    expect([401, 403]).toContain((await agent.call(`GET ${path}`, undefined, { "x-request-id": "denied-1" })).status);
    expect(agent.log()).toMatch(new RegExp(`WARN.*Access was denied.*path=${path}.*request_id=denied-1`));
    const [request, body] = api.operator;
    expect((await agent.call(request, body, { "x-konsul-token": secret })).status).toBe(200);
    const line = agent
      .log()
      .split("\n")
      .find((one) => one.includes("An operator's action"));
    expect(line).toContain(`path=${request.split(" ")[1]}`);
    expect(line).toContain(`actor=${actor}`);
    expect((await agent.call(`GET ${path}`, undefined, { "x-konsul-token": secret })).status).toBe(404);
    expect(agent.log().match(/An operator's action/g)).toHaveLength(1);
    expect(agent.log()).not.toContain(secret);
  });

  test("gives a token that is deleted during a request no rights at the end of its body", async () => {
    const agent = await startAgent({ "acl.enabled": true });
    const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
    const other = (await agent.call("POST /acl/tokens", { policies: ["global-management"] }, root)).body;
    const backup = await (await fetch(`${agent.url}${api.backups}`, { headers: root })).bytes();
    const begin = (request: string, body: string | Uint8Array, length = `Content-Length: ${body.length}`) =>
      beginRequest(agent, [request, other.secret, length], body);
    const [request, body] = api.operator;
    const unfinished = [
      begin(request, JSON.stringify(body).padEnd(30)),
      begin(`PUT ${api.key}`, '11\r\n{"value": "text"}\r\n0\r\n\r\n', "Transfer-Encoding: chunked"),
      begin(`PUT ${api.backups}`, backup),
    ];
    const inFlight = async () => (await agent.call("GET /metrics", undefined, root)).text;
    await until("the requests are in flight", async () => /konsul_http_requests_in_flight 4/.test(await inFlight()));
    expect((await agent.call(`DELETE /acl/tokens/${other.accessor_id}`, undefined, root)).status).toBe(200);
    const answers = await Promise.all(unfinished.map(async (finish) => finish()));
    expect(answers).toEqual(unfinished.map(() => api.unknown));
    expect((await agent.call(`GET ${api.key}`, undefined, root)).status).toBe(404);
    expect((await agent.call("GET /acl/tokens", undefined, root)).body.tokens).toHaveLength(1);
  });

  test("lets pages of named origins read every answer, and refuses others what browsers send unasked", async () => {
    const agent = await startAgent({ "http.cors_origins": [ORIGIN] });
    const from = async (request: string, origin = ORIGIN, more = {}) =>
      agent.call(request, undefined, { origin, ...more });
    const asked = await from(`OPTIONS ${api.key}`, ORIGIN, { "access-control-request-method": "PUT" });
    expect([asked.status, asked.headers.get("access-control-allow-origin")]).toEqual([204, ORIGIN]);
    expect(asked.headers.get("access-control-allow-headers")).toContain("Token");
    for (const request of [`GET ${api.key}`, `PUT ${api.key}`, `GET ${api.key}`, `DELETE ${api.key}?cas=x`]) {
      const { headers } = await from(request);
      expect([request, headers.get("access-control-allow-origin")]).toEqual([request, ORIGIN]);
      expect(headers.get("vary")).toContain("Origin");
    }
    expect((await from(`GET ${api.key}`, "https://evil.example")).headers.has("access-control-allow-origin")).toBe(
      false,
    );
    const stranger = await from(api.post, "https://evil.example");
    expect([stranger.status, api.says(stranger)]).toEqual([403, true]);
    expect((await from(api.post)).status).not.toBe(403);
  });

  test("counts requests by route, and operations on keys by kind", async () => {
    const agent = await startAgent();
    const session = (await agent.call("POST /sessions", { ttl: "1h" })).body.id;
    for (const [operation, [request, body]] of Object.entries(api.operations)) {
      const counted = async () => {
        const { text } = await agent.call("GET /metrics");
        return Number(
          new RegExp(`^konsul_kv_operations_total\\{operation="${operation}"\\} (\\d+)$`, "m").exec(text)?.[1],
        );
      };
      const before = await counted();
      expect([operation, (await agent.call(request.replace("SESSION", session), body)).status]).toEqual([
        operation,
        200,
      ]);
      expect([operation, await counted()]).toEqual([operation, before + 1]);
    }
    const { text } = await agent.call("GET /metrics");
    expect(text).toContain(`konsul_http_requests_total{method="GET",route="${api.route}",status="200"}`);
    expect(text).toMatch(/^konsul_http_requests_in_flight 1$/m);
  });

  test("continues the trace of its client", async () => {
    const receiver = startOtlpReceiver();
    const agent = await startAgent({ "tracing.enabled": true, "tracing.endpoint": receiver.endpoint });
    const headers = { traceparent: `00-${TRACE}-b7ad6b7169203331-01` };
    expect((await agent.call(`PUT ${api.key}`, "1", headers)).status).toBe(200);
    const named = (name: string) => receiver.spans.find((span) => span.name === name && span.traceId === TRACE);
    await until(
      "the spans are exported",
      () => named(`PUT ${api.route}`) !== undefined && named("raft.apply") !== undefined,
    );
    expect(named("raft.propose")?.parentSpanId).toBe(named(`PUT ${api.route}`)?.spanId ?? "none");
    expect(named(`PUT ${api.route}`)?.fields).toMatchObject({ "http.response.status_code": 200 });
    await receiver.stop();
  });

  test("gives each answer its request id, the client's own if there is one", async () => {
    const agent = await startAgent();
    for (const request of [`GET ${api.key}`, `PUT ${api.key}`, `GET ${api.key}`, `PUT ${api.key}?cas=x`]) {
      expect((await agent.call(request, undefined, { "x-request-id": "mine" })).headers.get("x-request-id")).toBe(
        "mine",
      );
      expect((await agent.call(request)).headers.get("x-request-id")).toMatch(/^[\da-f-]{36}$/);
    }
  });

  test("refuses a client that asks too often, or lets too many reads wait", async () => {
    const often = await untilRefused(await startAgent({ "http.rate_limit": 1 }), `GET ${api.key}`);
    expect([api.says(often), Number(often.headers.get("retry-after"))]).toEqual([true, 1]);
    const agent = await startAgent({ "limits.max_watchers_per_address": 1 });
    await agent.call(`PUT ${api.key}`, "1");
    const index = (await agent.call("GET /kv/a")).headers.get("x-konsul-index");
    const waiting = `GET ${api.key}?index=${index}&wait=1m`;
    const reads = [agent.call(waiting), agent.call(waiting)];
    const refused = await Promise.race(reads);
    expect([refused.status, api.says(refused)]).toEqual([429, true]);
    await agent.call(`PUT ${api.key}`, "2");
    expect(new Set((await Promise.all(reads)).map(({ status }) => status))).toEqual(new Set([200, 429]));
  });

  test("answers no foreign host name, and no host name that is none", async () => {
    const { url } = await startAgent();
    for (const [host, status] of [
      ["evil.example", 403],
      ["a b", 400],
    ] as const) {
      const answer = await rawRequest(url, [`GET ${api.key} HTTP/1.1`, `Host: ${host}`]);
      expect([host, answer.status, answer.headers.has("x-request-id")]).toEqual([host, status, true]);
    }
  });

  test("takes no compressed body and no part of one", async () => {
    const agent = await startAgent();
    for (const header of [{ "content-encoding": "gzip" }, { "content-range": "bytes 2-4/5" }]) {
      const refused = await agent.call(`PUT ${api.key}`, "llo", header);
      expect([refused.status, refused.headers.get("accept-encoding"), api.says(refused)]).toEqual([
        415,
        "identity",
        true,
      ]);
    }
    expect((await agent.call(`GET ${api.key}`)).status).toBe(404);
  });

  test("says so on a node that was removed", async () => {
    const { leader, followers } = await startCluster({ data_dir: temporaryFolder() });
    const [gone] = followers;
    const id = (await gone.call("GET /cluster/attention")).body.server;
    expect((await leader.call(`DELETE /cluster/leave/${id}`)).status).toBe(200);
    await until("the node is not ready", async () => (await gone.call("GET /health/ready")).status, {
      is: (latest) => latest !== 200,
    });
    for (const method of ["GET", "PUT", "DELETE"]) {
      const refused = await gone.call(`${method} ${api.key}`);
      expect([method, refused.status, api.says(refused)]).toEqual([method, api.unable, true]);
      expect(refused.text).toContain("removed from the cluster");
    }
  });

  test("says so on a node that does not serve yet", async () => {
    const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "settings", text: "{}" } });
    const app = composeStarting(() => WAITING_FOR_CLUSTER, config.value);
    const server = startHttpServer(app, { host: "127.0.0.1", port: 0 });
    for (const method of ["GET", "PUT", "DELETE"]) {
      const url = `http://127.0.0.1:${server.port}`;
      const refused = await call(url, `${method} ${api.key}`, undefined, { "x-request-id": "mine" });
      expect([method, refused.status, api.says(refused)]).toEqual([method, api.unable, true]);
      expect([refused.headers.get("x-request-id"), refused.headers.get("retry-after")]).toEqual(["mine", "1"]);
    }
    await server.stop(true);
  });

  test("takes HEAD where it takes GET, and OPTIONS names the methods", async () => {
    const agent = await startAgent();
    expect((await agent.call(`HEAD ${api.key}`)).status).toBe(404);
    await agent.call(`PUT ${api.key}`, "1");
    const head = await agent.call(`HEAD ${api.key}`);
    expect([head.status, head.text, head.headers.get("content-type")]).toEqual([200, "", "application/json"]);
    const options = await agent.call(`OPTIONS ${api.key}`);
    expect([options.status, options.headers.get("allow")]).toEqual([api.optionsOfKey, expect.stringContaining("PUT")]);
  });
});
