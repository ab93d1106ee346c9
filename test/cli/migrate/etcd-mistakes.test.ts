// An operator gives `konsul migrate --from-etcd` the wrong source.
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { konsul } from "../command.ts";
import { startPair, withPort } from "./etcd.ts";

afterAll(stopAgents);

test.each([
  ["Konsul itself", (agent) => agent.etcd, 1, "is this Konsul cluster itself"],
  ["a closed port", () => `127.0.0.1:${freePorts(1)[0]}`, 1, "connection refused. Nothing was copied"],
  ["the wrong scheme", (agent) => agent.etcd.replace("http", "https"), 1, "Check the scheme"],
  ["a list", (agent) => `${agent.etcd},${agent.etcd}`, 2, "takes one address"],
])("%s as the source fails, with its cause", async (_, addressOf, code, why) => {
  const agent = await startAgent(withPort());
  const result = await konsul(["migrate", "--from-etcd", addressOf(agent)], { url: agent.url });
  expect(result).toMatchObject({ code, problems: expect.stringContaining(why) });
});

test("of two etcds with one cluster ID, each deletes only its own keys", async () => {
  await using first = await startPair();
  await using second = await startPair();
  const { cluster_id: id } = (await first.etcd.put("a", "1")).header;
  await second.etcd.put("b", "1");
  // The ID follows from the peer address, which two etcds on one machine cannot share.
  await using twin = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const body = request.method === "POST" ? await request.text() : undefined;
      const response = await fetch(second.etcd.url + new URL(request.url).pathname, { method: request.method, body });
      const text = (await response.text()).replace(/"cluster_id":"\d+"/, `"cluster_id":"${id}"`);
      return new Response(text, { status: response.status });
    },
  });
  const keysAfter = async (url: string) => {
    expect((await konsul(["migrate", "--from-etcd", url], { url: first.agent.url })).code).toBe(0);
    // The revisions of two sources have no order.
    return (await first.next.keys()).map(({ key }) => key).toSorted((a, b) => a.localeCompare(b));
  };
  await keysAfter(first.etcd.url);
  expect(await keysAfter(twin.url.origin)).toEqual(["a", "b"]);
  expect(await keysAfter(first.etcd.url)).toEqual(["a", "b"]);
  await second.etcd.delete("b");
  expect(await keysAfter(twin.url.origin)).toEqual(["a"]);
});
