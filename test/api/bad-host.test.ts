import { afterEach, expect, test } from "bun:test";
import { createStartingApp, startHttpServer, WAITING_FOR_CLUSTER } from "../../src/api/http/index.ts";
import { nativeApi } from "../../src/api/native/index.ts";
import { rawRequest, type RawAnswer } from "../e2e/raw-request.ts";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

/**
 * For the first hosts the runtime passes on only the request's target. The others result in a URL that cannot be
 * parsed.
 */
const BAD_HOSTS = ["a b", "", "a/b", "a?b", "u@a", "[", "a:99999", "a%20b", ":80"];

/** Paths of several lengths. The second one ends like a path that needs no token. */
const PATHS = ["/kv/abcdefghijk", "/secrets/health/live", "/kv/k", "/health/live", "/"];

function expectRefused({ status, headers, body }: RawAnswer, request) {
  expect(status, request).toBe(400);
  expect(headers.get("content-type"), request).toStartWith("application/json");
  expect(JSON.parse(body), request).toMatchObject({
    error: "bad_request",
    field: "Host",
    request_id: headers.get("x-request-id"),
  });
}

test("a request with an invalid host is refused, and no other path answers it", async () => {
  const { url, log } = await startAgent();
  for (const host of BAD_HOSTS) {
    for (const path of PATHS) {
      const answer = await rawRequest(url, [`GET ${path} HTTP/1.1`, `Host: ${host}`]);
      expectRefused(answer, `${host} ${path}`);
      expect(answer.headers.get("x-konsul-index")).toMatch(/^\d+$/);
      expect(answer.headers.get("x-konsul-known-leader")).toBe("true");
      expect(answer.headers.get("x-konsul-last-contact")).toMatch(/^\d+$/);
    }
  }
  expect((await rawRequest(url, ["GET /kv/abcdefghijk HTTP/1.0"])).status).toBe(404);
  expect((await rawRequest(url, ["GET /health/live HTTP/1.0"])).status).toBe(200);
  const body = ["PUT /kv/written HTTP/1.0", "Content-Length: 0"];
  expect((await rawRequest(url, body)).status).toBe(200);
  expect((await rawRequest(url, ["GET /kv/written HTTP/1.0"])).status).toBe(200);
  const put = ["PUT /kv/abcdefghijk HTTP/1.1", "Host: a b", "Content-Length: 0"];
  expectRefused(await rawRequest(url, put), "PUT");
  expect((await rawRequest(url, ["GET /kv/abcdefghijk HTTP/1.1", "Host: a"])).status).toBe(404);
  expect((await rawRequest(url, ["GET /health/live HTTP/1.1", "Host: a"])).status).toBe(200);
  const metrics = await (await fetch(`${url}/metrics`)).text();
  // The one request in progress is this scrape.
  expect(metrics).toMatch(/^konsul_http_requests_in_flight 1$/m);
  expect(metrics).toMatch(/^konsul_http_requests_total\{method="PUT",route="\/\*",status="400"\} 1$/m);
  expect(log()).not.toContain("unexpected");
});

test("a request with an invalid host passes CORS and the rate limit like any other, and is no probe", async () => {
  const { url } = await startAgent({ "http.rate_limit": 2, "http.cors_origins": ["https://a.example"] });
  const origin = "Origin: https://a.example";
  const answer = await rawRequest(url, ["GET /secrets/health/live HTTP/1.1", "Host: a b", origin]);
  expectRefused(answer, "GET");
  expect(answer.headers.get("access-control-allow-origin")).toBe("https://a.example");
  const asking = "Access-Control-Request-Method: PUT";
  expectRefused(await rawRequest(url, ["OPTIONS /kv/k HTTP/1.1", "Host: [", origin, asking]), "OPTIONS");
  const ask = async () => (await rawRequest(url, ["GET /health/live HTTP/1.1", "Host: a b"])).status;
  const statuses = new Set<number>();
  // Many requests at a time: one after the other may be too slow for the limit.
  await until("the limit is reached", async () => {
    for (const status of await Promise.all(Array.from({ length: 50 }, ask))) statuses.add(status);
    return statuses.has(429);
  });
  expect([...statuses].filter((status) => status !== 400)).toEqual([429]);
});

test("a node that waits for a cluster refuses an invalid host", async () => {
  const native = nativeApi({ isMetricsPublic: false, hasSwagger: false, hasUi: false });
  const waiting = createStartingApp(() => WAITING_FOR_CLUSTER, [native]);
  const server = startHttpServer(waiting, { host: "127.0.0.1", port: 0 });
  const url = `http://127.0.0.1:${server.port}`;
  for (const host of BAD_HOSTS) {
    for (const path of PATHS) {
      expectRefused(await rawRequest(url, [`GET ${path} HTTP/1.1`, `Host: ${host}`]), `${host} ${path}`);
    }
  }
  expect((await rawRequest(url, ["GET /health/live HTTP/1.1", "Host: a"])).status).toBe(200);
  await server.stop(true);
});

test("a page of another origin with an invalid host is refused as any other", async () => {
  const { url } = await startAgent();
  for (const host of BAD_HOSTS) {
    const lines = ["POST /kv/txn HTTP/1.1", `Host: ${host}`, "Origin: http://page.example", "Content-Length: 0"];
    expect([host, (await rawRequest(url, lines)).status]).toEqual([host, 403]);
  }
});
