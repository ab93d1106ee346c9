// What a program that runs for months needs of the client: replicas, new tokens and complete copies.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { Konsul, type KonsulOptions } from "../../src/client/package.ts";
import { startAgent, startCluster, startMachine, stopAgents, type TestAgent } from "../api/agent.ts";
import { captured } from "../cli/in-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";

const at: Record<string, TestAgent> = {};
let [root, peers]: [string, string[]] = ["", []];

beforeAll(async () => {
  const cluster = await startCluster({ "acl.enabled": true });
  [root, peers] = [cluster.token, cluster.peers];
  Object.assign(at, {
    follower: cluster.followers[0],
    "client agent": await startMachine(peers, { "raft.node_name": "m1" }),
  });
});
afterAll(stopAgents);

const connect = (agent: TestAgent, options: KonsulOptions = {}) =>
  new Konsul({ addresses: [agent.url], token: root, timeout: "60s", onError: () => {}, ...options });
const cli = async (...words: string[]) =>
  (await captured(async () => run([...words, "--http-addr", at["follower"].url, "--token", root])))[1].trim();

describe.each(["follower", "client agent"])("at a %s", (kind) => {
  const prefix = kind.slice(0, 3);
  const local = kind === "follower" ? "-127.0.0.1" : "";
  const listed = async (name: string, equals: unknown) => {
    await using konsul = connect(at["follower"]);
    const read = async () => (await konsul.services.instances(name)).map(({ id, port }) => `${id} ${port}`).toSorted();
    await until(`${name} has the expected instances`, read, { equals });
  };

  test("the first replica without an ID has the name, and later ones do not replace it", async () => {
    await using konsul = connect(at[kind]);
    const name = `${prefix}-api`;
    const ids: string[] = [];
    for (const [address, port] of [
      ["10.0.0.1", 80],
      ["10.0.0.1", 81],
      ["fd00::1", 80],
      [undefined, 80],
      ["10.0.0.1", 80],
    ] as const)
      ids.push((await konsul.services.register({ name, address, port, ttl: "1d" })).id);
    expect(ids).toEqual([name, `${name}-10.0.0.1-81`, `${name}-fd00::1-80`, `${name}${local}-80`, name]);
    await listed(name, [`${name} 80`, `${ids[1]} 81`, `${ids[2]} 80`, `${ids[3]} 80`].toSorted());
    const together = await Promise.all(
      [1, 2, 3].map(async (port) => konsul.services.register({ name: `${name}-together`, port, ttl: "1d" })),
    );
    expect(new Set(together.map(({ id }) => id)).size).toBe(3);
  });

  test("a replica that loses the name moves, and does not keep the other one alive", async () => {
    await using konsul = connect(at[kind]);
    const name = `${prefix}-moved`;
    await konsul.services.register({ name, port: 80, ttl: "2s" });
    const other = { name, id: name, address: "10.0.0.2", port: 80, ttl: "1h" };
    await at[kind].call("PUT /register", other, { "x-konsul-token": root });
    await listed(name, [`${name} 80`, `${name}${local}-80 80`]);
  });

  test("an instance that restarts at another address gets the name back, unless it is in maintenance", async () => {
    const headers = { "x-konsul-token": root };
    let [name, reads, isHeld] = [`${prefix}-restarted`, 0, true];
    // The predecessor ends, and the maintenance begins, before the client looks again.
    const send = async (url: string, init: RequestInit) => {
      if (url.includes("/services/")) await until("the test is ready", () => !isHeld);
      reads += url.includes("/services/") || (reads > 0 && url.includes("/heartbeat/")) ? 1 : 0;
      return fetch(url, init);
    };
    for (const isMaintained of [false, true]) {
      await using konsul = connect(at[kind], { fetch: send });
      [name, reads, isHeld] = [`${name}-again`, 0, true];
      await at[kind].call("PUT /register", { name, address: "10.0.0.1", port: 80, ttl: "1h" }, headers);
      const own = await konsul.services.register({
        name,
        address: "10.0.0.2",
        port: 81,
        ttl: "1s",
        deregisterAfter: "1h",
      });
      await at[kind].call(`PUT /health/check/service:${name}`, { status: "critical" }, headers);
      if (isMaintained)
        await at[kind].call(`PUT /services/${name}/maintenance?id=${own.id}&enable=true`, undefined, headers);
      isHeld = false;
      await until("it has decided", () => reads > 3);
      expect(own.id).toBe(isMaintained ? `${name}-10.0.0.2-81` : name);
      await listed(name, isMaintained ? [] : [`${name} 81`]);
    }
  });

  test("a replaced registration leaves the other one alone, and returns when that has died", async () => {
    const [name, errors] = [`${prefix}-same`, []];
    await using konsul = connect(at[kind], { onError: (error) => errors.push(error["code"]) });
    const service = { name, id: name, address: "10.0.0.1", ttl: "2s" };
    const replace = async (ttl: string) =>
      at[kind].call("PUT /register", { ...service, port: 81, ttl }, { "x-konsul-token": root });
    const first = await konsul.services.register({ ...service, port: 80 });
    await replace("2s");
    await listed(name, [`${name} 80`]);
    errors.length = 0;
    await replace("1h");
    await until("the replacement is reported", () => errors.includes("conflict"));
    await first.close();
    await listed(name, [`${name} 81`]);
  });

  test("watches, locks and registrations go on with a new token", async () => {
    await cli(
      "acl",
      "policy",
      "set",
      "app",
      "--rule",
      "kv:prefix::list,read,write",
      "--rule",
      "session:write",
      "--rule",
      "service:prefix::register,deregister",
    );
    const create = async () => JSON.parse(await cli("acl", "token", "create", "--policy", "app", "--json"));
    const [old, fresh] = [await create(), await create()];
    let token = old;
    await using konsul = connect(at[kind], { token: async () => `${token.secret}\n` });
    const [key, name] = [`${prefix}/key`, `${prefix}-token`];
    const [watch, changes] = [konsul.kv.watch({ key }), konsul.kv.changes({ key, withState: true })];
    await Promise.all([watch.next(), changes.next()]);
    const next = Promise.all([watch.next(), changes.next()]);
    const registration = await konsul.services.register({ name, port: 80, ttl: "3s" });
    await konsul.withLock(`${key}/lock`, { ttl: "1h" }, async () => {
      token = fresh;
      await cli("acl", "token", "delete", old.accessor_id);
      await cli("kv", "put", key, "after");
      expect(await next).toMatchObject([{ value: { value: "after" } }, { value: { type: "put" } }]);
    });
    expect(await konsul.leader(`${key}/lock`)).toBeUndefined();
    await registration.close();
    await listed(name, []);
  });

  test("changes with a state miss no write and repeat none, over pages and a restore", async () => {
    await using konsul = connect(at[kind]);
    const { kv } = konsul;
    const scope = `${prefix}/copy/`;
    for (let from = 0; from < 1200; from += 120)
      await kv.transaction(
        Array.from({ length: 120 }, (_, n) => ({ op: "set", key: `${scope}${from + n}`, value: "" })),
      );
    const key = `${scope}count`;
    let [count, isWriting] = [0, true];
    const write = async () => {
      await kv.put(key, String((count += 1)));
      if (isWriting) await write();
    };
    await kv.put(key, "0");
    const writing = write();
    for (const options of [{ prefix: scope }, { key }, { prefix: key }]) {
      const seen: number[] = [];
      for await (const change of kv.changes({ ...options, withState: true })) {
        if (change.type === "state") expect(change.entries.size).toBe(options.prefix === scope ? 1201 : 1);
        if (change.type !== "delete")
          seen.push(Number((change.type === "put" ? change.entry : change.entries.get(key))?.value));
        if (seen.length === 4) break;
      }
      expect(seen.map((one) => one - seen[0])).toEqual([0, 1, 2, 3]);
    }
    isWriting = false;
    await writing;
    const resumed = kv.changes({ key, after: "1@other", withState: true });
    expect((await resumed.next()).value).toMatchObject({ type: "state" });
  });

  test("an instance in maintenance has that status", async () => {
    await using konsul = connect(at[kind]);
    const name = `${prefix}-maintained`;
    await konsul.services.register({ name, port: 80, ttl: "1h" });
    const headers = { "x-konsul-token": root };
    const read = async () => (await konsul.services.instances(name, { includeUnhealthy: true }))[0]?.status;
    const paths = [
      `/services/${name}/maintenance?id=${name}&`,
      ...(kind === "follower" ? [] : ["/v1/agent/maintenance?"]),
    ];
    for (const path of paths)
      for (const [enable, equals] of [
        [true, "maintenance"],
        [false, "passing"],
      ]) {
        await until(
          "it is set",
          async () => (await at[kind].call(`PUT ${path}enable=${enable}`, undefined, headers)).status === 200,
        );
        await until(`it is ${equals}`, read, { equals });
      }
  });
});

