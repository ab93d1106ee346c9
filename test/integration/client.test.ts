// The TypeScript client against in-process agents. test/e2e/client has the packed one under faults.
import { afterAll, afterEach, beforeAll, expect, setSystemTime, test } from "bun:test";
import { Konsul, LockLostError, type KonsulOptions } from "../../src/client/package.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { until } from "../until.ts";

let agent: TestAgent;
const clients: Konsul[] = [];

beforeAll(async () => {
  agent = await startAgent({ data_dir: temporaryFolder() });
});
afterEach(async () => {
  setSystemTime();
  await Promise.all(clients.splice(0).map(async (one) => one.close()));
});
afterAll(stopAgents);

function connect(options: KonsulOptions = {}): Konsul {
  const konsul = new Konsul({ addresses: [agent.url], timeout: "60s", onError: () => {}, ...options });
  clients.push(konsul);
  return konsul;
}

/** The items of a watch so far. `ended` settles with it. */
function collect<Item>(items: AsyncIterable<Item>) {
  const seen: Item[] = [];
  const ended = (async () => {
    for await (const item of items) seen.push(item);
  })();
  return { seen, ended };
}

/** For a client whose timeout is so short that its first contact can fail on a busy machine. */
async function connected(konsul: Konsul): Promise<Konsul> {
  const read = async () => konsul.kv.watch({ key: "none", stale: true }).next();
  await until("the client has reached the agent", async () => read().catch(() => undefined));
  return konsul;
}

const errorOf = async (call: Promise<unknown>): Promise<any> => call.then(() => "no error").catch((error) => error);
const aborted = async (signal: AbortSignal) => until("the signal aborts", () => signal.aborted);
const valuesOf = (entries?: Map<string, { value: string }>) =>
  entries && Object.fromEntries([...entries].map(([key, { value }]) => [key, value]));

test("keys and values come back exactly, through every call that carries them", async () => {
  const { kv } = connect();
  const keys = ["x/..", "x/a b+c%2F?&#", "x/ü😀", "x//", "x/\n"];
  const values = [
    "",
    "\uFEFFtext\r\n",
    '{"flags": 12345678901234567890}',
    new Uint8Array([0, 255, 128]),
    Buffer.from("b"),
  ];
  for (const [at, key] of keys.entries()) {
    const bytes = new Uint8Array(Buffer.from(values[at]));
    await kv.put(key, values[at]);
    expect((await kv.get(key))?.bytes()).toEqual(bytes);
    const { entries } = await kv.transaction([
      { op: "set", key, value: values[at] },
      { op: "get", key },
    ]);
    expect([entries[0].key, entries[0].bytes()]).toEqual([key, bytes]);
    expect((await kv.history(key)).versions.map(({ entry }) => entry?.bytes())).toEqual([bytes, bytes]);
  }
  expect(await Array.fromAsync(kv.keys({ prefix: "x/" }))).toEqual(keys.toSorted());
  await kv.putJson("x/json", { a: [1] });
  expect((await kv.get("x/json"))?.json()).toEqual({ a: [1] });
  expect([await kv.delete("x/json"), await kv.delete("x/json"), await kv.get("x/json")]).toEqual([
    true,
    false,
    undefined,
  ]);
  expect(await kv.deletePrefix("x/")).toBe(keys.length);
});

test("update loses no concurrent change, and keeps the key's TTL and flags", async () => {
  const { kv } = connect();
  await agent.call("PUT /kv/count?ttl=1h&flags=18446744073709551615", "0");
  await Promise.all(
    Array.from({ length: 12 }, async () => kv.update("count", (old) => String(Number(old?.value) + 1))),
  );
  const { text, body } = await agent.call("GET /kv/count");
  expect([body.value, body.ttl, text]).toEqual(["12", "1h", expect.stringContaining("18446744073709551615")]);
  expect((await kv.get("count"))?.expires).toBeInstanceOf(Date);
  const conflict = await errorOf(kv.put("count", "0", { cas: 0 }));
  expect(conflict).toMatchObject({ code: "cas_conflict", details: { modify_index: body.modify_index } });
  const failed = await errorOf(
    kv.transaction([
      { op: "check-index", key: "count", index: 1 },
      { op: "delete", key: "count" },
    ]),
  );
  expect(failed).toMatchObject({ name: "KonsulError", code: "conflict", details: { errors: [{ operation: 0 }] } });
});

