import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { ignoreStalls, startAgent, startCluster, stopAgents } from "./agent.ts";

afterEach(stopAgents);

async function call(node, method, path, body?) {
  return node.call(`${method} ${path}`, body);
}

async function statusOf(node, path) {
  return (await call(node, "GET", path)).body.instances?.[0]?.status;
}

const WEB = { name: "web", address: "127.10.0.1", port: 80, tags: ["b", "a"], meta: { zone: "x" } };

describe("the registry of one node", () => {
  test("keeps instances with all their fields, and finds them by tag, meta and status", async () => {
    const node = await startAgent();
    expect((await call(node, "PUT", "/register", WEB)).status).toBe(200);
    expect((await call(node, "PUT", "/register", { ...WEB, id: "2", tags: ["c"], ttl: "1h" })).status).toBe(200);
    const { body } = await call(node, "GET", "/services/web");
    expect(body.instances).toEqual([
      expect.objectContaining({ id: "2", ttl: "1h", tags: ["c"], status: "passing" }),
      expect.objectContaining({ id: "web", ttl: null, tags: ["a", "b"], meta: { zone: "x" }, weight: 1, port: 80 }),
    ]);
    expect((await call(node, "GET", "/services/")).body.services).toEqual([
      { name: "web", instances: 2, passing: 2, tags: ["a", "b", "c"] },
    ]);
    expect((await call(node, "GET", "/services/web?tag=c")).body.instances).toHaveLength(1);
    expect((await call(node, "GET", "/services/web?meta=zone:y")).body.instances).toHaveLength(0);
    for (const filter of ["tag=a&tag=b&meta=zone:x", "tag=a&tag=c", "meta=zone:x&meta=zone:y"])
      expect((await call(node, "GET", `/services/web?${filter}`)).body.instances).toHaveLength(
        filter.endsWith("x") ? 1 : 0,
      );
    const report = { status: "critical", output: "on fire" };
    expect((await call(node, "PUT", "/health/check/service:web:2", report)).status).toBe(200);
    expect((await call(node, "GET", "/services/web?passing")).body.instances).toHaveLength(1);
    expect((await call(node, "GET", "/health/checks")).body.checks).toContainEqual(
      expect.objectContaining({ id: "service:web:2", status: "critical", output: "on fire" }),
    );
    expect((await call(node, "PUT", "/heartbeat/web?id=2")).status).toBe(200);
    expect((await call(node, "GET", "/health/service/web?passing")).body.instances).toHaveLength(2);
    expect((await call(node, "DELETE", "/deregister/web?id=2")).status).toBe(200);
    expect((await call(node, "DELETE", "/deregister/web")).status).toBe(200);
    expect((await call(node, "GET", "/services/web")).status).toBe(404);
  });

  test("answers bad input with the field that is wrong, and loses nothing", async () => {
    const node = await startAgent();
    const wrong = [
      [{ ...WEB, port: 70_000 }, "port"],
      [{ ...WEB, name: "a/b" }, "name"],
      [{ ...WEB, ttl: "soon" }, "ttl"],
      [{ ...WEB, colour: "red" }, "colour"],
      [{ ...WEB, tags: "a" }, "tags"],
      [{ ...WEB, checks: [{ name: "c", http: "http://127.0.0.1" }] }, "checks.http"],
      [{ ...WEB, address: "" }, "address"],
    ];
    for (const [body, field] of wrong) {
      const answer = await call(node, "PUT", "/register", body);
      expect([answer.status, answer.body.field]).toEqual([400, field]);
    }
    expect((await call(node, "PUT", "/register", "{")).body.error).toBe("invalid_json");
    expect((await call(node, "PUT", "/heartbeat/nobody")).status).toBe(404);
    expect((await call(node, "DELETE", "/deregister/nobody")).status).toBe(404);
    const first = await call(node, "PUT", "/register", { ...WEB, cas: 0 });
    const again = await call(node, "PUT", "/register", { ...WEB, cas: 0 });
    expect([again.status, again.body.error, again.body.modify_index]).toEqual([
      409,
      "cas_conflict",
      first.body.modify_index,
    ]);
  });

  test("stays as its owner reports it, while one that is silent turns critical", async () => {
    const node = await startAgent();
    for (const id of ["1", "2"]) await call(node, "PUT", "/register", { ...WEB, id, ttl: "3s" });
    const indexes = new Set<number | undefined>();
    await until(
      "the other instance is critical",
      async () => {
        await call(node, "PUT", "/health/check/service:web:1", { status: "warning" });
        const { instances } = (await call(node, "GET", "/services/web")).body;
        indexes.add(instances?.[0]?.modify_index);
        return instances?.[1]?.status;
      },
      { equals: "critical" },
    );
    expect(indexes.size).toBe(1);
  });

  test("wakes a blocking read of a service, and no other", async () => {
    const node = await startAgent();
    const { body } = await call(node, "PUT", "/register", WEB);
    const index = body.modify_index ?? 0;
    let isAwake = false;
    const watchOther = async () => {
      await call(node, "GET", `/services/db?index=${index}&wait=5m`);
      isAwake = true;
    };
    const other = watchOther();
    const waiting = call(node, "GET", `/services/web?index=${index}&wait=60s`);
    await until("the watch is open", async () =>
      (await (await fetch(`${node.url}/metrics`)).text()).includes("konsul_watchers 2"),
    );
    await call(node, "PUT", "/health/check/service:web", { status: "warning" });
    expect((await waiting).body.instances?.[0]?.status).toBe("warning");
    expect(await (await fetch(`${node.url}/metrics`)).text()).toContain("konsul_watchers 1");
    expect(isAwake).toBe(false);
    await call(node, "PUT", "/register", { ...WEB, name: "db" });
    await other;
  });
});

test("three nodes: registered on one, seen on another, renewed on a third after the leader died, expired at last", async () => {
  ignoreStalls();
  const { leader, followers } = await startCluster();
  const [second, third] = followers;
  expect((await call(second, "PUT", "/register", { ...WEB, ttl: "2s", deregister_after: "4s" })).status).toBe(200);
  await until("the check passes", () => statusOf(third, "/services/web"), { equals: "passing" });
  await leader.stop();
  await until("a heartbeat succeeds", async () => {
    // The redirect may still lead to the dead node.
    const answer = await call(third, "PUT", "/heartbeat/web").catch(() => undefined);
    if (answer?.status === 200) return true;
    expect([undefined, 503, 504]).toContain(answer?.status);
    return false;
  });
  expect(await statusOf(third, "/services/web?consistent")).toBe("passing");
  await until("the check is critical", () => statusOf(second, "/services/web"), { equals: "critical" });
  await until("the service is deregistered", async () => (await call(third, "GET", "/services/web")).status, {
    equals: 404,
  });
});
