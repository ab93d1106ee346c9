import { expect, test } from "bun:test";
import { ERROR, FLAG, FRAME, SETTING } from "./frames.ts";
import { encodeHeaders } from "./hpack-encoder.ts";
import { HTTP2_LIMITS } from "./limits.ts";
import type { Http2Stream } from "./stream.ts";
import {
  data,
  frame,
  OK,
  open,
  request,
  reset,
  settings,
  testHandler,
  TestServer,
  windowUpdate,
} from "./testing/peer.ts";

const { keepAliveMs } = HTTP2_LIMITS;

test("the responses of one turn leave in one write", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  for (let id = 1; id < 100; id += 2) peer.send(open(id, "/echo"), data(id, Buffer.from(`body ${id}`), true));
  await server.clock.settle();
  expect([peer.writeCount, String(peer.body(1)), String(peer.body(99))]).toEqual([1, "body 1", "body 99"]);
});

test("a new initial window size moves the window of an open stream, in both directions", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  const sentAfter = async (...frames) => {
    peer.send(...frames);
    await server.clock.settle();
    return peer.body(1).length;
  };
  expect(await sentAfter(windowUpdate(0, 1e7), request(1, "/bytes/3000000"), windowUpdate(1, 1e6))).toBe(1_065_535);
  expect(await sentAfter(settings([SETTING.initialWindowSize, 565_535]))).toBe(1_565_535);
  expect(await sentAfter(settings([SETTING.initialWindowSize, 465_535]), windowUpdate(1, 100_007))).toBe(1_565_542);
});

test("a client that sets its header table to 0 gets a size update, once", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  peer.send(settings([SETTING.headerTableSize, 0]), request(1, "/echo"), request(3, "/echo"));
  await server.clock.settle();
  expect(peer.of(FRAME.headers).map(({ payload }) => [...payload])).toEqual([[0x20, ...OK.bytes], [...OK.bytes]]);
});

test("a producer waits for a full socket, and its trailers follow the body", async () => {
  let written = 0;
  const trailers = encodeHeaders([["note", "x".repeat(20_000)]]);
  const server = new TestServer(async (stream) => {
    stream.respond(OK);
    for (; written < 100; written += 1) if (!stream.write(new Uint8Array(100_000))) await stream.untilDrained();
    stream.end(trailers);
  });
  const peer = server.connect();
  peer.isFull = true;
  peer.send(settings([SETTING.initialWindowSize, 1e8]), windowUpdate(0, 1e8), request(1));
  await server.clock.settle();
  expect(written).toBeLessThan(10);
  peer.isFull = false;
  peer.emit("drain");
  await server.clock.settle();
  expect(peer.body(1).length).toBe(1e7);
  expect(peer.frames.slice(-2).map(({ type, flags }) => [type, flags])).toEqual([
    [FRAME.headers, FLAG.endStream],
    [FRAME.continuation, FLAG.endHeaders],
  ]);
});

test("a small response passes a large one, and a stream whose window is closed", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  peer.send(request(1, "/bytes/5000000"), request(3, "/bytes/5000000"), windowUpdate(3, 1e7), request(5, "/bytes/9"));
  peer.send(windowUpdate(0, 40_000));
  await server.clock.settle();
  expect([1, 3, 5].map((id) => peer.isComplete(id))).toEqual([false, false, true]);
});

test("a reset, or the end of the connection, cancels a stream and ends its waits", async () => {
  const events: string[] = [];
  const server = new TestServer(async (stream: Http2Stream) => {
    stream.onCancel = () => events.push(`cancelled ${stream.head.path}`);
    stream.respond(OK);
    stream.write(new Uint8Array(100_000));
    await Promise.all([stream.untilDrained(), stream.body.untilUnread(1)]);
    events.push(`returned ${stream.head.path}`);
  });
  const peer = server.connect();
  peer.send(open(1, "/a"), open(3, "/b"), reset(1));
  await server.clock.settle();
  peer.destroy();
  await server.clock.settle();
  expect(events).toEqual(["cancelled /a", "returned /a", "cancelled /b", "returned /b"]);
  await server.passSeconds(1);
  expect(server.clock.timers.size).toBe(0);
});

test("a handler that fails resets its stream alone, and frames in flight for it are ignored", async () => {
  const server = new TestServer(async (stream) => {
    if (stream.head.path === "/fail") throw new Error("planted");
    await testHandler(stream);
  });
  const peer = server.connect();
  peer.send(open(1, "/fail"));
  await server.clock.settle();
  peer.send(data(1, Buffer.from("late")), frame(FRAME.headers, 5, 1), request(3, "/echo"));
  await server.clock.settle();
  expect([peer.resetCode(1), peer.of(FRAME.reset).length, peer.isComplete(3)]).toEqual([ERROR.internal, 1, true]);
});