test("every write whose first response is lost is applied once, and returns its own result", async () => {
  const seen = new Set<string>();
  const konsul = connect({
    fetch: async (url, init) => {
      const response = await fetch(url, init);
      const key = new Headers(init.headers).get("idempotency-key");
      if (key === null || seen.has(key)) return response;
      seen.add(key);
      throw new TypeError("the connection broke");
    },
  });
  const { kv } = konsul;
  const { modifyIndex } = await kv.put("once/a", "1", { cas: 0, ttl: "1h" });
  await kv.update("once/a", (old) => `${old?.value}+`);
  await kv.transaction([
    { op: "check-index", key: "once/b", index: 0 },
    { op: "set", key: "once/b", value: "" },
  ]);
  expect(await kv.revert("once/a", { to: modifyIndex })).toMatchObject({ changed: 1 });
  expect((await kv.history("once/a")).versions.map(({ entry }) => entry?.value)).toEqual(["1", "1+", "1"]);
  expect([await kv.delete("once/b"), await kv.deletePrefix("once/")]).toEqual([true, 1]);
  const sessions = async () => (await agent.call("GET /sessions")).body.sessions.length;
  expect([await konsul.withLock("once", {}, sessions), await sessions(), seen.size]).toEqual([1, 0, 7]);
});

test("a long list, a watch of it and a revert span their pages, and each shows one point in time", async () => {
  const { kv } = connect();
  const keyOf = (at: number) => `many/${String(at).padStart(4, "0")}`;
  let to = 0;
  for (let from = 0; from < 1200; from += 120) {
    const operations = Array.from(
      { length: 120 },
      (_, at) => ({ op: "set", key: keyOf(from + at), value: "0" }) as const,
    );
    to = (await kv.transaction(operations)).modifyIndex;
  }
  const setEnds = async (value: string) =>
    kv.transaction([0, 1199].map((at) => ({ op: "set", key: keyOf(at), value })));
  const values: string[] = [];
  for await (const { value } of kv.list({ prefix: "many/" })) if (values.push(value) === 1) await setEnds("1");
  expect([values.length, new Set(values).size]).toEqual([1200, 1]);
  expect(await Array.fromAsync(kv.keys({ prefix: "many/", limit: 1001 }))).toHaveLength(1001);

  // A change between any two pages. The short timeout also lets queries of the idle watch time out.
  let [changes, idle] = [1, 0];
  const watcher = connect({
    timeout: "1s",
    fetch: async (url, init) => {
      if (url.includes("after=") && changes < 4) await setEnds(String((changes += 1)));
      idle = url.includes("wait=500ms") ? idle + 1 : 0;
      return fetch(url, init);
    },
  });
  const { seen } = collect((await connected(watcher)).kv.watch({ prefix: "many/" }));
  const ends = () => seen.map((entries) => [0, 1199].map((at) => entries.get(keyOf(at))?.value).join(""));
  await until("the watch is idle", () => idle >= 2 && ends().at(-1) === "44");
  await setEnds("5");
  await until("the watch has the last change", () => ends().at(-1), { equals: "55" });
  expect(ends().filter(([first, last]) => first !== last)).toEqual([]);
  await watcher.close();

  await kv.deletePrefix("many/");
  expect(await kv.revertPrefix("many/", { to, dryRun: true })).toMatchObject({ created: 1200 });
  expect(await kv.get(keyOf(0))).toBeUndefined();
  expect(await kv.revertPrefix("many/", { to })).toEqual({ to, created: 1200, changed: 0, deleted: 0, skipped: [] });
});

