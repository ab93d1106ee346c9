import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { encode } from "dns-packet";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { startAgent, stopAgents, temporaryFolder } from "./agent.ts";
import { resolverOf } from "../resolver.ts";

afterEach(stopAgents);

test("a node whose data cannot be trusted gives no answers over DNS either", async () => {
  const [port] = freePorts(1);
  const folder = temporaryFolder();
  const agent = await startAgent({ data_dir: folder, "dns.port": String(port) });
  await agent.call("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  expect(await resolver.resolve4("web.service.consul")).toEqual(["127.0.0.7"]);

  rmSync(join(folder, "raft", "raft.db"));
  await until("the node is untrusted", async () => (await agent.call("GET /kv/a")).body.error, {
    equals: "untrusted_node",
  });
  const failed = await resolver.resolve4("web.service.consul").catch((cause: unknown) => cause);
  expect(failed).toMatchObject({ code: expect.stringMatching(/SERVFAIL/) });
});

test("clients that leave before their answer comes take no answer from others", async () => {
  const [port = 0] = freePorts(1);
  const agent = await startAgent({ "dns.port": String(port) });
  await agent.call("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
  const asked = encode({ type: "query", id: 1, questions: [{ type: "A", name: "web.service.consul" }] });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  for (let count = 0; count < 100; count += 1) {
    const hasty = await Bun.udpSocket({ connect: { hostname: "127.0.0.1", port } });
    hasty.send(asked);
    hasty.close();
    expect(await resolver.resolve4("web.service.consul")).toEqual(["127.0.0.7"]);
  }
});
