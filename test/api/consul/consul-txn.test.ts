import { afterAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const agent = await startAgent();
const txn = async (...operations: readonly object[]) =>
  agent.call(
    "PUT /v1/txn",
    operations.map((KV) => ({ KV, Node: null, Service: null, Check: null })),
  );
const base64 = (text: string) => Buffer.from(text).toString("base64");
const set = (Key: string, text: string) => ({ Verb: "set", Key, Value: base64(text) });

test("a transaction writes all or nothing, and its results have no values", async () => {
  const done = await txn(set("t/a", "1"), { Verb: "delete", Key: "t/none" }, set("t/b", "2"), {
    Verb: "get",
    Key: "t/a",
  });
  expect(done.status).toBe(200);
  const index = done.body.Results[0].KV.ModifyIndex;
  const row = { LockIndex: 0, Flags: 0, CreateIndex: index, ModifyIndex: index };
  expect(done.body).toEqual({
    Results: [
      { KV: { ...row, Key: "t/a", Value: null } },
      { KV: { ...row, Key: "t/b", Value: null } },
      { KV: { ...row, Key: "t/a", Value: "MQ==" } },
    ],
    Errors: null,
  });
  expect(done.headers.get("x-consul-index")).toBeNull();
});

test("every operation is tried, and each failure is listed with its place and Consul's messages", async () => {
  await txn(set("e/a", "1"));
  const failed = await txn(
    { Verb: "cas", Key: "e/a", Value: base64("2"), Index: 1 },
    set("e/new", "1"),
    { Verb: "check-session", Key: "e/a", Session: "x" },
    { Verb: "check-session", Key: "e/none", Session: "x" },
    { Verb: "check-not-exists", Key: "e/new" },
    { Verb: "get", Key: "e/none" },
    { Verb: "delete-cas", Key: "e/a", Index: 1 },
    { Verb: "lock", Key: "e/a", Session: "" },
    { Verb: "lock", Key: "e/a", Session: "x" },
    { Verb: "unlock", Key: "e/a", Session: "x" },
  );
  expect(failed.status).toBe(409);
  expect(failed.body).toEqual({
    Results: null,
    Errors: [
      { OpIndex: 0, What: 'failed to set key "e/a", index is stale' },
      { OpIndex: 2, What: 'failed session check for key "e/a", current session "" != "x"' },
      { OpIndex: 3, What: 'failed to check session, key "e/none" doesn\'t exist' },
      { OpIndex: 4, What: 'key "e/new" exists' },
      { OpIndex: 5, What: 'key "e/none" doesn\'t exist' },
      { OpIndex: 6, What: 'failed to delete key "e/a", index is stale' },
      { OpIndex: 7, What: "missing session" },
      { OpIndex: 8, What: 'invalid session "x"' },
      { OpIndex: 9, What: 'failed to unlock key "e/a", lock isn\'t held, or is held by another session' },
    ],
  });
  expect((await agent.call("GET /v1/kv/e/new")).status).toBe(404);
});

test("an index check names both indexes", async () => {
  const index = (await txn(set("i/a", "1"))).body.Results[0].KV.ModifyIndex;
  const failed = await txn({ Verb: "check-index", Key: "i/a", Index: 3 });
  expect(failed.body.Errors).toEqual([
    { OpIndex: 0, What: `failed index check for key "i/a", current modify index ${index} != 3` },
  ]);
});

test("later operations see earlier ones, also under a prefix", async () => {
  const done = await txn(
    set("s/a", "1"),
    set("s/b", "2"),
    { Verb: "delete", Key: "s/a" },
    set("s/c", "3"),
    { Verb: "get-tree", Key: "s/" },
    { Verb: "delete-tree", Key: "s/" },
    { Verb: "get-or-empty", Key: "s/b" },
    set("s/d", "4"),
  );
  expect(done.body.Results.slice(3)).toMatchObject([
    { KV: { Key: "s/b", Value: base64("2") } },
    { KV: { Key: "s/c", Value: base64("3") } },
    { KV: { Key: "s/b", Value: null, CreateIndex: 0, ModifyIndex: 0, Flags: 0 } },
    { KV: { Key: "s/d" } },
  ]);
  expect((await agent.call("GET /v1/kv/s/?keys")).body).toEqual(["s/d"]);
});

test("a transaction of reads alone is a read, and writes nothing to the log", async () => {
  await txn(set("r/a", "1"));
  const before = (await agent.call("GET /cluster/status")).body.last_index;
  const seen = await agent.call("PUT /v1/txn?consistent", [{ KV: { Verb: "get", Key: "r/a" } }]);
  expect(seen.body.Results).toMatchObject([{ KV: { Key: "r/a", Value: "MQ==" } }]);
  expect(seen.headers.get("x-consul-knownleader")).toBe("true");
  expect(seen.headers.get("x-consul-index")).toBeNull();
  expect((await agent.call("GET /cluster/status")).body.last_index).toBe(before);
  expect((await txn(...Array.from({ length: 128 }, () => ({ Verb: "get-or-empty", Key: "r/x" })))).status).toBe(200);
});

test("an invalid or oversized transaction is rejected with the messages that clients match", async () => {
  const many = await txn(...Array.from({ length: 129 }, () => set("m", "1")));
  expect([many.status, many.text]).toEqual([413, "Transaction contains too many operations (129 > 128)"]);
  const bad = await agent.call("PUT /v1/txn", "{");
  expect([bad.status, bad.text.startsWith("Failed to parse body: ")]).toEqual([400, true]);
  const latin = await agent.call("PUT /v1/txn", Buffer.from(JSON.stringify([{ KV: set("für", "1") }]), "latin1"));
  expect([latin.status, latin.text]).toEqual([400, "Failed to parse body: the body is not UTF-8"]);
  const verb = await txn({ Verb: "put", Key: "m" });
  expect([verb.status, verb.body.Errors]).toEqual([409, [{ OpIndex: 0, What: 'unknown KV verb "put"' }]]);
  const large = await txn(set("m", "a".repeat(600_000)));
  expect([large.status, large.text.includes("too large")]).toEqual([413, true]);
});

describe("on nodes, services and checks", () => {
  const look = async (path: string) => (await agent.call(`GET /v1/${path}`)).body;
  const mixed = async (...operations: readonly object[]) => agent.call("PUT /v1/txn", operations);
  const node = (Verb: string, Node: object) => ({ Node: { Verb, Node } });
  const service = (Verb: string, Service: object, Node = "ext") => ({ Service: { Verb, Node, Service } });
  const check = (Verb: string, Check: object) => ({ Check: { Verb, Check: { Node: "ext", ...Check } } });

  test("a transaction writes them together with keys, and answers with the rows of the catalog", async () => {
    const definition = { TCP: "127.1.1.1", Interval: "5s", Timeout: "10s", DeregisterCriticalServiceAfter: "20s" };
    const done = await mixed(
      { KV: set("x/a", "1") },
      node("set", { Node: "ext", ID: "", Address: "127.2.2.2", TaggedAddresses: null, Meta: null }),
      service("set", {
        ID: "web1",
        Service: "web",
        Port: 80,
        Address: "127.10.0.5",
        Weights: { Passing: 0, Warning: 0 },
      }),
      check("set", { CheckID: "alive", Status: "critical", ServiceID: "web1", Definition: definition }),
      service("get", { ID: "web1" }),
    );
    const index = done.body.Results[0].KV.ModifyIndex;
    const stamps = { CreateIndex: index, ModifyIndex: index };
    const web = {
      ID: "web1",
      Service: "web",
      Tags: null,
      Meta: null,
      Port: 80,
      Address: "127.10.0.5",
      Weights: { Passing: 1, Warning: 1 },
      EnableTagOverride: false,
      Proxy: {},
      Connect: {},
      PeerName: "",
      ...stamps,
    };
    expect(done.body).toEqual({
      Results: [
        { KV: { LockIndex: 0, Key: "x/a", Flags: 0, Value: null, ...stamps } },
        {
          Node: {
            ID: "",
            Node: "ext",
            Address: "127.2.2.2",
            Datacenter: "dc1",
            TaggedAddresses: null,
            Meta: null,
            ...stamps,
          },
        },
        { Service: web },
        {
          Check: {
            Node: "ext",
            CheckID: "alive",
            Name: "",
            Status: "critical",
            Notes: "",
            Output: "",
            ServiceID: "web1",
            ServiceName: "web",
            ServiceTags: null,
            Type: "tcp",
            Interval: "",
            Timeout: "",
            ExposedPort: 0,
            Definition: definition,
            ...stamps,
          },
        },
        { Service: web },
      ],
      Errors: null,
    });
    expect(await look("health/service/web")).toMatchObject([{ Node: { Node: "ext" }, Checks: [{ CheckID: "alive" }] }]);
  });

  test("one failure undoes all, in the state, its hash and the indexes of reads", async () => {
    await mixed(node("set", { Node: "ext", Address: "127.2.2.2" }), service("set", { Service: "db", Tags: ["a"] }));
    const seen = async () => [
      await look("catalog/node/ext"),
      await look("catalog/services"),
      await look("catalog/nodes"),
    ];
    const indexes = async () =>
      Promise.all(
        ["catalog/nodes", "health/service/db", "health/service/new"].map(async (path) =>
          (await agent.call(`GET /v1/${path}`)).headers.get("x-consul-index"),
        ),
      );
    const before = [await seen(), await indexes()];
    const failed = await mixed(
      { KV: set("x/undone", "1") },
      node("set", { Node: "ext", Address: "127.3.3.3" }),
      node("set", { Node: "other", Address: "127.3.3.3" }),
      service("set", { Service: "new" }, "other"),
      service("delete", { ID: "db" }),
      service("get", { ID: "db" }),
    );
    expect([failed.status, failed.body]).toEqual([
      409,
      { Results: null, Errors: [{ OpIndex: 5, What: 'service "db" on node "ext" doesn\'t exist' }] },
    ]);
    expect([await seen(), await indexes()]).toEqual(before);
    expect((await agent.call("GET /v1/kv/x/undone")).status).toBe(404);
  });

  test("compares with the index of the row, and fails with Consul's messages", async () => {
    const done = await mixed(
      node("set", { Node: "ext", Address: "127.2.2.2" }),
      service("set", { ID: "c1", Service: "cas" }),
      check("set", { CheckID: "c", ServiceID: "c1", Status: "passing" }),
    );
    const indexOf = (at: number, kind: string) => done.body.Results[at][kind].ModifyIndex;
    const again = await mixed(
      check("cas", { CheckID: "c", ServiceID: "c1", Status: "warning", ModifyIndex: indexOf(2, "Check") }),
      service("cas", { ID: "c1", Service: "cas", Port: 1, ModifyIndex: indexOf(1, "Service") }),
      service("cas", { ID: "c2", Service: "cas", ModifyIndex: 0 }),
    );
    expect(again.body.Errors).toBeNull();
    const failed = await mixed(
      node("cas", { Node: "ext", Address: "2", ModifyIndex: 1 }),
      service("cas", { ID: "c1", Service: "cas", ModifyIndex: 1 }),
      check("cas", { CheckID: "c", Status: "passing", ModifyIndex: 1 }),
      node("delete-cas", { Node: "ext", ModifyIndex: 1 }),
      service("delete-cas", { ID: "c1", ModifyIndex: 1 }),
      check("delete-cas", { CheckID: "c", ModifyIndex: 1 }),
      node("get", { Node: "none" }),
      check("get", { CheckID: "none" }),
      service("set", { Service: "x" }, "none"),
      check("set", { CheckID: "x", ServiceID: "none" }),
      node("delete", { Node: "none" }),
    );
    expect(failed.body.Errors.map(({ What }) => What)).toEqual([
      'failed to set node "ext", index is stale',
      'failed to set service "c1" on node "ext", index is stale',
      'failed to set check "c" on node "ext", index is stale',
      'failed to delete node "ext", index is stale',
      'failed to delete service "c1" on node "ext", index is stale',
      'failed to delete check "c" on node "ext", index is stale',
      'node "none" doesn\'t exist',
      'check "none" on node "ext" doesn\'t exist',
      "Missing node registration",
      "Missing service registration",
    ]);
    const wrong = await mixed(node("put", { Node: "ext" }), node("set", { Address: "1" }), service("set", { ID: "x" }));
    expect(wrong.body.Errors).toEqual([
      { OpIndex: 0, What: 'unknown Node verb "put"' },
      { OpIndex: 1, What: "Must provide node" },
      { OpIndex: 2, What: "Missing service name" },
    ]);
  });

  test("deletes a node with all that stands on it, after it was found by its id", async () => {
    const ID = "40e4a748-2192-161a-0510-9bf59fe950b5";
    await mixed(node("set", { Node: "gone", ID, Address: "127.4.4.4" }), service("set", { Service: "gone" }, "gone"));
    expect((await mixed(node("get", { ID }))).body.Results).toMatchObject([{ Node: { Node: "gone", ID } }]);
    expect((await mixed(node("delete", { Node: "gone" }))).body).toEqual({ Results: [], Errors: null });
    expect([await look("catalog/node/gone"), await look("catalog/service/gone")]).toEqual([null, []]);
  });
});

test("a transaction that reads more than a server can copy at once is rejected", async () => {
  await agent.call("PUT /v1/kv/large/a", "x".repeat(512 * 1024));
  await agent.call("PUT /v1/kv/large/b", "x");
  const reads = async (count: number) =>
    txn(...Array.from({ length: count }, () => ({ Verb: "get-tree", Key: "large/" })));
  expect((await reads(2)).status).toBe(200);
  const refused = await reads(128);
  expect([refused.status, refused.text]).toEqual([413, expect.stringContaining("too large")]);
});