test("watches, registrations and locks notice an agent that comes back as another cluster", async () => {
  const first = await startAgent();
  const konsul = connect({ addresses: [first.url] });
  await konsul.kv.put("w/old", "1");
  const [states, key, changes] = [
    collect(konsul.kv.watch({ prefix: "w/" })),
    collect(konsul.kv.watch({ key: "w/old" })),
    collect(konsul.kv.changes({ prefix: "w/" })),
  ];
  await konsul.services.register({ name: "web", port: 80, ttl: "1s" });
  const web = await konsul.services.discover("web");
  const terms: AbortSignal[] = [];
  const election = konsul.lead("boss", { ttl: "3s" }, async ({ signal }) => terms.push(signal) && aborted(signal));
  await until("all have begun", async () => (await konsul.kv.put("w/old", "1")) && changes.seen.length && terms.length);
  await first.stop();
  const second = await startAgent({ port: Number(new URL(first.url).port) });
  await second.call("PUT /kv/w/new", "2");
  await until("the prefix is that of the new cluster", () => valuesOf(states.seen.at(-1)), {
    equals: { "w/new": "2" },
  });
  await until("the key is gone", () => key.seen.at(-1) === undefined);
  await until("the stream was reset", () => changes.seen.some(({ type }) => type === "reset"));
  await until("it is registered again", async () => (await second.call("GET /services/web")).status, { equals: 200 });
  await until("it is discovered again", () => web.pick()?.port, { equals: 80 });
  await until("it leads again", () => terms.length > 1);
  expect(terms[0].reason).toBeInstanceOf(LockLostError);

  await konsul.close();
  await Promise.all([states.ended, key.ended, changes.ended, election]);
  expect((await second.call("GET /services/web")).status).toBe(404);
  expect((await second.call("GET /sessions")).body.sessions).toEqual([]);
  expect(await errorOf(konsul.kv.get("k"))).toMatchObject({ code: "closed" });
});

test("the past is read by index and by date, and an erased value is an error, never an empty one", async () => {
  const { kv } = connect();
  const { modifyIndex: at } = await kv.put("past/k", "secret");
  await kv.put("past/k", "new");
  expect((await kv.get("past/k", { at }))?.value).toBe("secret");
  expect((await kv.get("past/k", { at: new Date(Date.now() + 1000) }))?.value).toBe("new");
  await agent.call("DELETE /kv/past/k?history");
  for (const read of [async () => kv.get("past/k", { at }), async () => kv.list({ prefix: "past/", at }).next()])
    expect(await errorOf(read())).toMatchObject({ code: "forgotten" });
  expect((await kv.history("past/k")).versions.map(({ entry }) => entry?.value)).toEqual(["new", undefined]);
});

test("changes resume after an ID, each once", async () => {
  const { kv } = connect();
  const { modifyIndex } = await kv.put("c/before", "");
  await kv.transaction([
    { op: "set", key: "c/a", value: "1" },
    { op: "delete", key: "c/before" },
  ]);
  await kv.put("c/a", "2");
  const seen: string[] = [];
  for (let after = String(modifyIndex); seen.length < 3;) {
    for await (const change of kv.changes({ prefix: "c/", after })) {
      seen.push(change.type === "put" ? `${change.key}=${change.entry.value}` : change.type);
      after = change.id;
      break;
    }
  }
  expect(seen).toEqual(["c/a=1", "delete", "c/a=2"]);
});

test("discovery follows health, tags and weights", async () => {
  const { services } = connect();
  await using live = await services.discover("db", { tags: ["eu"] });
  expect([live.instances, live.pick(), await services.instances("db")]).toEqual([[], undefined, []]);
  const base = { name: "db", address: "10.0.0.1", port: 1, ttl: "1h" };
  await using main = await services.register({ ...base, id: "main", tags: ["eu"] });
  const spare = await services.register({ ...base, id: "spare", tags: ["eu"], weight: 0, meta: { a: "b" } });
  await services.register({ ...base, id: "far" });
  await until("both are known", () => live.instances.map(({ id }) => id), { equals: [main.id, spare.id] });
  expect(new Set(Array.from({ length: 50 }, () => live.pick()?.id))).toEqual(new Set(["main"]));
  await agent.call("PUT /health/check/service:db:main", { status: "critical" });
  await until("the spare is picked", () => live.pick()?.meta, { equals: { a: "b" } });
  await spare.close();
  expect((await services.instances("db", { includeUnhealthy: true })).map(({ id }) => id)).toEqual(["far", "main"]);
});

