import { afterAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startCluster, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const { leader, followers } = await startCluster();
const [follower, other] = followers;

test("a session comes back as it was asked for, from every server", async () => {
  const created = await follower.call("PUT /v1/session/create", {
    name: "lock",
    ttl: "900s",
    LockDelay: 5,
    Behavior: "delete",
  });
  expect(created.status).toBe(200);
  const { ID } = created.body;
  const [session] = (await other.call(`GET /v1/session/info/${ID}`)).body;
  expect(session).toEqual({
    ID,
    Name: "lock",
    Node: expect.any(String),
    LockDelay: 5_000_000_000,
    Behavior: "delete",
    TTL: "900s",
    NodeChecks: ["serfHealth"],
    ServiceChecks: null,
    CreateIndex: expect.any(Number),
    ModifyIndex: session.CreateIndex,
  });
  expect((await leader.call(`GET /v1/session/node/${session.Node}`)).body).toEqual([session]);
  expect((await follower.call(`PUT /v1/session/renew/${ID}`)).body).toEqual([session]);
  expect((await follower.call(`PUT /v1/session/destroy/${ID}`)).text).toBe("true");
  expect((await follower.call(`PUT /v1/session/destroy/${ID}`)).text).toBe("true");
  expect((await other.call(`GET /v1/session/info/${ID}`)).text).toBe("[]");
  const gone = await follower.call(`PUT /v1/session/renew/${ID}`);
  expect([gone.status, gone.text]).toEqual([404, `Session id '${ID}' not found`]);
});

test("a session without a body has the usual terms, and one without checks says so", async () => {
  const { ID } = (await leader.call("PUT /v1/session/create")).body;
  expect((await leader.call(`GET /v1/session/info/${ID}`)).body).toMatchObject([
    { Name: "", TTL: "", LockDelay: 15_000_000_000, Behavior: "release", NodeChecks: ["serfHealth"] },
  ]);
  for (const body of [{ Checks: [] }, { NodeChecks: null, Name: null }]) {
    const { ID: bare } = (await leader.call("PUT /v1/session/create", body)).body;
    expect((await leader.call(`GET /v1/session/info/${bare}`)).body).toMatchObject([{ NodeChecks: [] }]);
  }
});

test("a session ends two TTLs after its last renewal, as clients count on it", async () => {
  const { ID } = (await leader.call("PUT /v1/session/create", { TTL: "15s" })).body;
  expect((await leader.call(`GET /v1/session/info/${ID}`)).body).toMatchObject([{ TTL: "15s" }]);
  expect((await leader.call(`GET /sessions/${ID}`)).body).toMatchObject({ ttl: "30s" });
});

test("terms that cannot be are rejected with the messages that clients match", async () => {
  for (const [body, text] of [
    [{ TTL: "5s" }, "Invalid Session TTL '5000000000', must be between [10s=24h0m0s]"],
    [{ TTL: "soon" }, "Session TTL 'soon' invalid: "],
    [{ Behavior: "keep" }, "Invalid Behavior setting 'keep'"],
  ] as const) {
    const refused = await leader.call("PUT /v1/session/create", body);
    expect([refused.status, refused.text.startsWith(text)]).toEqual([500, true]);
  }
});

test("the end of a session frees its lock, wakes the key's blocking queryers, and delays the next holder", async () => {
  const { ID: first } = (await leader.call("PUT /v1/session/create", { LockDelay: "1s" })).body;
  const { ID: second } = (await leader.call("PUT /v1/session/create")).body;
  expect((await follower.call(`PUT /v1/kv/lock?acquire=${first}`, "a")).text).toBe("true");
  const held = await other.call("GET /v1/kv/lock");
  expect(held.body).toMatchObject([{ Session: first }]);
  const freed = other.call(`GET /v1/kv/lock?wait=60s&index=${held.headers.get("x-consul-index")}`);
  await follower.call(`PUT /v1/session/destroy/${first}`);
  expect((await freed).body[0]).not.toHaveProperty("Session");
  expect((await follower.call(`PUT /v1/kv/lock?acquire=${second}`, "b")).text).toBe("false");
  const delayed = await follower.call("PUT /v1/txn", [{ KV: { Verb: "lock", Key: "lock", Session: second } }]);
  expect(delayed.body.Errors).toEqual([{ OpIndex: 0, What: 'failed to lock key "lock" due to lock delay' }]);
  await until(
    "the lock is acquired",
    async () => (await follower.call(`PUT /v1/kv/lock?acquire=${second}`, "b")).text,
    { is: (seen) => seen !== "false" },
  );
  expect((await other.call("GET /v1/kv/lock")).body).toMatchObject([{ Session: second, LockIndex: 2 }]);
});

test("a check of type session passes while its node has the session that it names", async () => {
  const status = async () => (await other.call("GET /v1/health/node/outside")).body[0].Status;
  const Definition = { SessionName: "monitor" };
  const Checks = [{ CheckID: "held", Name: "Held", Status: "critical", Type: "session", Definition }];
  await follower.call("PUT /v1/catalog/register", { Node: "outside", Address: "192.0.2.1", Checks });
  const named = { Node: "outside", NodeChecks: ["held"] };
  expect((await follower.call("PUT /v1/session/create", named)).status).toBe(500);
  const { ID } = (await follower.call("PUT /v1/session/create", { ...named, Name: "monitor" })).body;
  await until("the check passes", status, { equals: "passing" });
  const { ID: second } = (await follower.call("PUT /v1/session/create", named)).body;
  await follower.call(`PUT /v1/session/destroy/${ID}`);
  await until("the check is critical", status, { equals: "critical" });
  expect((await other.call(`GET /v1/session/info/${second}`)).body).toEqual([]);
});

test("with ACLs, a session is renewed on every server, with the right for it alone", async () => {
  const { nodes, token } = await startCluster({ "acl.enabled": true });
  for (const node of nodes) {
    const headers = { "x-consul-token": token };
    const { ID } = (await node.call("PUT /v1/session/create", { TTL: "900s" }, headers)).body;
    for (const any of nodes) {
      expect((await any.call(`PUT /v1/session/renew/${ID}`, undefined, headers)).body).toMatchObject([{ ID }]);
      const refused = await any.call(`PUT /v1/session/renew/${ID}`);
      expect([refused.status, refused.text]).toEqual([
        403,
        expect.stringContaining("lacks permission 'session:write'"),
      ]);
    }
  }
});

test("a session depends on both lists of checks, and with Checks alone also on its node's health", async () => {
  const report = async (Node, CheckID, Status) =>
    leader.call("PUT /v1/catalog/register", { Node, Address: "192.0.2.2", Check: { CheckID, Name: CheckID, Status } });
  const infoOf = async (id) => (await leader.call(`GET /v1/session/info/${id}`)).body;
  for (const [at, [existing, body, checks]] of [
    [["serfHealth", "job"], { Checks: ["job"] }, ["serfHealth", "job"]],
    [["serfHealth", "job"], { Checks: ["job"], NodeChecks: ["serfHealth"] }, ["serfHealth", "job"]],
    [["serfHealth", "job"], { Checks: ["job"], NodeChecks: ["job"] }, ["job"]],
    [["serfHealth", "job"], { NodeChecks: ["job"] }, ["job"]],
    [["serfHealth", "job"], { Checks: [] }, []],
    [["serfHealth", "job"], { NodeChecks: [] }, []],
    [["job"], { Checks: ["job"] }, ["job"]],
  ].entries())
    for (const failing of existing) {
      const Node = `lists-${at}-${failing}`;
      for (const check of existing) await report(Node, check, "passing");
      const { ID } = (await follower.call("PUT /v1/session/create", Object.assign({ Node }, body))).body;
      expect(await infoOf(ID), Node).toMatchObject([{ NodeChecks: checks }]);
      await report(Node, failing, "critical");
      expect(await infoOf(ID), Node).toHaveLength(checks.includes(failing) ? 0 : 1);
      const again = await follower.call("PUT /v1/session/create", Object.assign({ Node }, body));
      expect(again.status, Node).toBe(checks.includes(failing) ? 500 : 200);
    }
});
