import { expect, test } from "bun:test";
import { readMessage } from "../../src/agent/protocol/messages.ts";
import { unpackRows } from "../../src/agent/protocol/packed-rows.ts";
import { RegistryFeed } from "../../src/agent/server/client-agents/registry-feed.ts";
import { createPrng } from "../../src/base/index.ts";
import { createKonsulFsm, nodeInput, registration } from "../../src/fsm/index.ts";
import { answersOf } from "../../src/fsm/testing/answers.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { randomRegistryCommand } from "../../src/fsm/testing/registry-commands.ts";
import { FrameParser } from "../../src/transport/frame.ts";
import { seedsOf } from "../fuzz.ts";

const turn = async () => new Promise((resolve) => void setImmediate(resolve));

/** A clock in the test's hand. */
function manualClock() {
  let [now, due] = [0, [] as { at: number; task: () => void }[]];
  const clock = {
    now: () => now,
    wall: () => now,
    defer: (task: () => void) => void setImmediate(task),
    at: (at, task) => {
      const entry = { at, task };
      due.push(entry);
      return { cancel: () => void (due = due.filter((one) => one !== entry)) };
    },
  };
  const pass = (ms: number) => {
    now += ms;
    for (const one of due.filter(({ at }) => at <= now)) {
      due = due.filter((other) => other !== one);
      one.task();
    }
  };
  return { clock, pass };
}

/** A machine's copy. It takes frames as they come from the wire. */
function createCopy() {
  const fsm = createKonsulFsm({ watchWindow: 1 });
  let waiting = [];
  const take = (frame: Uint8Array) => {
    for (const { body } of new FrameParser(2 ** 23).push(frame)) {
      const { from, to, hasMore, rows } = readMessage(body);
      if (from > fsm.stateIndex) throw new Error(`changes from ${fsm.stateIndex} to ${from} are missing`);
      waiting.push(...unpackRows(rows));
      if (hasMore) continue;
      const isWhole = from === 0;
      if (isWhole || to > fsm.stateIndex) fsm.takeRows({ index: to, rows: waiting, isWhole });
      waiting = [];
    }
  };
  return { fsm, take };
}

const registryOf = (fsm) => {
  const { registry, services, stateIndex } = answersOf(fsm);
  return { registry, services, stateIndex };
};

test("caches that come, go to another server and come back have the servers' registry", async () => {
  for (const seed of seedsOf(4)) {
    const prng = createPrng(seed);
    const { clock, pass } = manualClock();
    const servers = Array.from({ length: 2 }, () => {
      const fsm = createKonsulFsm();
      applyNext(fsm, { kind: "registry-convert" });
      const live = new Set<(frame: Uint8Array) => void>();
      const send = (frame) => Array.from(live, (take) => take(frame)).length;
      return { fsm, live, feed: new RegistryFeed({ clock, fsm, send, onReset: () => undefined }) };
    });
    const copies = Array.from({ length: 4 }, createCopy);
    for (let round = 0; round < 30; round += 1) {
      for (let count = prng.between(0, 6); count > 0; count -= 1) {
        const command = randomRegistryCommand(prng);
        for (const { fsm } of servers) applyNext(fsm, command);
      }
      pass(prng.between(0, 300));
      if (prng.between(0, 1) === 0) await turn();
      const [copy, server] = [prng.pick(copies), prng.pick(servers)];
      for (const { live } of servers) live.delete(copy.take);
      if (prng.between(0, 4) > 0)
        await server.feed.catchUp(copy.fsm.stateIndex, copy.take, () => void server.live.add(copy.take));
    }
    const last = randomRegistryCommand(prng);
    for (const { fsm } of servers) applyNext(fsm, last);
    for (const copy of copies)
      if (!servers.some(({ live }) => live.has(copy.take)))
        await servers[0].feed.catchUp(copy.fsm.stateIndex, copy.take, () => void servers[0].live.add(copy.take));
    pass(1000);
    await turn();
    for (const { fsm } of copies) {
      const [is, wanted] = [registryOf(fsm), registryOf(servers[0].fsm)];
      expect([seed, is.registry, is.services]).toEqual([seed, wanted.registry, wanted.services]);
    }
  }
});

async function feedFor(agents: { count: number }) {
  const { clock, pass } = manualClock();
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "registry-convert" });
  const delays: number[] = [];
  const send = (_, since) => {
    delays.push(clock.now() - since);
    return agents.count;
  };
  const feed = new RegistryFeed({ clock, fsm, send, onReset: () => undefined });
  const change = async () => {
    applyNext(fsm, registration(nodeInput("n", { address: `${fsm.stateIndex}` })));
    await turn();
  };
  return { feed, delays, change, pass };
}

test.each([
  [1, 200, 0],
  [33, 200, 0],
  [100, 82, 25],
  [1667, 6, 400],
  [10_000, 6, 400],
  [0, 6, 400],
])("with %d client agents, 200 changes in 2 s take %d batches and wait up to %d ms", async (count, batches, waitMs) => {
  const { delays, change, pass } = await feedFor({ count });
  for (let ms = 0; ms < 2000; ms += 1) {
    if (ms % 10 === 0) await change();
    pass(1);
  }
  expect(delays).toHaveLength(batches);
  expect(delays[0]).toBe(0);
  expect(Math.max(...delays)).toBeLessThanOrEqual(waitMs);
});

test("the first client agent does not wait for a batch that was held while there was none", async () => {
  const { feed, delays, change } = await feedFor({ count: 0 });
  await change();
  await change();
  expect(delays).toEqual([0]);
  await feed.catchUp(0, createCopy().take, () => undefined);
  await turn();
  expect(delays).toEqual([0, 0]);
});

test("a change that no frame can hold reaches the machines as a full sync", async () => {
  const { clock, pass } = manualClock();
  const fsm = createKonsulFsm();
  const [frames, resets] = [[] as Uint8Array[], [] as true[]];
  const feed = new RegistryFeed({
    clock,
    fsm,
    send: (frame) => void frames.push(frame),
    onReset: () => void resets.push(true),
  });
  applyNext(fsm, { kind: "registry-convert" });
  pass(5000);
  await turn();
  frames.length = resets.length = 0;
  const prng = createPrng(1);
  const noise = () => String.fromCharCode(...Array.from({ length: 500 }, () => prng.between(0x4e00, 0x9f00)));
  const meta = () => Array.from({ length: 60 }, (_, at) => [`k${at}`, noise()] as const);
  for (let at = 0; at < 200; at += 1) applyNext(fsm, registration(nodeInput(`n${at}`, { address: "a", meta: meta() })));
  pass(5000);
  await turn();
  await turn();
  expect([frames.length, resets.length]).toEqual([0, 1]);
  const copy = createCopy();
  await feed.catchUp(0, copy.take, () => undefined);
  expect(copy.fsm.registry.nodes()).toHaveLength(200);
  feed.stop();
});
