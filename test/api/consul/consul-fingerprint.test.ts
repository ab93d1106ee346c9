// What Nomad and Vault rely on.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

test("DNSAddrs names the DNS listener, not the node", async () => {
  const [peer, dns] = freePorts(2);
  const raft = { "raft.bootstrap": true, "raft.bind_addr": `127.0.0.2:${peer}`, "raft.join_tokens": ["secret"] };
  const agent = await startAgent({ ...raft, "dns.port": dns });
  expect((await agent.call("GET /v1/agent/self")).body.DebugConfig.DNSAddrs).toEqual([`udp://127.0.0.1:${dns}`]);
});

test("every write takes keys of 4,096 bytes, and names that limit for longer ones", async () => {
  const agent = await startAgent();
  const writes = [
    async (Key: string) => agent.call("PUT /v1/txn", [{ KV: { Verb: "set", Key } }]),
    async (key: string) => agent.call(`PUT /v1/kv/${key}`, "value"),
    async (key: string) => agent.call(`DELETE /v1/kv/${key}`),
    async (key: string) => agent.call(`DELETE /v1/kv/${key}?recurse`),
  ];
  for (const write of writes) {
    expect((await write("k".repeat(4096))).status).toBe(200);
    expect(await write("k".repeat(4097))).toMatchObject({
      status: 413,
      text: expect.stringContaining("max size: 4096 bytes"),
    });
  }
});

test("a lowered limits.max_key_bytes applies, but not to transactions", async () => {
  const agent = await startAgent({ "limits.max_key_bytes": "4B" });
  expect((await agent.call("PUT /v1/kv/abcde", "value")).text).toContain("max size: 4 bytes");
  expect((await agent.call("PUT /v1/txn", [{ KV: { Verb: "set", Key: "abcde" } }])).status).toBe(200);
});
