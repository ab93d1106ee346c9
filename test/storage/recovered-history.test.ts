// After a recovery from one folder, the new cluster knows what was before.
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { recoverDirectory } from "../../src/agent/index.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";

afterEach(stopAgents);

test("old values come along into a recovered folder, also those that were in memory alone", async () => {
  const [from, to] = [temporaryFolder(), join(temporaryFolder(), "new")];
  const agent = await startAgent({ data_dir: from });
  for (const value of ["1", "2", "3"]) await agent.call("PUT /kv/a", value);
  const read = async (node) => (await node.call("GET /kv/a?versions")).body.versions;
  const before = await read(agent);
  await agent.stop();
  const done = await recoverDirectory(from, to, { acceptLoss: false });
  expect([done.error, done.value?.historyProblem]).toEqual([undefined, undefined]);
  const next = await startAgent({ data_dir: to });
  expect(await read(next)).toEqual(before);
  await next.call("PUT /kv/a", "4");
  const { changes, is_complete: isComplete } = (await next.call("GET /changes?since=0&prefix=a")).body;
  expect([changes.map(({ now }) => now), isComplete]).toEqual([["4", "3", "2", "1"], true]);
});
