import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { unpackFolders } from "../../released/old-folders.ts";
import { RELEASES } from "../../released/releases.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

test("queries are neither written nor restored before the upgrade is finalized", async () => {
  const query = { Name: "web", Service: { Service: "web" } };
  const fresh = await startAgent();
  const old = await startAgent({ data_dir: join(unpackFolders(RELEASES[4]), "one-killed") });
  await fresh.call("POST /v1/query", query);
  const backup = await (await fetch(`${fresh.url}/snapshot`)).bytes();
  for (const { text } of [await old.call("POST /v1/query", query), await old.call("PUT /snapshot", backup)])
    expect(text).toContain("konsul cluster upgrade finalize");
  expect((await old.call("GET /v1/query")).text).toBe("[]");
  await old.call("POST /cluster/upgrade/finalize");
  expect((await old.call("POST /v1/query", query)).status).toBe(200);
});
