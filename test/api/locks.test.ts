import { afterEach, describe, expect, test } from "bun:test";
import { HELD_KEYS_MAX } from "../../src/fsm/index.ts";
import { until } from "../until.ts";
import { ignoreStalls, startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

async function call(node, method, path, body?) {
  return node.call(`${method} ${path}`, body);
}

async function open(node, terms = {}) {
  const { status, body } = await call(node, "POST", "/sessions", { ttl: "1h", lock_delay: "0s", ...terms });
  expect(status).toBe(200);
  return body.id ?? "";
}

describe("locks of one node", () => {
  test("have one holder, and a token that rises with every holder", async () => {
    const node = await startAgent();
    const [a, b] = [await open(node), await open(node)];
    const first = await call(node, "PUT", `/kv/k?acquire=${a}`, "from a");
    expect(first.status).toBe(200);
    const refused = await call(node, "PUT", `/kv/k?acquire=${b}`, "from b");
    expect([refused.status, refused.body.error, refused.body.session]).toEqual([409, "lock_held", a]);
    const held = await call(node, "GET", "/kv/k");
    expect(held.body).toMatchObject({ value: "from a", session: a, lock_index: first.body.lock_index });
    expect((await call(node, "GET", `/sessions/${a}`)).body).toMatchObject({
      keys: ["k"],
      ttl: "1h",
      lock_delay: "0ms",
    });
    expect((await call(node, "PUT", `/kv/k?release=${b}`)).body.error).toBe("lock_held");
    expect((await call(node, "PUT", `/kv/k?release=${a}`, "free")).status).toBe(200);
    expect((await call(node, "PUT", `/kv/k?release=${a}`)).body).toMatchObject({ error: "lock_held", session: null });
    const second = await call(node, "PUT", `/kv/k?acquire=${b}`, "from b");
    expect(second.body.lock_index).toBeGreaterThan(first.body.lock_index ?? Infinity);
    expect((await call(node, "DELETE", `/sessions/${b}`)).body.locks).toBe(1);
    expect((await call(node, "GET", "/kv/k")).body.session).toBeUndefined();
    expect((await call(node, "GET", "/sessions")).body.sessions).toEqual([expect.objectContaining({ id: a })]);
  });

  test("are not given to anybody for the lock delay after a holder ended", async () => {
    const node = await startAgent();
    const [a, b] = [await open(node, { lock_delay: "1500ms" }), await open(node)];
    await call(node, "PUT", `/kv/k?acquire=${a}`, "a");
    await call(node, "DELETE", `/sessions/${a}`);
    const delayed = await call(node, "PUT", `/kv/k?acquire=${b}`, "b");
    expect(delayed.body).toMatchObject({ error: "lock_held", session: null });
    expect(delayed.body.retry_after_ms).toBeGreaterThan(0);
    await until("the lock is acquired", async () => (await call(node, "PUT", `/kv/k?acquire=${b}`, "b")).status, {
      equals: 200,
    });
  });

  test("answer bad input with the field that is wrong", async () => {
    const node = await startAgent();
    const wrong = [
      [{}, "ttl"],
      [{ ttl: "10ms" }, "ttl"],
      [{ ttl: "soon" }, "ttl"],
      [{ ttl: "10s", behavior: "explode" }, "behavior"],
      [{ ttl: "10s", lock_delay: "2m" }, "lock_delay"],
      [{ ttl: "10s", colour: "red" }, "colour"],
      [[], "body"],
    ];
    for (const [body, field] of wrong) {
      const answer = await call(node, "POST", "/sessions", body);
      expect([answer.status, answer.body.field]).toEqual([400, field]);
    }
    const id = await open(node);
    for (const [query, field] of [
      [`acquire=${id}&release=${id}`, "release"],
      [`acquire=${id}&cas=0`, "cas"],
      ["acquire=a%20b", "acquire"],
    ] as const) {
      expect((await call(node, "PUT", `/kv/k?${query}`, "x")).body.field).toBe(field);
    }
    for (const [method, path] of [
      ["PUT", "/kv/k?acquire=nobody"],
      ["GET", "/sessions/nobody"],
      ["PUT", "/sessions/nobody/renew"],
      ["DELETE", "/sessions/a%2Fb"],
    ] as const) {
      expect((await call(node, method, path, method === "PUT" ? "" : undefined)).status).toBe(404);
    }
    expect((await call(node, "GET", "/kv/k")).status).toBe(404);
  });

  test("a session ends without renewals, and lives on with them", async () => {
    ignoreStalls();
    const node = await startAgent();
    const [kept, left] = [await open(node, { ttl: "1s" }), await open(node, { ttl: "1s", behavior: "delete" })];
    await call(node, "PUT", `/kv/k?acquire=${left}`, "x");
    await until("the session has expired", async () => {
      if ((await call(node, "GET", `/sessions/${left}`)).status !== 200) return true;
      expect((await call(node, "PUT", `/sessions/${kept}/renew`)).status).toBe(200);
      return false;
    });
    expect((await call(node, "GET", "/kv/k")).status).toBe(404);
    expect((await call(node, "GET", `/sessions/${kept}`)).status).toBe(200);
  });

  test("a session with as many locks as may end at once gets no further one, by any API", async () => {
    const node = await startAgent();
    const session = await open(node);
    const lock = (at) => ({ KV: { Verb: "lock", Key: `k/${at}`, Value: "", Session: session } });
    for (let from = 0; from < HELD_KEYS_MAX; from += 100) {
      const locks = Array.from({ length: 100 }, (_, at) => lock(from + at));
      expect((await call(node, "PUT", "/v1/txn", locks)).status).toBe(200);
    }
    const reason = `Session ${session} has 10000 locks`;
    const native = await call(node, "PUT", "/kv/more?acquire=" + session);
    expect([native.status, native.body.message]).toEqual([409, expect.stringContaining(reason)]);
    const [plain, txn] = await Promise.all([
      fetch(`${node.url}/v1/kv/more?acquire=${session}`, { method: "PUT" }),
      fetch(`${node.url}/v1/txn`, { method: "PUT", body: JSON.stringify([lock("more")]) }),
    ]);
    expect([plain.status, await plain.text()]).toEqual([500, expect.stringContaining(reason)]);
    expect([txn.status, await txn.text()]).toEqual([409, expect.stringContaining(reason)]);
    expect((await call(node, "PUT", `/kv/k/1?acquire=${session}`)).status).toBe(200);
    expect((await call(node, "DELETE", `/sessions/${session}`)).body.locks).toBe(HELD_KEYS_MAX);
  });
});