test("a lock excludes others, is released after a failure or an abort, and leaves no session", async () => {
  const konsul = connect();
  const tokens: number[] = [];
  let inside = 0;
  const work = async ({ fencingToken }) => {
    tokens.push(fencingToken);
    inside += 1;
    expect([await konsul.leader("job"), inside]).toEqual(["me", 1]);
    expect(await errorOf(konsul.withLock("job", { wait: "0s" }, work))).toMatchObject({ code: "lock_held" });
    const signal = AbortSignal.timeout(30);
    expect(await errorOf(konsul.withLock("job", { signal }, work))).toBe(signal.reason);
    inside -= 1;
    throw new Error("its own");
  };
  // A lock delay of a minute would show a missing release.
  const all = [1, 2, 3].map(async () => errorOf(konsul.withLock("job", { ttl: "1m", value: "me", wait: "50s" }, work)));
  expect((await Promise.all(all)).map(({ message }) => message)).toEqual(["its own", "its own", "its own"]);
  expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
  expect(await konsul.leader("job")).toBeUndefined();
  expect((await agent.call("GET /sessions")).body.sessions.flatMap(({ keys }) => keys)).toEqual([]);
});

test("a holder learns of every way to lose its lock, and its call fails even if the work returns", async () => {
  let isCut = false;
  const konsul = connect({ fetch: async (url, init) => (isCut ? Promise.reject(new Error("cut")) : fetch(url, init)) });
  const losses = {
    "the key was deleted": async (key: string) => agent.call(`DELETE /kv/${key}`),
    "session ended": async (key: string) => agent.call(`DELETE /sessions/${(await konsul.kv.get(key))?.session}`),
    "could not be renewed": async () => (isCut = true),
  };
  for (const [at, [reason, lose]] of Object.entries(losses).entries()) {
    const error = await errorOf(
      konsul.withLock(`lost/${at}`, { ttl: at === 2 ? "1s" : "1m" }, async ({ signal }) => {
        await lose(`lost/${at}`);
        await new Promise((resolve) => (signal.aborted ? resolve(0) : signal.addEventListener("abort", resolve)));
      }),
    );
    expect(error).toMatchObject({ name: "LockLostError", code: "lock_lost", message: expect.stringContaining(reason) });
  }
});

test("a holder that is cut off has given up before the next one begins, even if its session is ended early", async () => {
  let isCut = false;
  const cutOff = connect({
    fetch: async (url, init) => {
      const response = await fetch(url, init);
      if (isCut) throw new Error("cut");
      return response;
    },
  });
  const other = connect();
  let hadGivenUp = false;
  await errorOf(
    cutOff.withLock("early", { ttl: "2s" }, async ({ signal }) => {
      isCut = true;
      await agent.call(`DELETE /sessions/${(await other.kv.get("early"))?.session}`);
      hadGivenUp = await other.withLock("early", {}, () => signal.aborted);
    }),
  );
  expect(hadGivenUp).toBe(true);
});

test("the signal is aborted in the first statement after a freeze, and after a suspend of the host", async () => {
  const konsul = connect();
  const pauses = [() => Bun.sleepSync(950), () => setSystemTime(Date.now() + 950)];
  for (const [at, pause] of pauses.entries()) {
    let isAborted = false;
    const held = konsul.withLock(`frozen/${at}`, { ttl: "1s" }, ({ signal }) => {
      pause();
      isAborted = signal.aborted;
      setSystemTime();
    });
    expect([(await errorOf(held)).code, isAborted]).toEqual(["lock_lost", true]);
  }
});

