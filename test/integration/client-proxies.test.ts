// The TypeScript client and the command line where they reach the agents only through something else.
import { afterEach, expect, test } from "bun:test";
import { Client } from "../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { Konsul } from "../../src/client/package.ts";
import { startCluster, stopAgents } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";

afterEach(stopAgents);

const cliAt = (address: string, timeout = "60s") =>
  new Client(new ParsedArgs([], new Map(Object.entries({ "http-addr": [address], timeout: [timeout] }))));

test("every kind of write works at a follower whose leader the client cannot reach", async () => {
  const { followers } = await startCluster();
  const { url } = followers[0];
  const onlyFollower = async (to: string, init: RequestInit) =>
    to.startsWith(`${url}/`) ? fetch(to, init) : Response.json({ error: "followed" }, { status: 400 });
  await using konsul = new Konsul({ addresses: [url], timeout: "60s", fetch: onlyFollower });
  const { kv, services } = konsul;
  const { modifyIndex: to } = await kv.put("a/1", "1", { ttl: "1h" });
  await kv.update("a/1", () => "2");
  await kv.transaction([{ op: "set", key: "a/2", value: "" }]);
  expect(await kv.revertPrefix("a/", { to })).toMatchObject({ changed: 1, deleted: 1 });
  expect(await konsul.withLock("lock", {}, async () => kv.deletePrefix("a/"))).toBe(1);
  await (await services.register({ name: "web", address: "127.0.0.1", port: 80 })).close();
  expect(await services.instances("web")).toEqual([]);
  const written = await cliAt(url).transport.request({ method: "PUT", path: "/kv/cli", body: new Uint8Array(1) });
  expect([written.status, written.url]).toEqual([200, `${url}/kv/cli`]);
});

test("a redirect that cannot be followed names its origin and the setting that avoids it", async () => {
  const headers = { "X-Konsul-Index": "1", Location: `http://127.0.0.1:${freePorts(1)[0]}/kv` };
  using old = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(null, { status: 307, headers }) });
  const { origin } = old.url;
  await using konsul = new Konsul({ addresses: [origin], timeout: "2s" });
  const writes = [konsul.kv.put("a", "1"), cliAt(origin, "1s").change("PUT", "/kv/a", "1")];
  for (const message of await Promise.all(writes.map(async (write) => write.catch(String)))) {
    expect(message).toMatch(new RegExp(`${origin} redirected .* follower_writes: forward`));
    expect(message).not.toContain("Start one");
  }
});
