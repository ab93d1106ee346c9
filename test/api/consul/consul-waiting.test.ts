import { afterAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const agent = await startAgent();
const read = async (path: string) => {
  const answer = await agent.call(`GET /v1/kv/${path}`);
  return { ...answer, index: Number(answer.headers.get("x-consul-index")) };
};

test("wait alone does not wait, and an unknown index or wait is rejected", async () => {
  await agent.call("PUT /v1/kv/a", "1");
  expect((await read("a?wait=10m")).status).toBe(200);
  expect((await read("a?wait=10m&index=0")).status).toBe(200);
  expect((await read("a?index=x")).text).toBe("Invalid index");
  expect((await read("a?index=1&wait=soon")).text).toBe("Invalid wait time");
});

test("a wait that is over gives the same index, despite other writes", async () => {
  await agent.call("PUT /v1/kv/quiet/a", "1");
  for (const path of ["quiet/a", "quiet/?recurse", "none", "none/?keys"]) {
    const { index } = await read(path);
    const waiting = read(`${path}${path.includes("?") ? "&" : "?"}index=${index}&wait=100ms`);
    await agent.call("PUT /v1/kv/loud", String(index));
    await agent.call("DELETE /v1/kv/loud");
    expect([path, (await waiting).index]).toEqual([path, index]);
  }
});

test("a wait ends with a change, and a deletion is one though all that is left is older", async () => {
  await agent.call("PUT /v1/kv/w/a", "1");
  await agent.call("PUT /v1/kv/w/b", "1");
  const { index } = await read("w/?recurse");
  const waiting = read(`w/?recurse&index=${index}&wait=60s`);
  await agent.call("DELETE /v1/kv/w/b");
  const changed = await waiting;
  expect(changed.body.map(({ Key }) => Key)).toEqual(["w/a"]);
  expect(changed.index).toBeGreaterThan(index);
  // The change came before this read, so the response comes at once.
  expect((await read(`w/?recurse&index=${index}&wait=60s`)).index).toBe(changed.index);
  expect((await read("w/b")).index).toBe(changed.index);
  const created = read(`w/b?index=${changed.index}&wait=60s`);
  await agent.call("PUT /v1/kv/w/b", "2");
  expect((await created).body).toMatchObject([{ Key: "w/b" }]);
});

test("an index that this cluster has not reached is answered at once with the right one", async () => {
  await agent.call("PUT /v1/kv/ahead", "1");
  const { index } = await read("ahead");
  expect((await read("ahead?index=18446744073709551615&wait=60s")).index).toBe(index);
});

test("a restore ends all waits", async () => {
  await agent.call("PUT /v1/kv/restored", "1");
  const backup = await (await fetch(`${agent.url}/snapshot`)).bytes();
  const { index } = await read("restored");
  const waiting = [read(`restored?index=${index}&wait=60s`), read(`absent/?keys&index=${index}&wait=60s`)];
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  for (const one of await Promise.all(waiting)) expect(one.index).toBeGreaterThan(index);
});

test("a change wakes only the waiting clients that it concerns", async () => {
  const { index } = await read("many/0");
  const waits = Array.from({ length: 100 }, async (_, at) => read(`many/${at}?index=${index}&wait=60s`));
  const whole = read(`many/?keys&index=${index}&wait=60s`);
  await agent.call("PUT /v1/kv/many/7", "1");
  expect((await waits[7])?.body).toMatchObject([{ Key: "many/7" }]);
  expect((await whole).body).toEqual(["many/7"]);
  expect(await Promise.race([waits[8], Promise.resolve("it waits")])).toBe("it waits");
  const set = (_: unknown, at: number) => ({ KV: { Verb: "set", Key: `many/${at}`, Value: "MQ==" } });
  await agent.call("PUT /v1/txn", Array.from({ length: 100 }, set));
  expect((await Promise.all(waits)).map(({ body }) => body[0].Key)).toContain("many/99");
});

test("a client address may have no more blocking queries than the settings say", async () => {
  const limited = await startAgent({ "limits.max_watchers_per_address": 1 });
  const index = (await limited.call("GET /v1/kv/a")).headers.get("x-consul-index");
  const waits = [1, 2].map(async () => limited.call(`GET /v1/kv/a?index=${index}&wait=60s`));
  const refused = await Promise.race(waits);
  expect(refused.status).toBe(429);
  await until("a write succeeds", async () => (await limited.call("PUT /v1/kv/a", "1")).text, { equals: "true" });
  expect((await Promise.all(waits)).map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 429]);
});