test("with ACLs, through a follower and a client agent: the documented permissions suffice, and a denial ends a watch", async () => {
  const { leader, followers, token, peers } = await startCluster({ "acl.enabled": true });
  const admin = async (request: string, body?: unknown) =>
    (await leader.call(request, body, { "x-konsul-token": token })).body;
  const rules = [
    { resource: "kv", prefix: "app/", capabilities: ["read", "write", "list"] },
    { resource: "service", exact: "app", capabilities: ["read", "register", "deregister"] },
    { resource: "session", capabilities: ["write"] },
  ];
  await admin("PUT /acl/policies/app", { rules });
  for (const { url } of [followers[0], await startMachine(peers, { "raft.node_name": "m1" })]) {
    const { secret, accessor_id: accessor } = await admin("POST /acl/tokens", { policies: ["app"] });
    const konsul = connect({ addresses: [url], token: `${secret}\n` });
    await konsul.kv.put("app/k", url);
    const watch = collect(konsul.kv.watch({ prefix: "app/" }));
    const ended = errorOf(watch.ended);
    {
      await using registered = await konsul.services.register({ name: "app", port: 1 });
      await using live = await konsul.services.discover("app");
      await until("it is discovered", () => live.pick()?.id, { equals: registered.id });
    }
    expect(await konsul.withLock("app/lock", {}, async () => (await konsul.kv.get("app/k"))?.value)).toBe(url);
    await until("the watch has begun", () => watch.seen.length);
    expect(watch.seen[0].get("app/k")?.value).toBe(url);
    expect(await errorOf(konsul.withLock("other", {}, () => 1))).toMatchObject({ code: "permission_denied" });
    await admin(`DELETE /acl/tokens/${accessor}`);
    await admin("PUT /kv/app/k", { value: "secret" });
    expect(await ended).toMatchObject({ code: "unauthenticated", requestId: expect.any(String) });
  }
});

test("without a quorum, discovery and a stale watch start from the agent's local state", async () => {
  const { leader, followers } = await startCluster();
  await leader.call("PUT /register", { name: "db", address: "a", port: 1 });
  await leader.call("PUT /kv/k", "last");
  for (const follower of followers) await follower.stop();
  const { kv, services } = await connected(connect({ addresses: [leader.url], timeout: "500ms" }));
  expect((await kv.watch({ key: "k", stale: true }).next()).value?.value).toBe("last");
  expect((await services.discover("db")).pick()?.port).toBe(1);
});

test("a base URL with a wrong path is an error, not a missing key", async () => {
  const { kv, services } = connect({ addresses: [`${agent.url}/wrong`] });
  const calls = [kv.get("k"), kv.delete("k"), kv.watch({ key: "k" }).next(), services.instances("db")];
  for (const error of await Promise.all(calls.map(errorOf))) expect(error.message).toContain("/wrong/");
});

test("a wrong argument is named, and nothing is sent", async () => {
  const konsul: any = connect({ addresses: ["a.invalid", "b.invalid"], fetch: () => expect.unreachable() });
  const { kv, services } = konsul;
  const calls: [string, () => unknown][] = [
    ['Unknown field "address"', () => new Konsul({ address: "a" } as any)],
    ["addresses must be an array", () => new Konsul({ addresses: "a" } as any)],
    ["must be HOST:PORT", () => new Konsul({ addresses: ["8888"] })],
    ["must not contain credentials", () => new Konsul({ addresses: ["http://user:secret@a"] })],
    ["key is too long", () => kv.get("k".repeat(100_000))],
    ["port is required", () => services.register({ name: "a", address: "b" })],
    ["timeout must be a duration", () => new Konsul({ timeout: 5 } as any)],
    ["token must consist of", () => new Konsul({ token: "a b" })],
    ["key must be a string", () => kv.get(undefined)],
    ["lone surrogate", () => kv.put("\uD800", "")],
    ["Use putJson", () => kv.put("k", {})],
    ["no JSON form", () => kv.putJson("k", undefined)],
    ['Unknown field "CAS"', () => kv.put("k", "", { CAS: 1 })],
    ["cas must be an integer", () => kv.put("k", "", { cas: Number.NaN })],
    ["it is an AbortSignal", () => kv.get("k", AbortSignal.abort())],
    ["prefix must not be empty", () => kv.deletePrefix("")],
    ["options must be an object", () => kv.list("app/").next()],
    ["either key or prefix", () => kv.watch({})],
    ["to must be", () => kv.revert("k", {})],
    ["operations[0].key", () => kv.transaction([null])],
    ["address is required", () => services.register({ name: "a", port: 1 })],
    ["ttl must be at least", () => konsul.withLock("k", { ttl: "10ms" }, () => {})],
    ["options must be an object", () => konsul.withLock("k", () => {})],
  ];
  for (const [message, call] of calls) {
    const error = await errorOf((async () => call())());
    expect([error.name, error.message]).toEqual(["TypeError", expect.stringContaining(message)]);
  }
});
