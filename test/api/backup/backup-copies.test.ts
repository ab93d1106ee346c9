import { afterEach, expect, test } from "bun:test";
import { MAGIC, nextRecord } from "../../../src/app/backup/backup-format.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

/** Releases before 0.4.0 reject a backup at the first record of another kind. */
const RELEASED_TAGS = [1, 2, 3];

test("earlier releases reject a backup before its data if it has migrated copies, and only then", async () => {
  const agent = await startAgent();
  const save = async () => {
    const bytes = await (await fetch(`${agent.url}/snapshot`)).bytes();
    const afterHeader = bytes.subarray(MAGIC.length + nextRecord(bytes.subarray(MAGIC.length)).size);
    return { bytes, isRejected: !RELEASED_TAGS.includes(nextRecord(afterHeader).tag) };
  };
  const Service = { Name: "web", Address: "10.0.0.1", Port: 80 };
  expect((await agent.call("PUT /v1/catalog/copy", { Node: "old", ServiceID: "web", Service })).body).toBe(true);
  const withCopy = await save();
  expect(withCopy.isRejected).toBe(true);
  await agent.call("PUT /v1/agent/service/register", Service);
  expect((await save()).isRejected).toBe(false);
  // A restore would keep the running service in place of its copy.
  await agent.call("PUT /v1/agent/service/deregister/web");
  expect((await fetch(`${agent.url}/snapshot`, { method: "PUT", body: withCopy.bytes })).status).toBe(200);
  expect((await save()).isRejected).toBe(true);
});
