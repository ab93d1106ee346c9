// What Nomad and Vault rely on.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

test("DNSAddrs names the DNS listener, not the node", async () => {
  const [peer, dns] = freePorts(2);
  const raft = { "raft.bootstrap": true, "raft.bind_addr": `127.0.0.2:${peer}`, "raft.join_tokens": ["secret"] };
  const agent = await startAgent({ ...raft, "dns.port": dns });
  expect((await agent.call("GET /v1/agent/self")).body.DebugConfig.DNSAddrs).toEqual([`udp://127.0.0.1:${dns}`]);
});

test("a transaction stores keys of 4,096 bytes, and names that limit for longer ones", async () => {
  const agent = await startAgent();
  const set = async (bytes: number) => agent.call("PUT /v1/txn", [{ KV: { Verb: "set", Key: "k".repeat(bytes) } }]);
  expect((await set(4096)).status).toBe(200);
  expect(await set(4097)).toMatchObject({ status: 413, text: expect.stringContaining("max size: 4096 bytes") });
});
