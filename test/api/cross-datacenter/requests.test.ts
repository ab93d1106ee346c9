// `?dc=` without ACLs, at a server and at a client agent.
import { afterEach, describe, expect, test } from "bun:test";
import { Konsul, OutcomeUnknownError } from "../../../src/client/package.ts";
import { until } from "../../until.ts";
import { call, startCluster } from "../agent.ts";
import { link, startDatacenter, untilLink } from "../linked.ts";
import { ROUTES } from "./routes.ts";
import { register, startTapped } from "./tapped.ts";

const { east, west, machine, tap } = await startTapped();
await register(east, "web", "in-east");
await register(west, "web", "in-west");
await east.call("PUT /kv/site", "east");
await west.call("PUT /kv/site", "west");
afterEach(tap.reset);

const AGENT = { "x-request-id": "r", "content-type": "application/json" };
const requestOf = ({ method, path }, query: string) => `${method} ${path.replace(/:\w+|\{\w+\}|\*/, "x")}?${query}`;

describe.each([
  ["a server", east],
  ["a client agent", machine],
])("at %s", (name, agent) => {
  const prefix = name.replaceAll(" ", "-");

  test("each route is forwarded once, or refused, or says what it is about", async () => {
    tap.instead = (_, outgoing) => outgoing.writeHead(200, AGENT).end('"west"');
    for (const route of ROUTES) {
      const [request, before] = [requestOf(route, "dc=west"), tap.seen.length];
      const url = route.path.startsWith("/v3/") ? agent.etcd : agent.url;
      const { status, body } = await call(url, request, route.method === "GET" ? undefined : "{}");
      const handling = route.endpoint.withOtherDatacenter;
      const expected = handling === "forwarded" ? [200, true, 1] : [handling === "served" ? 200 : 400, false, 0];
      expect([request, status, body === "west", tap.seen.length - before]).toEqual([request, ...expected]);
    }
  });

  test("a name without a link is an error, and does nothing", async () => {
    for (const route of ROUTES.filter(({ endpoint }) => endpoint.withOtherDatacenter !== undefined)) {
      const request = requestOf(route, "dc=north");
      const { status, text, body } = await call(agent.url, request, route.method === "GET" ? undefined : "{}");
      const expected = route.path.startsWith("/v1/") ? [500, "No path to datacenter"] : [400, "dc"];
      expect([request, status, body?.field ?? text]).toEqual([request, ...expected]);
    }
    expect((await agent.call("GET /health/live?dc=north")).status).toBe(200);
    expect(tap.seen).toEqual([]);
  });

  test("the own name and an empty one are local, and no spelling of another is", async () => {
    const sites = { "dc=east": "east", "dc=": "east", "dc=west": "west", "dc=West": "west", "%64c=w%65st": "west" };
    for (const [query, site] of Object.entries(sites)) {
      for (const path of ["/kv/site", "/v1/kv/site"])
        expect([query, (await call(agent.url, `GET ${path}?raw&${query}`)).text]).toEqual([query, site]);
      const { body } = await agent.call(`GET /v1/health/service/web?${query}`);
      expect(body.map(({ Node }) => Node.Node)).toEqual([`in-${site}`]);
    }
    expect((await agent.call("GET /v1/catalog/datacenters")).body).toEqual(["east", "west"]);
  });

  test("writes happen there alone, also if the body names the datacenter", async () => {
    expect((await agent.call(`PUT /kv/${prefix}?dc=west`, "1")).status).toBe(200);
    const node = { Datacenter: "west", Node: prefix, Address: "192.0.2.2" };
    expect((await agent.call("PUT /v1/catalog/register", node)).body).toBe(true);
    const found = async (one) => [
      (await one.call(`GET /kv/${prefix}`)).status,
      (await one.call(`GET /v1/catalog/node/${prefix}`)).body !== null,
    ];
    expect([await found(west), await found(east)]).toEqual([
      [200, true],
      [404, false],
    ]);
    expect((await agent.call("PUT /v1/catalog/register?dc=east", node)).text).toBe("No path to datacenter");
    expect((await agent.call("PUT /v1/catalog/register", { ...node, Datacenter: "north" })).status).toBe(500);
    await agent.call("PUT /v1/catalog/deregister", { Datacenter: "west", Node: prefix });
    expect(await found(west)).toEqual([200, false]);
  });

  test("a blocking query and a watch follow the other side's index", async () => {
    const path = `/v1/kv/${prefix}/blocking`;
    await west.call(`PUT ${path}`, "1");
    const index = (await agent.call(`GET ${path}?dc=west`)).headers.get("x-consul-index");
    expect(index).toBe((await west.call(`GET ${path}`)).headers.get("x-consul-index"));
    const waiting = agent.call(`GET ${path}?dc=west&raw&index=${index}`);
    const reader = (await fetch(`${agent.url}/watch?prefix=${prefix}/blocking&dc=west`)).body.getReader();
    await until("all have arrived", () => tap.seen.length, { equals: 3 });
    await west.call(`PUT ${path}`, "second");
    expect((await waiting).text).toBe("second");
    for (let text = ""; !text.includes("second");) text += new TextDecoder().decode((await reader.read()).value);
    await reader.cancel();
    await until(
      "the watch has ended there",
      () => tap.seen.find(({ url }) => url.startsWith("/watch")).socket.destroyed,
    );
  });

  test("a backup is streamed in both directions", async () => {
    const backup = await (await fetch(`${agent.url}/snapshot?dc=west`)).bytes();
    expect((await agent.call("PUT /snapshot?check&dc=west", backup)).status).toBe(200);
  });

  test("only listed headers pass, and a response cannot run as a page", async () => {
    const foreign = { "content-type": "text/html", "set-cookie": "a=b", "x-konsul-audit": "{}", "x-consul-index": "7" };
    tap.instead = (_, outgoing) => outgoing.writeHead(200, foreign).end("<script></script>");
    const secrets = { cookie: "s3cret", authorization: "Bearer s3cret", "x-consul-token": "s3cret" };
    const { headers } = await call(
      agent.url,
      "GET /v1/kv/a?token=s3cret&dc=west&%74oken=s3cret&x=%ff",
      undefined,
      secrets,
    );
    expect([tap.seen[0].url, JSON.stringify(tap.seen[0].headers).includes("s3cret")]).toEqual([
      "/v1/kv/a?dc=west&x=%ff",
      false,
    ]);
    expect(Object.keys(foreign).map((one) => headers.get(one))).toEqual(["application/octet-stream", null, null, "7"]);
    expect(headers.get("x-content-type-options")).toBe("nosniff");
  });

  test("a redirect, or a proxy's own error, is not passed on", async () => {
    for (const [status, headers, outcome] of [
      [307, AGENT, "datacenter_unavailable"],
      [302, AGENT, "outcome_unknown"],
      [404, {}, "outcome_unknown"],
      [503, {}, "outcome_unknown"],
    ] as const) {
      tap.instead = (_, outgoing) => outgoing.writeHead(status, { ...headers, location: `${tap.url}/on` }).end();
      expect((await agent.call("GET /kv/a?dc=west")).body.error).toBe("datacenter_unavailable");
      expect((await agent.call("PUT /kv/a?dc=west", "1")).body.error).toBe(outcome);
    }
    expect(tap.seen.filter(({ url }) => url === "/on")).toEqual([]);
  });

  test("a write without a response is unknown, and nobody repeats it", async () => {
    tap.instead = (incoming) => incoming.socket.destroy();
    expect((await agent.call("PUT /kv/a?dc=west", "1")).body.error).toBe("outcome_unknown");
    expect((await agent.call("PUT /v1/kv/a?dc=west", "1")).text).toStartWith("The outcome is unknown");
    await using client = new Konsul({ addresses: [agent.url], datacenter: "west" });
    expect(await client.kv.put("a", "1").catch((error) => error)).toBeInstanceOf(OutcomeUnknownError);
    expect(tap.seen).toHaveLength(3);
  });

  test("a response that breaks off is not taken for a whole one", async () => {
    for (const length of [{ "content-length": "100" }, {}]) {
      tap.instead = (incoming, outgoing) =>
        outgoing.writeHead(200, { ...AGENT, ...length }).write("[", () => incoming.socket.end());
      const outcome = await call(agent.url, "GET /v1/kv/a?dc=west").catch(() => ({ status: 500 }));
      expect(outcome.status).toBe(500);
    }
  });

  test("a forwarded request is served only where it is meant for, and is not forwarded again", async () => {
    const to = (datacenter: string) => ({ "x-konsul-forwarded-to": datacenter });
    for (const path of ["/kv/site", "/v1/kv/site", "/v1/catalog/nodes"]) {
      expect((await agent.call(`GET ${path}`, undefined, to("east"))).status).toBe(200);
      expect((await agent.call(`GET ${path}`, undefined, to("north"))).text).toContain("has reached east");
      expect((await agent.call(`GET ${path}?dc=west`, undefined, to("east"))).status).toBe(403);
    }
    const node = { Datacenter: "west", Node: "n", Address: "192.0.2.2" };
    expect((await agent.call("PUT /v1/catalog/register", node, to("east"))).status).toBe(403);
    expect(tap.seen).toEqual([]);
  });

  test("the TypeScript client reads, locks and watches there", async () => {
    await using client = new Konsul({ addresses: [agent.url], datacenter: "west" });
    expect((await client.kv.get("site")).value).toBe("west");
    const session = await client.withLock(
      `${prefix}/lock`,
      {},
      async () => (await west.call(`GET /kv/${prefix}/lock`)).body.session,
    );
    expect(session).toBeString();
    for await (const entry of client.kv.watch({ key: "site" })) {
      expect(entry.value).toBe("west");
      break;
    }
  });
});

