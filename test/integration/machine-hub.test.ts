import { expect, test } from "bun:test";
import { RegistryCache } from "../../src/agent/client/registry-cache.ts";
import { messageFormat, readMessage } from "../../src/agent/protocol/messages.ts";
import { ClientAgentHub } from "../../src/agent/server/client-agents/hub.ts";
import { ByteReader, ByteWriter, format, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, nodeInput, registration } from "../../src/fsm/index.ts";
import { applyNext, restoreFrom } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { EMPTY_MEMBERSHIP } from "../../src/raft/index.ts";
import { FrameParser } from "../../src/transport/frame.ts";
import { machineId } from "../../src/transport/index.ts";

/** A server's hub with one machine, and what the machine gets. */
function begin(fsm) {
  const clock = createManualClock();
  const core = { committedMembership: EMPTY_MEMBERSHIP, membership: EMPTY_MEMBERSHIP, term: 1 };
  const status = () => ({ core, now: 0 });
  let events;
  const hub = new ClientAgentHub({
    clock,
    node: { status, observe: () => undefined, appliedLog: () => ({ pointAt: () => undefined }) },
    replica: {
      fsm,
      status,
      hasCaughtUp: () => true,
      write: async () => ({ kind: "refused", refusal: { kind: "no-leader" } }),
      freshness: () => ({ lineage: "c", ageMs: 0 }),
      lag: { state: "fresh", onChange: () => () => undefined },
      prepareRead: async () => ({ kind: "no-leader" }),
    },
    transport: { serveAgents: (given) => (events = given) },
    cluster: {
      clusterId: "c",
      epoch: { counter: 1, random: "00000000" },
      datacenter: "dc1",
      hasAccessControl: false,
      isAllowedByDefault: true,
    },
    reportToLeader: async () => undefined,
    onSent: () => undefined,
  });
  const [batches, answers] = [[], []];
  const peer = { name: "m1", id: machineId("key"), publicKey: "key" };
  const connection = {
    peer,
    queuedBytes: 0,
    sendFrame: (kind, write) => {
      const out = new ByteWriter();
      write(out);
      const reader = new ByteReader(out.finish());
      if (kind === "answer") answers.push([reader.u53(), reader.bytes().length]);
      return true;
    },
    sendPrepared: (frame) => {
      const messages = [...new FrameParser(2 ** 23).push(frame)].map(({ body }) => readMessage(body));
      batches.push(...messages.filter(({ kind }) => kind === "rows"));
    },
  };
  events.onReady(connection, peer);
  const say = (kind, body) => events.onFrame(connection, { kind, body });
  return { clock, hub, batches, answers, say, connection };
}

const HELLO = { kind: "hello", protocol: 1, version: "1", address: "a", meta: [], lineage: "", index: 0 };
const change = (fsm, at) => applyNext(fsm, registration(nodeInput(`n${at}`, { address: "a" })));

test("a cache that is larger than the queue of a connection goes out as fast as the machine reads", async () => {
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "registry-convert" });
  for (let at = 0; at < 5000; at += 1) change(fsm, at);
  const { clock, hub, batches, say, connection } = begin(fsm);
  const pass = async () => {
    for (let turn = 0; turn < 50; turn += 1) {
      clock.advance(50);
      await Promise.resolve();
    }
  };
  connection.queuedBytes = 40 * 1024 * 1024;
  say("agent", format.encode(messageFormat, HELLO));
  await pass();
  expect(batches).toHaveLength(1);
  connection.queuedBytes = 0;
  await pass();
  expect([batches.length > 2, batches.at(-1).hasMore]).toEqual([true, false]);
  hub.stop();
});

test("a machine that reads slowly while the state is replaced gets the new one, and no mixture", async () => {
  const [fsm, ahead] = ["old", "new"].map((name, at) => {
    const made = createKonsulFsm();
    applyNext(made, { kind: "registry-convert" });
    for (let count = 0; count < 3000 + at; count += 1) change(made, `${name}${count}`);
    return made;
  });
  const { clock, hub, batches, say, connection } = begin(fsm);
  connection.queuedBytes = 20 * 1024 * 1024;
  say("agent", format.encode(messageFormat, HELLO));
  clock.advance(1000);
  restoreFrom(fsm, ahead, 100_000);
  clock.advance(1000);
  connection.queuedBytes = 0;
  clock.advance(1000);
  const machine = createKonsulFsm({ watchWindow: 1 });
  const copy = new RegistryCache({
    clock: { now: () => 0 },
    fsm: machine,
    onFollowed: () => undefined,
    onUnreadable: () => undefined,
  });
  for (const batch of batches) {
    copy.take(batch);
    if (copy.index === fsm.stateIndex) expect(machine.registry.nodeNames()).toEqual(fsm.registry.nodeNames());
  }
  expect(copy.index).toBe(fsm.stateIndex);
  hub.stop();
});

test("a machine that gets a cache while the state is replaced still hears of all later changes", () => {
  const [fsm, ahead] = [2000, 2001].map((count) => {
    const made = createKonsulFsm();
    applyNext(made, { kind: "registry-convert" });
    for (let at = 0; at < count; at += 1) change(made, at);
    return made;
  });
  const { clock, hub, batches, say } = begin(fsm);
  say("agent", format.encode(messageFormat, HELLO));
  restoreFrom(fsm, ahead, 100_000);
  clock.advance(2000);
  expect(batches.at(-1)).toMatchObject({ to: fsm.stateIndex });
  change(fsm, "new");
  clock.advance(1000);
  expect(batches.at(-1)).toMatchObject({ to: fsm.stateIndex });
  hub.stop();
});

test("a server without a leader does not say of a token that there is none", () => {
  const { clock, hub, answers, say } = begin(createKonsulFsm());
  say(
    "call",
    new ByteWriter()
      .u53(1)
      .text("rights")
      .bytes(utf8("a".repeat(64)))
      .finish(),
  );
  clock.advance(10);
  expect(answers).toEqual([[1, 0]]);
  hub.stop();
});
