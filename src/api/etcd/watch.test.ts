import { describe, expect, test } from "bun:test";
import { seedsOf } from "../../../test/fuzz.ts";
import { createPrng, fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, OutputGate } from "../../fsm/index.ts";
import { PAGE } from "./past-events.ts";
import { Event, WatchRequest, WatchResponse } from "./messages.ts";
import { decode, encode } from "./protobuf.ts";
import { WatchStream } from "./watch.ts";

/** Lets everything else run. */
const turn = async () => Bun.sleep(0);

/** A stream of watches, whose client reads when the test lets it. */
function world() {
  const fsm = createKonsulFsm();
  const responses = [];
  const state = { hasRoom: true, permissions: Promise.resolve() };
  const call = {
    context: {
      clock: { now: () => 0, at: () => ({ cancel: () => undefined }), defer: (task) => void turn().then(task) },
      replica: {
        fsm,
        retractions: { hasErasure: () => false },
        watchSlots: { take: () => () => undefined },
      },
    },
    caller: {
      gate: OutputGate.OPEN,
      demand: async () => state.permissions,
      release: () => undefined,
    },
    countMessage: () => undefined,
    denial: () => undefined,
    readable: async () => undefined,
    header: (revision = fsm.keysChangedAt) => ({ revision }),
  };
  const session = new WatchStream(call, {
    send: (response) => responses.push(response),
    sendParts: (parts) => responses.push(decode(WatchResponse, Buffer.concat(parts))),
    fail: (failure) => expect.unreachable(String(failure)),
    hasRoom: () => state.hasRoom,
    untilRoom: async () => {
      while (!state.hasRoom) await turn();
    },
  });
  const take = async (request) => session.take(decode(WatchRequest, encode(WatchRequest, request)));
  const write = (command) =>
    fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time: 0, data: encodeCommand(command) });
  return { fsm, responses, state, session, take, write };
}

test("a watch does not begin if its client goes away while its permissions are looked up", async () => {
  const { fsm, responses, state, session, take } = world();
  const permissions = Promise.withResolvers<void>();
  state.permissions = permissions.promise;
  const taken = take({ create_request: { key: utf8("a"), prev_kv: true } });
  session.stop();
  permissions.resolve();
  await taken;
  // Each write would read the row that it replaces, for nobody.
  expect([responses, fsm.changes.wantsBefore]).toEqual([[], false]);
});

test("no progress is reported while a watch starts in the future", async () => {
  const { responses, session, take, write } = world();
  const put = () => write({ kind: "kv-set", key: utf8("other"), value: utf8("v"), flags: 0n });
  const notify = async () => {
    await take({ progress_request: {} });
    for (let tick = 0; tick < 5; tick += 1) session.tick();
    return responses.splice(0).flatMap(({ created, header }) => (created ? [] : [header.revision]));
  };
  put();
  await take({ create_request: { key: utf8("a"), start_revision: 2, progress_notify: true } });
  expect(await notify()).toEqual([]);
  put();
  expect(await notify()).toEqual([2, 2]);
});

describe("whatever a client reads when,", () => {
  test("a watch sends no page before there is room for it", async () => {
    const { responses, state, take, write } = world();
    for (let at = 0; at < 3 * PAGE; at += 1) write({ kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n });
    const sent = () => responses.reduce((sum, { events = [] }) => sum + events.length, 0);
    state.hasRoom = false;
    await take({ create_request: { key: utf8("k"), start_revision: 1 } });
    for (let turns = 0; turns < 100; turns += 1) await turn();
    write({ kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n });
    await turn();
    expect(sent()).toBe(0);
    state.hasRoom = true;
    while (sent() < 3 * PAGE + 1) await turn();
  });

  test.each(seedsOf(4))("each watch gets every event once, and in order (seed %p)", async (seed) => {
    const prng = createPrng(seed);
    const { fsm, responses, state, session, take, write } = world();
    const happened = [];
    fsm.changes.onChange(({ index, key }) => happened.push(`${index} ${fromUtf8(key)}`));
    const from = [];
    const name = () => utf8(`k/${prng.between(0, 9)}`);
    const put = () => write({ kind: "kv-set", key: name(), value: utf8("v"), flags: 0n });
    put();
    for (let step = 0; step < 300; step += 1) {
      const what = prng.between(0, 100);
      if (what < 60) put();
      else if (what < 65) write({ kind: "kv-delete-prefix", prefix: utf8("k/"), limit: 100, whenMore: "slice" });
      else if (what < 68) for (let many = 0; many < 1100; many += 1) put();
      else if (what < 80) state.hasRoom = !state.hasRoom;
      else if (what < 85 && from.length < 5) {
        const start_revision = prng.between(1, fsm.keysChangedAt + 3);
        from.push(start_revision);
        await take({ create_request: { key: utf8("k/"), range_end: utf8("k0"), start_revision } });
      } else if (what < 90) await take({ progress_request: {} });
      else await turn();
    }
    state.hasRoom = true;
    // No progress is reported below the start of a watch.
    for (let more = 0; more < 3; more += 1) put();
    await take({ progress_request: {} });
    const last = fsm.keysChangedAt;
    const isDone = () => responses.some(({ watch_id, header }) => watch_id === -1 && header.revision === last);
    while (!isDone()) await turn();
    session.stop();
    const got = from.map(() => []);
    // A progress notice tells each watch that there is that everything before it was sent.
    const promised = from.map(() => 0);
    const overtaken = [];
    for (const { watch_id, header, created, events = [] } of responses) {
      if (created === true) promised[watch_id] = 0;
      else if (watch_id === -1) promised.fill(header.revision);
      for (const event of events) {
        const { kv } = event instanceof Uint8Array ? decode(Event, event) : event;
        if (kv.mod_revision <= promised[watch_id]) overtaken.push(kv.mod_revision);
        got[watch_id].push(`${kv.mod_revision} ${fromUtf8(kv.key)}`);
      }
    }
    expect(overtaken).toEqual([]);
    const wanted = from.map((start) => happened.filter((event) => Number.parseInt(event, 10) >= start));
    expect(got).toEqual(wanted);
  });
});
