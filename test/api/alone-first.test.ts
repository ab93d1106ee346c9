import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { startAgent, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

const NODES = [0, 1, 2];

test.each([
  ["are told to expect each other", 1, (peers) => () => ({ "raft.bootstrap_expect": 3, "raft.join_addresses": peers })],
  [
    "are told to join the one with data",
    2,
    (peers) => (at) => (at === 2 ? { "raft.enabled": true } : { "raft.join_addresses": [peers[2]] }),
  ],
])("agents that ran alone and then %s are one cluster, with what one of them held", async (_, holder, terms) => {
  const folder = temporaryFolder();
  const folderOf = (at) => ({ data_dir: join(folder, String(at)) });
  const alone = await Promise.all(NODES.map(async (at) => startAgent(folderOf(at))));
  expect((await alone[holder].call("PUT /kv/only-here", "x")).status).toBe(200);
  await Promise.all(alone.map(async (agent) => agent.stop()));

  const peers = freePorts(3).map((port) => `127.0.0.1:${port}`);
  const settingsOf = terms(peers);
  const shared = { "raft.join_tokens": ["secret"] };
  const together = await Promise.all(
    NODES.map(async (at) => startAgent({ ...folderOf(at), ...shared, "raft.bind_addr": peers[at], ...settingsOf(at) })),
  );
  for (const agent of together) {
    await until("three servers vote", async () => (await agent.call("GET /cluster/status")).body.voters, { equals: 3 });
    // Without a leader for the moment, clients repeat the request.
    const read = await until("a leader responds", () => agent.call("GET /kv/only-here?raw&consistent"), {
      is: ({ status }) => status !== 503,
    });
    expect(read.text).toBe("x");
  }
});