test.each([undefined, "web"])(
  "an instance that its client agent has lost returns beside another node's: %s",
  async (id) => {
    const name = `lost-${id}`;
    await using one = connect(at["client agent"]);
    await using other = connect(await startMachine(peers, { "raft.node_name": name }));
    await other.services.register({ name, id, address: "10.0.0.2", port: 80, ttl: "1h" });
    const own = await one.services.register({ name, id, address: "10.0.0.1", port: 80, ttl: "2s" });
    const read = async () => (await one.services.instances(name)).map(({ address }) => address).toSorted();
    await until("both are listed", read, { equals: ["10.0.0.1", "10.0.0.2"] });
    await at["client agent"].call(`DELETE /deregister/${name}?id=${own.id}`, undefined, { "x-konsul-token": root });
    await until("both are listed again", read, { equals: ["10.0.0.1", "10.0.0.2"] });
    expect(own.id).toBe(id ?? name);
    await own.close();
    await until("the other stays", read, { equals: ["10.0.0.2"] });
  },
);

test("a write is not repeated under another token, which would not know its idempotency key", async () => {
  let [token, sent]: [string, unknown[]] = ["old", []];
  const send = async (_: string, { headers }: RequestInit) => {
    sent.push(new Headers(headers).get("x-konsul-token"));
    token = "new";
    if (sent.length === 1) throw new TypeError("the connection broke");
    return Response.json({ error: "unauthenticated" }, { status: 401, headers: { "X-Konsul-Index": "1" } });
  };
  await using konsul = connect(at["follower"], { token: () => token, fetch: send });
  expect([await konsul.kv.put("k", "v").catch(({ code }) => code), sent]).toEqual(["outcome_unknown", ["old", "old"]]);
});

