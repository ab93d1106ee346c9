// The habits of proxies, load balancers, browsers and curl, and the answers that they need.
import { afterEach, describe, expect, test } from "bun:test";
import { rawRequest } from "../e2e/raw-request.ts";
import { startAgent, startCluster, stopAgents } from "./agent.ts";

afterEach(stopAgents);

const EVENT_SOURCE = { Accept: "text/event-stream" };

describe("a watch", () => {
  test("tells proxies not to hold its events back", async () => {
    const { url } = await startAgent();
    for (const method of ["GET", "HEAD"]) {
      const answer = await fetch(`${url}/watch`, { method });
      expect(answer.headers.get("x-accel-buffering")).toBe("no");
      await answer.body?.cancel();
    }
  });

  test("that is refused only for now ends, for a browser, so that it comes back", async () => {
    const { url } = await startAgent({ "limits.max_watchers": 1 });
    const first = await fetch(`${url}/watch`);
    await first.body?.getReader().read();
    let second = await fetch(`${url}/watch`, { headers: EVENT_SOURCE });
    while (second.status === 200 && !(await textOf(second)).startsWith("retry: ")) {
      second = await fetch(`${url}/watch`, { headers: EVENT_SOURCE });
    }
    expect([second.status, second.headers.get("content-type")]).toEqual([200, "text/event-stream; charset=utf-8"]);
    expect((await fetch(`${url}/watch`)).status).toBe(503);
    expect((await fetch(`${url}/watch?key=`, { headers: EVENT_SOURCE })).status).toBe(400);
  });
});

/** The text that is there at once. */
async function textOf(answer: Response) {
  const reader = answer.body?.getReader();
  const { value } = (await reader?.read()) ?? {};
  await reader?.cancel();
  return new TextDecoder().decode(value);
}

describe("a page", () => {
  test("of a foreign name that points here gets no answer from an API without tokens", async () => {
    const { url } = await startAgent({ "http.cors_origins": ["https://known.example"] });
    const statusFor = async (host: string) =>
      (await rawRequest(url, ["GET /kv/none HTTP/1.1", `Host: ${host}`])).status;
    for (const host of ["localhost:8888", "127.0.0.1", "[::1]:80", "konsul", "a.localhost", "known.example:99"]) {
      expect([host, await statusFor(host)]).toEqual([host, 404]);
    }
    for (const host of ["evil.example", "evil.example:8888", "127.0.0.1.evil.example", "EVIL.example."]) {
      expect([host, await statusFor(host)]).toEqual([host, 403]);
    }
    expect((await rawRequest(url, ["GET /v1/kv/none HTTP/1.1", "Host: evil.example"])).status).toBe(403);
    const guarded = await startAgent({ "acl.enabled": true, "acl.default_policy": "allow" });
    expect((await rawRequest(guarded.url, ["GET /kv/none HTTP/1.1", "Host: a.example"])).status).toBe(404);
  });

  test("may write on a follower, as it could not follow a redirect", async () => {
    const { followers } = await startCluster({
      follower_writes: "redirect",
      "http.cors_origins": ["https://a.example"],
    });
    const [follower] = followers;
    const write = async (headers = {}) =>
      fetch(`${follower.url}/kv/a`, { method: "PUT", body: "1", headers, redirect: "manual" });
    expect((await write()).status).toBe(307);
    const answer = await write({ Origin: "https://a.example" });
    expect([answer.status, answer.headers.get("access-control-allow-origin")]).toEqual([200, "https://a.example"]);
  });

  test("sees a value's index and flags, and may send its trace along", async () => {
    const { url } = await startAgent({ "http.cors_origins": ["https://a.example"] });
    const headers = { Origin: "https://a.example", "Access-Control-Request-Method": "PUT" };
    const asked = await fetch(`${url}/kv/a`, { method: "OPTIONS", headers });
    for (const name of ["traceparent", "X-Konsul-Token", "X-Consul-Token"])
      expect(asked.headers.get("access-control-allow-headers")).toContain(name);
    expect(asked.headers.get("access-control-expose-headers")).toContain("X-Consul-Index");
    expect(asked.headers.get("access-control-expose-headers")).toContain("X-Konsul-Modify-Index, X-Konsul-Flags");
  });
});

