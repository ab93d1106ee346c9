import { afterAll, expect, test } from "bun:test";
import { PATHS } from "../../src/api/native/testing/paths.ts";
import { expectListed } from "../listed.ts";
import { startAgent, startCluster, stopAgents } from "./agent.ts";

afterAll(stopAgents);

const service = { name: "web", address: "h", port: 1 };
const puts = (path) =>
  ["", "flags=1", "ttl=1h", "ttl=1h&cas=INDEX", "cas=INDEX", "revert=1", "release=SESSION"].map((query) => [
    `${path}${query}`,
    query.startsWith("revert") ? undefined : "2",
  ]);
const deletes = (path) => ["", "cas=INDEX", "recurse", "recurse&limit=1"].map((query) => [`${path}${query}`]);

/** Path and body of requests to each operation that takes an Idempotency-Key. All keys are named `txn`. */
const REQUESTS = {
  "PUT /kv/{key}": puts("/kv/%74xn?"),
  "PUT /kv/txn": puts("/kv/txn?"),
  "PUT /kv": puts("/kv?key=txn&"),
  "DELETE /kv/{key}": deletes("/kv/%74xn?"),
  "DELETE /kv/txn": deletes("/kv/txn?"),
  "DELETE /kv": deletes("/kv?key=txn&"),
  "DELETE /kv/": [["/kv/?recurse"]],
  "POST /kv/txn": [["/kv/txn", { operations: [{ op: "set", key: "txn", value: "2" }] }]],
  "PUT /register": [
    ["/register", { ...service, port: 2 }],
    ["/register", { ...service, ttl: "1h", deregister_after: "2h" }],
  ],
  "DELETE /deregister/{name}": [["/deregister/web"]],
  "POST /sessions": [["/sessions", { ttl: "1h" }]],
  "DELETE /sessions/{id}": [["/sessions/SESSION"]],
  "PUT /health/check/{id}": ["passing", "critical"].map((status) => ["/health/check/service:web", { status }]),
};

test("every operation that takes an Idempotency-Key is listed here", () => {
  const taking = Object.entries(PATHS).flatMap(([path, operations]) =>
    Object.entries(operations)
      .filter(([, { parameters = [] }]) => parameters.some(({ name }) => name === "Idempotency-Key"))
      .map(([method]) => `${method.toUpperCase()} ${path}`),
  );
  expectListed("REQUESTS in test/api/retries.test.ts", Object.keys(REQUESTS), taking);
});

test.each(Object.entries(REQUESTS))("a retry of %s gets the first response and changes nothing", async (name, all) => {
  const agent = await startAgent();
  const { call } = agent;
  const session = (await call("PUT /v1/session/create", { LockDelay: "0s" })).body.ID;
  const state = async () => [(await call("GET /kv/txn")).text, (await call("GET /services/web")).text];
  for (const [at, [path, body]] of all.entries()) {
    await call("PUT /register", { ...service, ttl: "1h" });
    const index = (await call(`PUT /kv/txn?acquire=${session}`, "1")).body.modify_index;
    if (path.includes("revert")) await call(`PUT /kv/txn?release=${session}`, "1");
    const request = `${name.split(" ")[0]} ${path.replace("INDEX", index).replace("SESSION", session)}`;
    const send = async () => (await call(request, body, { "Idempotency-Key": `job-${at}` })).body;
    const first = await send();
    expect([request, first.error]).toEqual([request, undefined]);
    expect([request, await send()]).toEqual([request, first]);
    // Also after others have written.
    await call(`PUT /kv/txn?acquire=${session}`, "later");
    await call("PUT /register", { ...service, port: 9, ttl: "1h" });
    const later = await state();
    expect([request, await send(), await state()]).toEqual([request, first, later]);
  }
});

test("a write with a TTL may be retried at any server, and another write with its key is rejected", async () => {
  const { nodes } = await startCluster({ follower_writes: "forward" });
  const put = async ({ call }, path) => (await call(`PUT /kv/${path}`, "1", { "Idempotency-Key": "job" })).body;
  const first = await put(nodes[0], "a?ttl=1h&cas=0");
  expect(first.message).toBe("Stored");
  for (const node of nodes) expect(await put(node, "a?ttl=1h&cas=0")).toEqual(first);
  for (const other of ["a?ttl=2h&cas=0", "b?ttl=1h&cas=0"]) expect((await put(nodes[1], other)).error).toBe("conflict");
});

test("a session's ID depends on the token as well as the key, and other settings under the same key are rejected", async () => {
  const { call } = await startAgent({ "acl.enabled": true });
  const first = (await call("POST /acl/bootstrap")).body;
  const second = (await call("POST /acl/tokens", { policies: first.policies }, { "X-Konsul-Token": first.secret }))
    .body;
  const create = async ({ secret }, ttl = "1h") =>
    (await call("POST /sessions", { ttl }, { "Idempotency-Key": "job", "X-Konsul-Token": secret })).body;
  const ids = [(await create(first)).id, (await create(second)).id, (await create(first)).id];
  expect([new Set(ids).size, ids[2]]).toEqual([2, ids[0]]);
  expect(ids[1]).toMatch(/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/);
  expect((await create(first, "2h")).error).toBe("conflict");
});
