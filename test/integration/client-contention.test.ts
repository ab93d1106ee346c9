// Callers that contend for one key: their requests and log entries grow linearly with their number.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { Konsul } from "../../src/client/package.ts";
import { metric, startCluster, startMachine, stopAgents, type TestAgent } from "../api/agent.ts";
import { until } from "../until.ts";

const CALLERS = 60;
let [leader, agents]: [TestAgent, TestAgent[]] = [undefined, []];

beforeAll(async () => {
  const cluster = await startCluster();
  [leader, agents] = [cluster.leader, [...cluster.nodes, await startMachine(cluster.peers)]];
});
afterAll(stopAgents);

const indexNow = async () => Number((await leader.call("GET /kv/none")).headers.get("x-konsul-index"));
const increment = (entry?: { value: string }) => String(Number(entry?.value ?? 0) + 1);

/** The limits are of one caller. With a queue at each of three servers, a turn can fail twice. */
describe.each([
  { clientCount: 1, update: { requests: 2, entries: 1.2 }, lock: { requests: 10, entries: 6.2 } },
  { clientCount: CALLERS, update: { requests: 14, entries: 5 }, lock: { requests: 16, entries: 10 } },
])("in $clientCount clients", ({ clientCount, ...limits }) => {
  test.each(["update", "lock"] as const)("%s", async (kind) => {
    let requests = 0;
    const send = async (url: string, init: RequestInit) => ((requests += 1), fetch(url, init));
    const clients = Array.from(
      { length: clientCount },
      (_, at) => new Konsul({ addresses: [agents[at % agents.length].url], timeout: "5m", fetch: send }),
    );
    const key = `${kind}/${clientCount}`;
    const before = await indexNow();
    const calls = Array.from({ length: CALLERS }, async (_, at) => {
      const konsul = clients[at % clientCount];
      if (kind === "update") return konsul.kv.update(key, async (entry) => (await Bun.sleep(20), increment(entry)));
      return konsul.withLock(key, { ttl: "1h" }, async () => {
        const { body } = await leader.call(`GET /kv/${key}?consistent`);
        await leader.call(`PUT /kv/${key}`, increment(body));
      });
    });
    await Promise.all(calls);
    // Each call of a new client also connects.
    const cost = {
      requests: (requests - (kind === "lock" ? CALLERS : 0)) / CALLERS,
      entries: ((await indexNow()) - before) / CALLERS,
    };
    expect((await leader.call(`GET /kv/${key}`)).body.value).toBe(String(CALLERS));
    expect(cost.requests).toBeLessThanOrEqual(limits[kind].requests);
    expect(cost.entries).toBeLessThanOrEqual(limits[kind].entries);
    await Promise.all(clients.map(async (one) => one.close()));
  });
});

test("a caller that waits behind others of its client keeps its own limit and signal", async () => {
  await using konsul = new Konsul({ addresses: [leader.url], timeout: "60s" });
  const stop = new AbortController();
  const last = await konsul.withLock("busy", {}, async () => {
    const first = konsul.withLock("busy", { signal: stop.signal }, () => "first").catch(String);
    const patient = konsul.withLock("busy", {}, () => "patient");
    for (const wait of ["0s", "50ms"])
      expect(await konsul.withLock("busy", { wait }, () => {}).catch(({ code }) => code)).toBe("lock_held");
    const signal = AbortSignal.timeout(10);
    expect(await konsul.withLock("busy", { signal }, () => {}).catch(({ name }) => name)).toBe("TimeoutError");
    stop.abort("stopped");
    expect(await first).toBe("stopped");
    return { patient };
  });
  expect(await last.patient).toBe("patient");
});

test("an update may wait for another one of its key", async () => {
  await using konsul = new Konsul({ addresses: [leader.url], timeout: "60s" });
  const outer = await konsul.kv.update("nested", async (entry) => {
    if (entry === undefined) await konsul.kv.update("nested", increment);
    return increment(entry);
  });
  expect(outer?.value).toBe("2");
});

test("a release wakes one waiter, and those who do not use their turn hold up nobody", async () => {
  const { id } = (await leader.call("POST /sessions", { ttl: "1h" })).body;
  for (const turn of ["10s", "1ms"]) {
    const key = `queue/${turn}`;
    const { modify_index: index } = (await leader.call(`PUT /kv/${key}?acquire=${id}`, "")).body;
    const waiting = async () => metric(leader, "konsul_watchers");
    const before = await waiting();
    let woken = 0;
    const reads = [1, 2, 3, 4].map(async () => {
      await leader.call(`GET /kv/${key}?index=${index}&queue=lock&turn=${turn}`);
      woken += 1;
    });
    await until("all wait, and their queue", waiting, { is: (count) => count >= before + 5 });
    await leader.call(`PUT /kv/${key}`, "no release");
    for (let count = 0; count < (turn === "10s" ? 4 : 1); count += 1) {
      await leader.call(`PUT /kv/${key}?acquire=${id}`, "");
      expect(woken).toBe(count);
      await leader.call(`PUT /kv/${key}?release=${id}`, "");
      await until("the next is woken", () => woken > count);
    }
    await Promise.all(reads);
    await leader.call(`PUT /kv/${key}`, "");
    await until("the queue is gone", waiting, { is: (count) => count <= before });
  }
});

test("a queue's parameters are rejected where they would be ignored", async () => {
  const wrong = {
    "queue=lock": "queue",
    "index=1&queue=read": "queue",
    "turn=1s": "turn",
    "index=1&queue=write&turn=1h": "turn",
  };
  for (const [query, field] of Object.entries(wrong))
    expect([query, (await leader.call(`GET /kv/k?${query}`)).body.field]).toEqual([query, field]);
});