describe("a load balancer", () => {
  test("may ask for health by OPTIONS or HEAD, with a slash too many, or at /", async () => {
    const { url } = await startAgent();
    for (const request of [
      "OPTIONS /health/ready",
      "OPTIONS /health/live",
      "OPTIONS /",
      "HEAD /health/ready/",
      "GET /health/live/",
      "GET /services",
      "GET /metrics/",
    ]) {
      const [method, path] = request.split(" ");
      expect([request, (await fetch(`${url}${path}`, { method })).status]).toEqual([request, 200]);
    }
    expect((await fetch(`${url}/kv/a`, { method: "OPTIONS" })).status).toBe(405);
  });
});

describe("a client", () => {
  test("hears how to identify itself, and that HEAD is taken where GET is", async () => {
    const { url } = await startAgent({ "acl.enabled": true });
    expect((await fetch(`${url}/kv/a`)).headers.get("www-authenticate")).toBe("Bearer");
    const { headers } = await fetch(`${url}/sessions`, { method: "PUT" });
    expect(headers.get("allow")).toBe("GET, HEAD, POST");
  });

  test("that compresses a body, or sends a part of it, is told so, and nothing is stored", async () => {
    const { url } = await startAgent();
    const headers = { "Content-Encoding": "gzip", "Content-Type": "application/json" };
    for (const [method, path] of [
      ["PUT", "/kv/a"],
      ["PUT", "/register"],
      ["PUT", "/snapshot"],
    ]) {
      const answer = await fetch(`${url}${path}`, {
        method,
        headers,
        body: Bun.gzipSync(new TextEncoder().encode("{}")),
      });
      expect([path, answer.status, answer.headers.get("accept-encoding")]).toEqual([path, 415, "identity"]);
    }
    // As `curl --continue-at` does.
    for (const path of ["/kv/a", "/v1/kv/a"]) {
      const part = { method: "PUT", headers: { "Content-Range": "bytes 2-4/5" }, body: "llo" };
      expect((await fetch(`${url}${path}`, part)).status).toBe(415);
    }
    expect((await fetch(`${url}/kv/a`)).status).toBe(404);
  });

  test("that sends JSON as a form, as curl does, gets a hint", async () => {
    const agent = await startAgent();
    const form = { "Content-Type": "application/x-www-form-urlencoded" };
    expect((await agent.call("PUT /kv/a", '{"value": "x"}', form)).body.hint).toContain("application/json");
    expect((await agent.call("PUT /kv/a?cas=0", '{"value": "x"}', form)).status).toBe(409);
    expect((await agent.call("PUT /kv/a", "x=1", form)).body).not.toHaveProperty("hint");
    expect((await agent.call("PUT /kv/b?flags=1", '{"value": "x"}', form)).body.hint).toContain("application/json");
  });

  test("cannot register a service that no path can name", async () => {
    const agent = await startAgent();
    for (const name of [".", ".."]) {
      const { status, body } = await agent.call("PUT /register", { name, address: "127.10.0.1", port: 1 });
      expect([status, body.field]).toEqual([400, "name"]);
    }
  });

  test("may escape every character of a transaction of the largest size", async () => {
    const agent = await startAgent({ "limits.max_txn_bytes": 4096 });
    const value = "б".repeat(2000);
    const body = JSON.stringify({ operations: [{ op: "set", key: "a", value }] });
    const escaped = body.replaceAll("б", String.raw`\u0431`);
    expect(escaped.length).toBeGreaterThan(2 * 4096);
    expect((await agent.call("POST /kv/txn", escaped, { "Content-Type": "application/json" })).status).toBe(200);
    expect((await agent.call("GET /kv/a?raw")).text).toBe(value);
  });

  test("that waits behind an index of another cluster is answered at once, and told so", async () => {
    const agent = await startAgent();
    await agent.call("PUT /kv/a", "1");
    const { status, headers } = await agent.call("GET /kv/a?index=1000000&wait=5m");
    expect([status, Number(headers.get("x-konsul-index")) < 1_000_000]).toEqual([200, true]);
    expect(headers.get("x-konsul-cluster")).not.toBeNull();
  });

  test("that asks for / is sent on: a browser to a page, others by links", async () => {
    const { url } = await startAgent({ "acl.enabled": true });
    const browser = await fetch(url, { headers: { Accept: "text/html,*/*" }, redirect: "manual" });
    expect(browser.status).toBe(302);
    const page = await fetch(new URL(browser.headers.get("location") ?? "", url));
    expect([page.status, page.headers.get("content-type")]).toEqual([200, "text/html; charset=utf-8"]);
    expect(await (await fetch(url)).json()).toMatchObject({ health: "/health/ready" });
  });
});