test("a function that fails to return the token is retried", async () => {
  const results = [async () => Promise.reject(new Error("sealed")), () => "no token", () => root];
  await using konsul = connect(at["follower"], { token: async () => results.shift()() });
  expect(await konsul.kv.get("none")).toBeUndefined();
});

test("update keeps a key on its etcd lease", async () => {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  const etcd = async (path: string, body: object) =>
    (await fetch(`${agent.etcd}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).json();
  const { ID } = await etcd("lease/grant", { TTL: 3600 });
  await etcd("kv/put", { key: btoa("leased"), value: btoa("0"), lease: ID });
  await using konsul = connect(agent, { token: "" });
  await using other = connect(agent, { token: "" });
  await Promise.all([konsul, other].map(async ({ kv }) => kv.update("leased", (old) => `${old?.value}+`)));
  expect((await konsul.kv.get("leased"))?.value).toBe("0++");
  for (const query of ["keep_lease", "keep_lease&cas=1&ttl=1h"])
    expect((await agent.call(`PUT /kv/leased?${query}`, "")).status).toBe(400);
  await etcd("lease/revoke", { ID });
  expect(await konsul.kv.get("leased")).toBeUndefined();
});

test("watches that use up Bun's requests are reported", async () => {
  const errors: string[] = [];
  const never = async (_: string, { signal }: RequestInit) =>
    new Promise<never>((_resolve, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  await using konsul = connect(at["follower"], { fetch: never, onError: ({ message }) => errors.push(message) });
  for (let count = 0; count < 300; count += 1) void konsul.kv.watch({ key: "k" }).next();
  await until("it is reported", () => errors.length > 0);
  expect(errors).toEqual([expect.stringContaining("BUN_CONFIG_MAX_HTTP_REQUESTS")]);
});
