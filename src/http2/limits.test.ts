import { expect, test } from "bun:test";
import { ERROR, FLAG, FRAME } from "./frames.ts";
import { HTTP2_LIMITS, type Http2Limits } from "./limits.ts";
import {
  data,
  frame,
  open,
  ping,
  request,
  requestBlock,
  reset,
  settings,
  testHandler,
  TestServer,
  windowUpdate,
  type Peer,
} from "./testing/peer.ts";

const LIMITS: Http2Limits = {
  ...HTTP2_LIMITS,
  streamsMax: 100,
  headerBlockBytesMax: 100_000,
  resets: { burst: 200, perSecond: 20 },
  pings: { burst: 50, perSecond: 5 },
  settings: { burst: 50, perSecond: 5 },
  largeReadBytesMax: 2 * 1024 * 1024,
  unreadBytesMax: 500_000,
  queuedBytesMax: 1_000_000,
};
const FULL = new Uint8Array(16_384);

const times = (count: number, make: (id: number) => unknown) =>
  Array.from({ length: count }, (_, at) => make(2 * at + 1)).flat();
const closed = (reason: string) => ({ errors: [reason], goAway: ERROR.enhanceYourCalm });
const resets = (code: number) => ({ errors: [], goAway: undefined, resets: [code] });

/** For each limit: frames beyond it, and the outcome. */
const FLOODS = {
  streamsMax: [
    ["open streams", times(101, (id) => open(id)), resets(ERROR.refusedStream)],
    [
      "cancelled streams that still work",
      times(101, (id) => [open(id, "/hang"), reset(id)]),
      resets(ERROR.refusedStream),
    ],
  ],
  headerBlockBytesMax: [
    [
      "empty CONTINUATION frames",
      [frame(FRAME.headers, 0, 1, requestBlock("/")), ...times(2000, () => frame(FRAME.continuation, 0, 1))],
      closed("a header block exceeds 100000 bytes"),
    ],
  ],
  resets: [
    ["resets", times(201, (id) => [open(id), reset(id)]), closed("too many stream resets")],
    ["provoked resets", times(201, (id) => [open(id), windowUpdate(id, 0)]), closed("too many stream resets")],
  ],
  pings: [["pings", times(51, ping), closed("too many pings")]],
  settings: [["settings", times(51, () => settings()), closed("too many SETTINGS frames")]],
  unreadBytesMax: [
    ["unread requests", times(31, (id) => [open(id), data(id, FULL)]), resets(ERROR.enhanceYourCalm)],
    ["bytes beyond a window", [open(1), ...times(4, () => data(1, FULL))], resets(ERROR.flowControl)],
  ],
  queuedBytesMax: [["unread responses", times(3, (id) => request(id, "/bytes/600000")), resets(ERROR.refusedStream)]],
} as const;

function outcomeOf(peer: Peer) {
  const codes = new Set(peer.of(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0)));
  return { errors: peer.errors, goAway: peer.goAways[0]?.code, resets: [...codes] };
}

test.each(Object.values(FLOODS).flat())(
  "a flood of %s is refused, and others are served",
  async (_, frames, outcome) => {
    const server = new TestServer(testHandler, LIMITS);
    const [flooder, other] = [server.connect(), server.connect()];
    flooder.send(...frames);
    other.send(request(1, "/bytes/5"));
    await server.clock.settle();
    expect(outcomeOf(flooder)).toMatchObject(outcome);
    expect([other.isComplete(1), other.errors]).toEqual([true, []]);
  },
);

test("a client that sends requests and never reads its socket is disconnected", async () => {
  const server = new TestServer(testHandler, { ...LIMITS, unsentBytesMax: 10_000 });
  const peer = server.connect();
  peer.isFull = true;
  for (let id = 1; id < 2000; id += 2) {
    peer.send(request(id, "/bytes/0"));
    if (id % 100 === 1) await server.clock.settle();
  }
  expect(outcomeOf(peer)).toMatchObject(closed("the client sends requests and reads no responses"));
});

test("of the requests that are running when the queue fills, only those with large responses are reset", async () => {
  const server = new TestServer(testHandler, LIMITS);
  const peer = server.connect();
  peer.send(open(1, "/echo"), open(3, "/echo"), request(5, "/bytes/2000000"));
  peer.send(data(1, FULL), data(1, FULL, true), data(3, Buffer.from("small"), true));
  await server.clock.settle();
  peer.send(windowUpdate(0, 100));
  await server.clock.settle();
  expect([peer.resetCode(1), String(peer.body(3))]).toEqual([ERROR.enhanceYourCalm, "small"]);
});

test("a client may cancel all its streams at once, again and again", async () => {
  const server = new TestServer(testHandler, LIMITS);
  const peer = server.connect();
  for (let round = 0; round < 5; round += 1) {
    peer.send(...times(100, (id) => open(round * 200 + id)), ...times(100, (id) => reset(round * 200 + id)));
    await server.clock.pass(5000);
  }
  expect(outcomeOf(peer)).toEqual({ errors: [], goAway: undefined, resets: [] });
});

test("a ping after each response is no flood", async () => {
  const server = new TestServer(testHandler, LIMITS);
  const peer = server.connect();
  for (let id = 1; id < 400; id += 2) {
    peer.send(request(id, "/bytes/1"), ping());
    await server.clock.settle();
  }
  expect([peer.errors, peer.of(FRAME.ping).length]).toEqual([[], 200]);
});

test("large requests get their windows in turn", async () => {
  const server = new TestServer(testHandler, LIMITS);
  const peer = server.connect();
  const granted = () => [...new Set(peer.of(FRAME.windowUpdate).map(({ id }) => id))].slice(1);
  peer.send(...times(4, (id) => [open(id, "/echo"), data(id, FULL), data(id, FULL)]));
  await server.clock.settle();
  expect(granted()).toEqual([1, 3]);
  peer.send(data(1, FULL, true), reset(3));
  await server.clock.settle();
  expect(granted()).toEqual([1, 3, 5, 7]);
});

test("too large headers fail only their request, and keep the table in step", async () => {
  const server = new TestServer(testHandler, LIMITS);
  const peer = server.connect();
  const references = Buffer.from(`\x40\x01a\x7e${"x".repeat(126)}${"\xbe".repeat(200)}`, "latin1");
  const withEntry = Buffer.concat([requestBlock("/echo"), Buffer.of(0xbe)]);
  peer.send(open(1), frame(FRAME.headers, FLAG.endHeaders, 3, references), data(3, FULL));
  peer.send(frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, 5, withEntry));
  await server.clock.settle();
  expect([3, 5].map((id) => peer.status(id))).toEqual(["431", "200"]);
  expect([peer.errors, peer.resetCode(1)]).toEqual([[], undefined]);
});
