import { afterEach, expect, test } from "bun:test";
import { startCluster, stopAgents } from "../agent.ts";

afterEach(stopAgents);

test("updates of a TTL check succeed at every server during leadership transfers", async () => {
  const { nodes } = await startCluster();
  expect((await nodes[0].call("PUT /v1/agent/service/register", { Name: "db", Check: { TTL: "1h" } })).status).toBe(
    200,
  );
  const answers = new Set<string>();
  let hasMoved = false;
  const reporters = nodes.map(async (node) => {
    while (!hasMoved) answers.add((await node.call("PUT /v1/agent/check/pass/service:db")).text);
  });
  for (let moves = 0; moves < 5;) {
    for (const node of nodes) if ((await node.call("POST /cluster/transfer")).status === 200) moves += 1;
  }
  hasMoved = true;
  await Promise.all(reporters);
  expect([...answers]).toEqual([""]);
});
