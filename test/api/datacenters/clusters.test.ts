import { afterEach, expect, test } from "bun:test";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { openAgent, startCluster, startMachine, stopAgents, temporaryFolder, untilBody } from "../agent.ts";
import { asAdmin, link, linkAt, startDatacenter, untilLink } from "../linked.ts";

afterEach(stopAgents);

const ACLS = { "acl.enabled": true };

/** Stands before an agent, as a load balancer or a firewall does. */
async function proxyTo(url: string) {
  const proxy = { address: "", sockets: new Set<any>(), isAccepting: true, [Symbol.dispose]: () => server.close() };
  const server = createServer((socket) => {
    if (!proxy.isAccepting) {
      socket.destroy();
      return;
    }
    const upstream = connect(Number(new URL(url).port), "127.0.0.1");
    proxy.sockets.add(socket.on("close", () => proxy.sockets.delete(socket)));
    for (const [from, to] of [
      [socket, upstream],
      [upstream, socket],
    ])
      from
        .on("error", () => undefined)
        .on("close", () => to.destroy())
        .pipe(to);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  proxy.address = `127.0.0.1:${server.address().port}`;
  return proxy;
}

test("all commands work at a follower and a client agent, and the link follows the servers", async () => {
  const { nodes, leader, followers, peers, token } = await startCluster({ datacenter: "west", ...ACLS });
  const machine = await startMachine(peers, { datacenter: "west" });
  const east = await startDatacenter("east", ACLS);
  for (const { url } of [followers[0], machine]) {
    await link({ url, token }, east);
    expect((await asAdmin({ url, token }, "DELETE /datacenters/east")).status).toBe(200);
    await link(east, { url, token });
  }
  expect((await linkAt(east, "west")).addresses).toEqual(nodes.map(({ url }) => url).toSorted());
  await followers[0].stop();
  for (let count = 0; count < 3; count += 1)
    expect((await asAdmin(east, "GET /v1/catalog/services?dc=west&stale")).status).toBe(200);
  const removal = `DELETE /cluster/leave/node-${nodes.indexOf(followers[0])}`;
  await until("the server is removed", async () => (await asAdmin({ ...leader, token }, removal)).status, {
    equals: 200,
  });
  await until("east forgets it", async () => (await linkAt(east, "west")).addresses, {
    equals: [leader.url, followers[1].url].toSorted(),
  });
  // Without a quorum.
  await leader.stop();
  expect((await asAdmin(east, "GET /v1/catalog/services?dc=west&stale")).status).toBe(200);
});

test("the status names the servers that a firewall stops, and stays healthy; a given address stays", async () => {
  const { leader, followers } = await startCluster({ datacenter: "west" });
  const east = await startDatacenter("east");
  using proxy = await proxyTo(east.url);
  await link(east, leader, { addresses: [proxy.address] });
  await until("each server has only its poll's connection", () => proxy.sockets.size === 3);
  proxy.isAccepting = false;
  [...proxy.sockets][0].destroy();
  const { failing_servers: servers, addresses } = await untilLink(followers[0], "east", "degraded");
  expect([servers.length, addresses]).toEqual([1, [`http://${proxy.address}`]]);
  const isItem = (kind) => (body) => body.items.some((item) => item.kind === kind);
  const { items } = await untilBody(followers[1], "GET /cluster/attention", isItem("datacenter_degraded"));
  expect(items.at(-1).title).toBe(`The link to east is down on ${servers[0]}`);
  for (const socket of proxy.sockets) socket.destroy();
  const down = await untilBody(leader, "GET /cluster/attention", isItem("datacenter_down"));
  expect(down.items.at(-1).text).toContain("Check its servers and the firewalls");
  const status = await untilBody(leader, "GET /cluster/status", ({ state }) => state === "healthy");
  expect(status).toMatchObject({ failure_tolerance: 1, datacenters: [{ name: "east", state: "down" }] });
  proxy.isAccepting = true;
  await untilLink(leader, "east", "up");
});

test("a link outlives a restart, and an invitation expires after a day", async () => {
  const settings = { datacenter: "east", port: freePorts(1)[0], data_dir: join(temporaryFolder(), "east") };
  const [east, west] = [await startDatacenter("east", settings), await startDatacenter("west")];
  await link(east, west);
  const { invitation } = (await asAdmin(east, "POST /datacenters/west/invitation")).body;
  await east.stop();
  const later = await openAgent(settings, { aheadMs: 25 * 3_600_000 });
  await untilBody(later, "GET /datacenters", (body) => body?.datacenters?.[0]?.invitation_expires_at);
  expect((await asAdmin(later, "GET /v1/catalog/services?dc=west")).status).toBe(200);
  expect((await asAdmin(west, "POST /datacenters", { invitation })).text).toContain("The invitation expired at");
});

test("federation and peering are rejected with a pointer to links", async () => {
  const east = await startDatacenter("east");
  for (const request of [
    `PUT /v1/agent/join/127.0.0.1:${freePorts(1)[0]}?wan=1`,
    "GET /v1/peerings",
    "POST /v1/peering/token",
  ])
    expect((await asAdmin(east, request)).text).toContain("konsul datacenter invite");
});
