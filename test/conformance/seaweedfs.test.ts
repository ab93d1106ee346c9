// SeaweedFS with Konsul as the etcd of its filer. It puts NUL between a directory and a name.
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { SEAWEED_SERVER, startSeaweedServer } from "../contracts/seaweed-server.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";

afterAll(stopAgents);

test.if(requires(...SEAWEED_SERVER))("SeaweedFS stores, lists and deletes files", async () => {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  const { request, stop } = await startSeaweedServer({ etcd: new URL(agent.etcd).host });
  const listed = async () =>
    (await (await request("/backups?list-type=2&prefix=docs/")).text()).match(/(?<=<Key>)[^<]+/g);
  for (const name of ["a", "b", "old/c"])
    expect((await request(`/backups/docs/${name}`, { method: "PUT", body: name })).status).toBe(200);
  expect(await listed()).toEqual(["docs/a", "docs/b", "docs/old/c"]);
  expect(await (await request("/backups/docs/old/c")).text()).toBe("old/c");
  expect((await agent.call("GET /kv/?keys")).body.keys).toContain("/buckets/backups/docs\uFFFD00a");
  await request("/backups/docs/a", { method: "DELETE" });
  expect(await listed()).toEqual(["docs/b", "docs/old/c"]);
  await stop();
});
