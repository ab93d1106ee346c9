import { afterAll, expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { call, startAgent, stopAgents } from "./agent.ts";

afterAll(stopAgents);

test("a write without a TTL makes a key permanent in every API, also with the value that it has", async () => {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  const [Key, Value] = ["a", btoa("1")];
  const writes = {
    native: async () => agent.call("PUT /kv/a", "1"),
    "native txn": async () => agent.call("POST /kv/txn", { operations: [{ op: "set", key: "a", value: "1" }] }),
    consul: async () => agent.call("PUT /v1/kv/a", "1"),
    "consul cas": async (index) => agent.call(`PUT /v1/kv/a?cas=${index}`, "1"),
    "consul txn": async () => agent.call("PUT /v1/txn", [{ KV: { Verb: "set", Key, Value } }]),
    etcd: async () => call(agent.etcd, "POST /v3/kv/put", { key: btoa(Key), value: Value }),
  };
  for (const [name, write] of Object.entries(writes)) {
    const { status } = await write((await agent.call("PUT /kv/a?ttl=1h", "1")).body.modify_index);
    expect([name, status, "expires" in (await agent.call("GET /kv/a")).body]).toEqual([name, 200, false]);
  }
  const before = (await agent.call("GET /kv/a")).body;
  await writes.consul();
  expect((await agent.call("GET /kv/a")).body).toEqual(before);
});

test("in the log of 0.3.0 the same value keeps its lease, as the new meaning has a type byte of its own", () => {
  const fsm = createKonsulFsm();
  const put = { key: utf8("a"), value: utf8("1"), flags: 0n };
  const txn = { kind: "txn", operations: [{ verb: "set", ...put, index: 0, session: "" }] };
  applyNext(fsm, { kind: "lease-put", id: "l", ttlMs: 1000, ...put });
  applyNext(fsm, txn);
  expect(fsm.leases.count).toBe(1);
  applyNext(fsm, { ...txn, endsLeases: true });
  expect([fsm.leases.count, encodeCommand({ ...txn, endsLeases: true })[1]]).toEqual([0, 0x92]);
});
