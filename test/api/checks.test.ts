import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

async function checksOf(url) {
  const answer = await (await fetch(`${url}/health/checks`)).json();
  return answer.checks ?? [];
}

async function untilStatus(url, wanted) {
  const isWanted = ({ status, output }) => status === wanted && output !== "not checked yet";
  return (await until(`a check is ${wanted}`, () => checksOf(url), { is: (checks) => checks.some(isWanted) })).find(
    isWanted,
  )!;
}

async function register(url, body) {
  return fetch(`${url}/register`, { method: "PUT", body: JSON.stringify(body) });
}

const WEB = { name: "web", address: "127.0.0.1", port: 80 };

describe("checks that the cluster runs", () => {
  test("are refused until networks are named, and then where they lie outside", async () => {
    const off = await startAgent();
    const refused = await register(off.url, { ...WEB, checks: [{ name: "up", tcp: "127.0.0.1:1" }] });
    expect(refused.status).toBe(400);
    expect(await refused.text()).toContain("checks.allow is empty");
    const on = await startAgent({ "checks.allow": ["127.0.0.0/8"] });
    for (const [check, why] of [
      [{ name: "up", tcp: "nonsense" }, "HOST:PORT"],
      [{ name: "up" }, "must each have one of http, tcp and ttl"],
      [{ name: "up", tcp: "127.0.0.1:1", http: "http://127.0.0.1" }, "must each have one"],
      [{ name: "a/b", tcp: "127.0.0.1:1" }, "checks.name"],
      [{ name: "up", tcp: "127.0.0.1:1", interval: "1ms" }, "checks.interval"],
      [{ name: "up", tcp: "127.0.0.1:1", timeout: "1h" }, "checks.timeout"],
      [{ name: "up", tcp: "127.0.0.1:1", success_threshold: 0 }, "checks.success_threshold"],
      [{ name: "up", tcp: "127.0.0.1:1", what: 0 }, "is no field of this object"],
    ] as const) {
      const answer = await register(on.url, { ...WEB, checks: [check] });
      expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining(why)]);
    }
    expect(await startAgent({ "checks.allow": ["127.0.0.0/99"] }).catch(String)).toContain("is not a network");
  });

  test("connect to no address outside of the allowed networks", async () => {
    const connections = { allowed: 0, forbidden: 0 };
    const countAs = (kind: "allowed" | "forbidden") => ({
      open: () => void (connections[kind] += 1),
      data: () => undefined,
    });
    using forbidden = Bun.listen({ hostname: "127.2.0.1", port: 0, socket: countAs("forbidden") });
    using allowed = Bun.listen({ hostname: "127.1.0.1", port: 0, socket: countAs("allowed") });
    const { url } = await startAgent({ "checks.allow": ["127.1.0.0/16"] });
    const { port } = forbidden;
    for (const check of [{ http: `http://127.2.0.1:${port}/` }, { tcp: `127.2.0.1:${port}` }]) {
      const answer = await register(url, { ...WEB, checks: [{ name: "up", ...check }] });
      expect([answer.status, await answer.text()]).toEqual([
        400,
        expect.stringContaining("in no network of checks.allow"),
      ]);
    }
    // The listener in the allowed network shows that checks run meanwhile.
    const taken = await register(url, { ...WEB, checks: [{ name: "up", tcp: `127.1.0.1:${allowed.port}` }] });
    expect(taken.status).toBe(200);
    await untilStatus(url, "passing");
    expect(connections.allowed).toBeGreaterThan(0);
    expect(connections.forbidden).toBe(0);
  });
});
