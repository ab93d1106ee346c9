// Promises that hold for every API. A new API gets an entry in `APIS`, a new promise a test: then neither is forgotten.
import { existsSync, readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { composeStarting } from "../../src/agent/compose-http.ts";
import { startHttpServer, WAITING_FOR_CLUSTER } from "../../src/api/http/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { startOtlpReceiver } from "../e2e/otlp-receiver.ts";
import { rawRequest } from "../e2e/raw-request.ts";
import { until } from "../until.ts";
import { call, metric, startCluster, stopAgents, temporaryFolder } from "./agent.ts";
import { beginRequest } from "./begin-request.ts";
import { APIS } from "./every-api/apis.ts";
import { PLACES } from "./every-api/places.ts";

afterEach(stopAgents);

const ORIGIN = "https://app.example";
const TRACE = "0af7651916cd43dd8448eb211c80319c";
const EACH = Object.entries(APIS);
const CONFIG = loadConfig({
  flags: new Map(),
  environment: {},
  file: { name: "settings", text: '{"etcd.port": 2379}' },
}).value;

const send = async (agent, [line, body], headers = {}) => agent.call(line, body, headers);
const bearer = (secret: string) => ({ authorization: `Bearer ${secret}` });
const pathOf = ([line]) => line.split(" ")[1];

describe.each(EACH.flatMap(([name, api]) => Object.entries(PLACES).map(([at, start]) => [name, at, api, start])))(
  "%s %s",
  (_name, _place, api, start) => {
    test("logs each denial and each operator action, with the actor and without a secret", async () => {
      const { agent, server } = await start({ "acl.enabled": true, log_level: "info" });
      const { secret, accessor_id: actor } = (await server.call("POST /acl/bootstrap")).body;
      expect((await send(agent, api.get, { "x-request-id": "denied-1" })).status).toBeOneOf([401, 403]);
      expect(server.log()).toMatch(new RegExp(`WARN.*Access was denied.*path=${pathOf(api.get)}.*=denied-1`));
      const allowed = [api.put, api.get, ...(api.operator === undefined ? [] : [api.operator])];
      for (const request of allowed) expect((await send(agent, request, bearer(secret))).status).toBe(200);
      const actions = server.log().match(/Operator action.*path=\S+ actor=\S+/g) ?? [];
      expect(actions).toEqual(allowed.slice(2).map((one) => expect.stringContaining(`${pathOf(one)} actor=${actor}`)));
      expect(agent.log() + server.log()).not.toContain(secret);
    });

    test("audits writes with their keys, and denials, but no reads and no heartbeats", async () => {
      const file = join(temporaryFolder(), "audit.log");
      const { agent, server } = await start({ "acl.enabled": true, "audit.file": file });
      const root = bearer((await server.call("POST /acl/bootstrap")).body.secret);
      const session = (await agent.call("POST /sessions", { ttl: "1h" }, root)).body.id;
      for (const request of [api.put, api.get, api.get, api.heartbeat(session)])
        expect((await send(agent, request, root)).status).toBe(200);
      const { status } = await send(agent, api.get, { "x-request-id": "last" });
      const text = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
      await until("the denial is audited", text, { is: (all) => all.includes('"last"') });
      // The bootstrap is in the log of the server, which may be another agent.
      const lines = text()
        .trim()
        .split("\n")
        .slice(agent === server ? 2 : 1);
      expect(lines.map((line) => JSON.parse(line))).toMatchObject([
        { path: pathOf(api.put), status: 200, keys: ["a"] },
        { path: pathOf(api.get), status },
      ]);
    });

    test("denies a token that is deleted while its request body is still being sent", async () => {
      const { agent, server } = await start({ "acl.enabled": true });
      const root = bearer((await server.call("POST /acl/bootstrap")).body.secret);
      const other = (await agent.call("POST /acl/tokens", { policies: ["global-management"] }, root)).body;
      const begin = (line: string, body: string | Uint8Array, length = `Content-Length: ${body.length}`) =>
        beginRequest(agent, [line, other.secret, length], body);
      const [line, value] = api.put;
      const unfinished = [
        begin(line, value),
        begin(line, `${value.length.toString(16)}\r\n${value}\r\n0\r\n\r\n`, "Transfer-Encoding: chunked"),
      ];
      if (api.operator !== undefined) {
        const backup = await (await fetch(`${agent.url}${api.backups}`, { headers: root })).bytes();
        unfinished.push(begin(api.operator[0], JSON.stringify(api.operator[1]).padEnd(30)));
        unfinished.push(begin(`PUT ${api.backups}`, backup));
      }
      await until("the requests are in flight", async () => metric(agent, "konsul_http_requests_in_flight", root), {
        equals: unfinished.length + 1,
      });
      expect((await agent.call(`DELETE /acl/tokens/${other.accessor_id}`, undefined, root)).status).toBe(200);
      const statuses = await Promise.all(unfinished.map(async (finish) => finish()));
      expect(statuses).toEqual(unfinished.map(() => api.statuses.unknownToken));
      expect((await agent.call("GET /kv/a", undefined, root)).status).toBe(404);
      expect((await agent.call("GET /acl/tokens", undefined, root)).body.tokens).toHaveLength(1);
    });

    test("allows the configured origins, and rejects a POST from any other", async () => {
      const { agent } = await start({ "http.cors_origins": [ORIGIN] });
      const from = async (request, origin = ORIGIN, more = {}) => send(agent, request, { origin, ...more });
      const preflight = await from([`OPTIONS ${pathOf(api.put)}`], ORIGIN, { "access-control-request-method": "PUT" });
      expect([preflight.status, preflight.headers.get("access-control-allow-origin")]).toEqual([204, ORIGIN]);
      expect(preflight.headers.get("access-control-allow-headers")).toContain("Token");
      for (const request of [api.get, api.put, api.get, api.invalid]) {
        const { headers } = await from(request);
        expect([request, headers.get("access-control-allow-origin")]).toEqual([request, ORIGIN]);
        expect(headers.get("vary")).toContain("Origin");
      }
      expect((await from(api.get, "https://evil.example")).headers.has("access-control-allow-origin")).toBe(false);
      const stranger = await from(api.post, "https://evil.example");
      expect([stranger.status, api.isOwnError(stranger)]).toEqual([403, true]);
      expect((await from(api.post)).status).not.toBe(403);
    });

    test("counts requests by route, and operations on keys by kind", async () => {
      const { agent, server } = await start();
      const session = (await agent.call("POST /sessions", { ttl: "1h" })).body.id;
      for (const [operation, [line, body]] of Object.entries(api.operations)) {
        const counted = async () => metric(server, `konsul_kv_operations_total{operation="${operation}"}`);
        const before = await counted();
        const { status } = await agent.call(line.replace("SESSION", session), body);
        expect([operation, status, await counted()]).toEqual([operation, 200, before + 1]);
      }
      const labels = `method="${api.put[0].split(" ")[0]}",route="${api.routeOfPut}",status="200"`;
      expect(await metric(agent, `konsul_http_requests_total{${labels}}`)).toBeGreaterThan(0);
      expect(await metric(agent, "konsul_http_requests_in_flight")).toBe(1);
    });

    test("continues the trace of its client", async () => {
      const receiver = startOtlpReceiver();
      const { agent } = await start({ "tracing.enabled": true, "tracing.endpoint": receiver.endpoint });
      expect((await send(agent, api.put, { traceparent: `00-${TRACE}-b7ad6b7169203331-01` })).status).toBe(200);
      const named = (name: string) => receiver.spans.find((span) => span.name === name && span.traceId === TRACE);
      const request = () => named(`${api.put[0].split(" ")[0]} ${api.routeOfPut}`);
      await until("the spans are exported", () => request() !== undefined && named("raft.apply") !== undefined);
      expect(named("raft.propose")?.parentSpanId).toBe(request().spanId);
      expect(request().fields).toMatchObject({ "http.response.status_code": 200 });
      await receiver.stop();
    });

    test("returns a request id, rejects foreign and invalid hosts, and encoded bodies", async () => {
      const { agent } = await start();
      for (const header of [{ "content-encoding": "gzip" }, { "content-range": "bytes 2-4/5" }]) {
        const rejected = await send(agent, api.put, header);
        expect([rejected.status, rejected.headers.get("accept-encoding")]).toEqual([api.statuses.encoded, "identity"]);
        expect(api.isOwnError(rejected)).toBe(true);
      }
      expect((await agent.call("GET /kv/a")).status).toBe(404);
      for (const request of [api.get, api.put, api.get, api.invalid]) {
        expect((await send(agent, request, { "x-request-id": "mine" })).headers.get("x-request-id")).toBe("mine");
        expect((await send(agent, request)).headers.get("x-request-id")).toMatch(/^[\da-f-]{36}$/);
      }
      for (const [host, status] of Object.entries({ "evil.example": 403, "a b": 400 })) {
        const response = await rawRequest(agent.url, [`GET ${pathOf(api.get)} HTTP/1.1`, `Host: ${host}`]);
        expect([host, response.status, response.headers.has("x-request-id")]).toEqual([host, status, true]);
      }
    });

    test("applies the rate limit, but not to heartbeats", async () => {
      const { agent } = await start({ "http.rate_limit": 1 });
      const burst = async (request) => Promise.all(Array.from({ length: 20 }, async () => send(agent, request)));
      const rejected = await until("a read is rejected", async () =>
        (await burst(api.get)).find(({ status }) => status === 429),
      );
      expect([api.isOwnError(rejected), rejected.headers.get("retry-after")]).toEqual([true, "1"]);
      expect((await burst(api.heartbeat(crypto.randomUUID()))).map(({ status }) => status)).not.toContain(429);
    });

    test("limits the blocking requests of one address, and frees the slot of one that ends", async () => {
      const { agent, server } = await start({ "limits.max_watchers_per_address": 5 });
      await send(agent, api.put);
      const connections = await metric(server, "konsul_agent_connections");
      for (let round = 0; round < 2; round += 1) {
        const waiting = await Promise.all(Array.from({ length: 20 }, async () => api.wait(agent)));
        let rejected = 0;
        for (const one of waiting) void one.rejected.then((isRejected) => (rejected += Number(isRejected)));
        await until("all but five are rejected", () => rejected, { equals: 15 });
        await until("five wait", async () => metric(server, "konsul_watchers"), { equals: 5 });
        // A client agent sends them all over the connection that it has.
        expect(await metric(server, "konsul_agent_connections")).toBe(connections);
        for (const one of waiting) one.close();
        await until("none waits", async () => metric(server, "konsul_watchers"), { equals: 0 });
      }
    });

    test.if(api.optionsOfKey !== undefined)("handles HEAD like GET, and OPTIONS lists the methods", async () => {
      const { agent } = await start();
      const path = pathOf(api.get);
      expect((await agent.call(`HEAD ${path}`)).status).toBe(404);
      await send(agent, api.put);
      const head = await agent.call(`HEAD ${path}`);
      expect([head.status, head.text, head.headers.get("content-type")]).toEqual([200, "", "application/json"]);
      const { status, headers } = await agent.call(`OPTIONS ${path}`);
      expect([status, headers.get("allow")]).toEqual([api.optionsOfKey, expect.stringContaining("PUT")]);
    });
  },
);

/** A proxy to a peer port. It closes the connection that carries the next request with the id `cut`, unforwarded. */
function startCutter(target: number) {
  const cutter = { isArmed: false, port: freePorts(1)[0] };
  const server = createServer((near) => {
    const far = connect(target, "127.0.0.1");
    const close = () => [near, far].forEach((socket) => socket.destroy());
    for (const socket of [near, far]) socket.on("error", close).on("close", close);
    far.pipe(near);
    near.on("data", (bytes: Buffer) => {
      if (cutter.isArmed && bytes.includes("cut-this-request")) {
        cutter.isArmed = false;
        close();
      } else far.write(bytes);
    });
  }).listen(cutter.port, "127.0.0.1");
  return Object.assign(cutter, { [Symbol.dispose]: () => void server.close() });
}

test.each(EACH)("%s: a client agent that loses its server retries a read, but not a write", async (_, api) => {
  const [port] = freePorts(1);
  using cutter = startCutter(port);
  const addresses = { "raft.bind_addr": `127.0.0.1:${port}`, "raft.advertise_addr": `127.0.0.1:${cutter.port}` };
  const { agent } = await PLACES["through a client agent"](addresses);
  const sendAndCut = async (request) => {
    await until("the agent has a server", async () => (await agent.call("GET /health/ready")).status === 200);
    cutter.isArmed = true;
    const response = await send(agent, request, { "x-request-id": "cut-this-request" });
    expect(cutter.isArmed).toBe(false);
    return response;
  };
  expect((await sendAndCut(api.put)).text).toMatch(api.unknownOutcome);
  await until("the write is not sent again", async () => (await agent.call("GET /kv/a")).status, { equals: 404 });
  await send(agent, api.put);
  // On a busy machine the next connection may come too late for the retry.
  await until("a read survives", async () => (await sendAndCut(api.get)).status, { equals: 200 });
});

test("every API rejects requests on a server that was removed", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder(), "etcd.port": 1 });
  const [gone] = followers;
  const id = (await gone.call("GET /cluster/attention")).body.server;
  expect((await leader.call(`DELETE /cluster/leave/${id}`)).status).toBe(200);
  await until("the server is not ready", async () => (await gone.call("GET /health/ready")).status !== 200);
  for (const [, api] of EACH)
    for (const request of [api.get, api.put]) {
      const rejected = await send(gone, request);
      expect([request, rejected.status, api.isOwnError(rejected)]).toEqual([request, api.statuses.unavailable, true]);
      expect(rejected.text).toContain("removed from the cluster");
    }
});

test.each(EACH)("%s rejects requests on a node that does not serve yet", async (_, api) => {
  const app = composeStarting(() => WAITING_FOR_CLUSTER, CONFIG);
  const server = startHttpServer(app, { host: "127.0.0.1", port: 0 });
  for (const [line, body] of [api.get, api.put]) {
    const rejected = await call(`http://127.0.0.1:${server.port}`, line, body, { "x-request-id": "mine" });
    expect([line, rejected.status, api.isOwnError(rejected)]).toEqual([line, api.statuses.unavailable, true]);
    expect([rejected.headers.get("x-request-id"), rejected.headers.get("retry-after")]).toEqual(["mine", "1"]);
  }
  await server.stop(true);
});
