// A single change needs no timer on any hop: the agents' clock stands still while it travels.
import { afterAll, afterEach, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { WatchRequest, WatchResponse } from "../../src/api/etcd/messages.ts";
import { BlockingQueries } from "../../src/replica/reads/blocking-queries.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder, untilCaughtUp, useClock } from "./agent.ts";
import { connect, key } from "./etcd-client.ts";
import { stoppableClock } from "./stoppable-clock.ts";

const clock = stoppableClock(createSystemClock());
let agents, servers, root, resolver;
let count = 0;

beforeAll(async () => {
  useClock(clock);
  const { nodes, leader, followers, token } = await startCluster({
    "acl.enabled": true,
    "etcd.port": 1,
    "checks.allow": ["127.0.0.0/8"],
    "dns.port": 0,
  });
  const [port] = freePorts(1);
  const dns = { "dns.port": port, "dns.permissions": "all" };
  const client = await startMachine([followers[0].peer], { "raft.node_name": "reader", ...dns });
  const stored = { "raft.node_name": "writer", "dns.port": 0, data_dir: temporaryFolder() };
  const other = await startMachine([followers[1].peer], stored);
  agents = { leader, follower: followers[0], client, "another follower": followers[1], "another client agent": other };
  [servers, root, resolver] = [nodes, { "x-konsul-token": token }, resolverOf(`127.0.0.1:${port}`)];
});

afterEach(clock.resume);
afterAll(async () => stopAgents().finally(clock.end));

async function ok(agent, request, body?) {
  const response = await agent.call(request, body, root);
  expect(response).toMatchObject({ status: 200 });
  return response;
}

/** Stops the clock when all agents have been idle for a moment. Timers may write, and each write begins that anew. */
async function stopWhenIdle() {
  clock.stop();
  const logState = async () => {
    const { stats } = (await ok(agents.leader, "GET /cluster/status")).body;
    await untilCaughtUp(...servers);
    return stats.last_log_index;
  };
  await until("no timer writes", async () => {
    const before = await logState();
    clock.advance(50);
    return (await logState()) === before;
  });
}

/** Returns the bodies of blocking queries at the follower and the client agent, once both wait. */
async function block(path: string) {
  using wait = spyOn(BlockingQueries.prototype, "wait");
  const bodies = [agents.follower, agents.client].map(async (agent) => {
    const index = (await ok(agent, `GET ${path}`)).headers.get("x-consul-index");
    return (await ok(agent, `GET ${path}&index=${index}`)).body;
  });
  await until("both queries wait", () => wait.mock.calls.filter(([one]) => one.isForChange).length, { equals: 2 });
  return bodies;
}

/** Returns a function that waits until the stream has this text. */
async function stream(agent, name: string) {
  const abort = new AbortController();
  const { body } = await fetch(`${agent.url}/watch?key=${name}`, { headers: root, signal: abort.signal });
  return async (wanted: string) => {
    let text = "";
    for await (const part of body.pipeThrough(new TextDecoderStream())) if ((text += part).includes(wanted)) break;
    abort.abort();
    expect(text).toContain(wanted);
  };
}

/** Registers a passing service, and returns a function that waits until nobody finds it. */
async function watchedService(agent, name: string, check: object) {
  await ok(agent, "PUT /v1/agent/service/register", {
    Name: name,
    Address: "127.0.0.7",
    Check: { ...check, Status: "passing" },
  });
  await ok(agents.leader, "POST /v1/query", { Name: name, Service: { Service: name } });
  await untilCaughtUp(...Object.values(agents));
  const resolve = async () =>
    Promise.all(
      ["service", "query"].map(async (kind) => resolver.resolve4(`${name}.${kind}.consul`).catch(({ code }) => code)),
    );
  const blocked = await block(`/v1/health/service/${name}?passing`);
  await stopWhenIdle();
  expect(await resolve()).toEqual([["127.0.0.7"], ["127.0.0.7"]]);
  return async () => {
    expect(await Promise.all(blocked)).toEqual([[], []]);
    await until("DNS lacks the service", resolve, { equals: ["ENOTFOUND", "ENOTFOUND"] });
  };
}

describe.each(["leader", "another follower", "another client agent"])("a change at %s", (where) => {
  test("reaches each kind of watcher of a key, also after a burst of writes", async () => {
    const name = `key-${(count += 1)}`;
    await Promise.all(Array.from({ length: 8 }, async () => ok(agents[where], `PUT /v1/kv/${name}`, "1")));
    await untilCaughtUp(...servers);
    const blocked = await block(`/v1/kv/${name}?raw`);
    const streams = [await stream(agents.follower, name), await stream(agents.client, name)];
    const [etcd, responses] = [connect(agents.follower.etcd, root["x-konsul-token"]), []];
    const watch = etcd.stream("Watch/Watch", [WatchRequest, WatchResponse], (one) => responses.push(one));
    watch.send({ create_request: key(name) });
    await until("etcd's watch is created", () => responses.length);
    await stopWhenIdle();

    await ok(agents[where], `PUT /v1/kv/${name}`, "2");
    for (const untilHas of streams) await untilHas('"value":"2"');
    await until("etcd's watch has the event", () => responses.at(-1).events.length);
    etcd.close();
    expect(await Promise.all(blocked)).toEqual([2, 2]);
  });

  test("takes a service whose TTL check fails out of DNS and blocking queries", async () => {
    const name = `ttl-${(count += 1)}`;
    const untilGone = await watchedService(agents[where], name, { TTL: "1h" });
    await ok(agents[where], `PUT /v1/agent/check/fail/service:${name}`);
    await untilGone();
  });

  test("takes a service whose HTTP check fails out of them", async () => {
    const [probed, response] = [Promise.withResolvers(), Promise.withResolvers<Response>()];
    using service = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      idleTimeout: 0,
      fetch: async () => {
        probed.resolve();
        return response.promise;
      },
    });
    const name = `http-${(count += 1)}`;
    const check = { HTTP: service.url.href, Interval: "1s", Timeout: "5m" };
    const untilGone = await watchedService(agents[where], name, check);
    clock.resume();
    await probed.promise;
    await stopWhenIdle();
    response.resolve(new Response("", { status: 500 }));
    await untilGone();
    clock.resume();
    await ok(agents[where], `PUT /v1/agent/service/deregister/${name}`);
  });
});

test("a client agent rejects a deleted token", async () => {
  const { AccessorID, SecretID } = (await ok(agents.leader, "PUT /v1/acl/token", {})).body;
  const read = async () =>
    (await agents.client.call("GET /v1/catalog/services", undefined, { "x-consul-token": SecretID })).status;
  expect(await read()).toBe(200);
  await stopWhenIdle();
  await ok(agents.leader, `DELETE /v1/acl/token/${AccessorID}`);
  await until("the token is rejected", read, { equals: 403 });
});