test("a follower on the other side takes a write, also one without a length, and links are not transitive", async () => {
  const [follower] = (await startCluster({ datacenter: "south" })).followers;
  await link(follower, east, { addresses: [follower.url] });
  const body = new Blob(["1"]).stream().pipeThrough(new TransformStream());
  expect((await fetch(`${east.url}/kv/a?dc=south`, { method: "PUT", body })).status).toBe(200);
  expect((await follower.call("GET /kv/a?consistent")).body.value).toBe("1");
  expect((await follower.call("PUT /kv/from-south?dc=east", "1")).status).toBe(200);
  expect((await follower.call("GET /v1/kv/site?dc=west")).text).toBe("No path to datacenter");
});

test("another cluster of the same name serves nothing, before a poll has noticed it", async () => {
  const rebuilt = await startDatacenter("west");
  tap.instead = (incoming, outgoing) => tap.pass(incoming, outgoing, rebuilt.url);
  for (const request of ["PUT /kv/a", "PUT /v1/kv/a", "GET /v1/catalog/services"]) {
    const { text } = await east.call(`${request}?dc=west`, request.startsWith("PUT") ? "1" : undefined);
    expect(text).toContain("belongs to another cluster): nothing was done");
  }
  expect((await rebuilt.call("GET /kv/a")).status).toBe(404);
});

test("a datacenter that is down gives an error, and ends the requests that wait for it", async () => {
  tap.instead = () => undefined;
  const waiting = machine.call("GET /v1/health/service/web?dc=west&index=999999");
  await until("it has arrived", () => tap.seen.length);
  tap.isCut = true;
  await untilLink(east, "west", "down");
  expect([(await waiting).status, (await waiting).text]).toEqual([500, expect.stringContaining("west is unavailable")]);
  for (const agent of [east, machine]) {
    expect((await agent.call("GET /services/web?dc=west")).body.error).toBe("datacenter_unavailable");
    expect((await agent.call("PUT /v1/kv/a?dc=west", "1")).text).toEndWith("nothing was done");
  }
});

test("a client agent without a server still lists the datacenters, and gives no empty result for another", async () => {
  await machine.call("GET /v1/catalog/datacenters");
  await east.stop();
  expect((await machine.call("GET /v1/catalog/datacenters")).body).toContain("west");
  for (const path of ["status/leader", "status/peers", "health/service/web"])
    expect((await machine.call(`GET /v1/${path}?dc=west`)).status).toBe(500);
});