test("an invalid authority is accepted", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  peer.send(request(1, "/echo", { ":authority": "#initially=[127.0.0.1:2379]" }));
  await server.clock.settle();
  expect(peer.isComplete(1)).toBe(true);
});

test("a shutdown serves the streams that were on their way, refuses later ones, and ends with the last", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  peer.send(open(1, "/echo"));
  peer.connection.shutDown();
  peer.send(request(3, "/echo"));
  await server.clock.settle();
  expect([peer.goAways, peer.isComplete(3)]).toEqual([[{ lastId: 2 ** 31 - 1, code: ERROR.none }], true]);
  peer.send(frame(FRAME.ping, FLAG.ack, 0, peer.of(FRAME.ping)[0].payload), request(5, "/echo"));
  await server.clock.settle();
  expect(peer.goAways[1]).toEqual({ lastId: 3, code: ERROR.none });
  expect([peer.resetCode(5), peer.isEnded]).toEqual([ERROR.refusedStream, false]);
  peer.send(data(1, Buffer.from("last"), true));
  await server.clock.settle();
  expect([String(peer.body(1)), peer.isEnded, peer.errors]).toEqual(["last", true, []]);
});

test("a client that does not respond cannot hold up a shutdown", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  peer.connection.shutDown();
  await server.passSeconds(3);
  expect([peer.goAways.length, peer.isDestroyed]).toEqual([2, true]);
});

test("a silent client gets pings, and is disconnected when it does not respond to one", async () => {
  const server = new TestServer(testHandler);
  const [alive, vanished, mute] = [server.connect(), server.connect(), server.connect(Buffer.from("PRI"))];
  await server.passSeconds(10);
  expect([mute.isDestroyed, alive.isDestroyed]).toEqual([true, false]);
  for (let round = 1; round <= 3; round += 1) {
    await server.clock.pass(keepAliveMs);
    await server.clock.pass(0);
    expect(alive.of(FRAME.ping)).toHaveLength(round);
    alive.send(frame(FRAME.ping, FLAG.ack, 0, Buffer.alloc(8)));
  }
  expect([alive.errors, vanished.errors, vanished.isDestroyed]).toEqual([[], ["no response to a ping"], true]);
});

test("a withheld preface is sent with the first response, or when the server is ready", async () => {
  const server = new TestServer(testHandler);
  server.server.withholdPreface(true);
  const [waiting, eager] = [server.connect(), server.connect()];
  await server.clock.settle();
  eager.send(request(1, "/echo"));
  await server.clock.settle();
  expect([waiting.frames, eager.frames[0].type, eager.isComplete(1)]).toEqual([[], FRAME.settings, true]);
  server.server.withholdPreface(false);
  await server.clock.settle();
  expect(waiting.frames[0].type).toBe(FRAME.settings);
});

test("a ping is acknowledged at once, but one after a response only later or before the next", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  const ackedAfter = async (...frames) => {
    peer.send(...frames);
    await server.clock.settle();
    return peer.of(FRAME.ping).map(({ payload }) => payload[0]);
  };
  const numbered = (number: number) => frame(FRAME.ping, 0, 0, Buffer.alloc(8, number));
  expect(await ackedAfter(numbered(1), request(1, "/echo"))).toEqual([1]);
  expect(await ackedAfter(numbered(2), request(3, "/echo"))).toEqual([1]);
  await server.clock.pass(50);
  expect(await ackedAfter(numbered(3))).toEqual([1, 2]);
  expect(await ackedAfter(numbered(4))).toEqual([1, 2, 3, 4]);
  await server.clock.pass(50);
  expect(await ackedAfter()).toEqual([1, 2, 3, 4]);
});

test("a large write's buffer is freed only when the socket is done with it, and no other write is in it", async () => {
  const server = new TestServer(testHandler);
  const peer = server.connect();
  const writes = [];
  const write = peer.write.bind(peer);
  peer.write = (bytes, onWritten?: () => void) => {
    const copy = new Uint8Array(bytes);
    writes.push({ bytes, copy, onWritten });
    return write(copy);
  };
  const bodies = [10, 20_000, 10, 10, 60_000, 5000, 40_000, 10].map((size, at) => Buffer.alloc(size, at + 1));
  peer.send(windowUpdate(0, 1e6));
  for (const [at, body] of bodies.entries()) {
    const id = 2 * at + 1;
    peer.send(open(id, "/echo"));
    for (let from = 0; from < body.length; from += 10_000)
      peer.send(data(id, body.subarray(from, from + 10_000), from + 10_000 >= body.length));
    await server.clock.settle();
  }
  expect(bodies.map((_, at) => peer.body(2 * at + 1))).toEqual(bodies);
  for (const { bytes, copy, onWritten } of writes) {
    expect(new Uint8Array(bytes)).toEqual(copy);
    onWritten?.();
  }
  expect(writes.filter(({ bytes }) => bytes.buffer.detached)).toHaveLength(3);
});
