// FUZZ_SECONDS makes each test run that long with new seeds. FUZZ_SEED repeats one.
import { expect, test } from "bun:test";
import { damage, forSeeds, randomBytes } from "../../test/fuzz.ts";
import type { Prng } from "../base/index.ts";
import { ConnectionError, FLAG, FRAME, PREFACE, SETTING } from "./frames.ts";
import { HpackDecoder } from "./hpack-decoder.ts";
import {
  data,
  frame,
  OK,
  open,
  ping,
  request,
  requestBlock,
  reset,
  settings,
  testHandler,
  TestServer,
  uint32,
  windowUpdate,
} from "./testing/peer.ts";

test("damaged frames end at most their connection, and leave no handler, timer or claim behind", async () => {
  await forSeeds(300, async (random) => {
    let running = 0;
    const failures: unknown[] = [];
    const server = new TestServer(
      async (stream) => {
        running += 1;
        await testHandler(stream).catch((cause) => failures.push(cause));
        running -= 1;
      },
      { streamsMax: 8, unreadBytesMax: 100_000, queuedBytesMax: 100_000, largeReadBytesMax: 1 },
      { streams: random.pick([6, 100]), buffered_bytes: random.pick([100_000, 1e9]) },
    );
    const [peer, other] = [server.connect(new Uint8Array()), server.connect()];
    other.send(open(1, "/echo"));
    const bytes = Buffer.concat([PREFACE, settings(), ...randomFrames(random)]);
    for (let at = 0; at < bytes.length;) {
      const size = random.pick([1, 9, 100, 20_000, 70_000]);
      peer.send(bytes.subarray(at, (at += size)));
      if (random.chance(0.3)) await server.clock.pass(random.pick([0, 0, 500]));
      if (random.chance(0.01)) peer.connection.shutDown();
    }
    other.send(data(1, Buffer.from("x"), true));
    await server.clock.settle();
    peer.destroy();
    other.destroy();
    await server.passSeconds(1);
    expect([running, failures, server.clock.timers.size, server.used]).toEqual([0, [], 0, 0]);
    if (server.rejections.length === 0) expect(other.isComplete(1)).toBe(true);
  });
});

function randomFrames(random: Prng): Uint8Array[] {
  let last = 1;
  const next = () => (last += 2);
  const id = () => Math.max(3, last - 2 * random.between(0, 3));
  const size = () => random.pick([0, 1, 100, 16_384]);
  const path = () => random.pick(["/echo", "/wait", "/bytes/10", "/bytes/90000"]);
  const makers = [
    () => open(next(), path(), random.chance(0.2) ? { "content-length": String(size()) } : {}),
    () => request(next(), path()),
    () => data(id(), new Uint8Array(size()), random.chance(0.2)),
    () => data(id(), new Uint8Array(16_384)),
    () => frame(FRAME.data, FLAG.padded, id(), Buffer.from([2, 1, 0, 0])),
    () => Buffer.concat([frame(FRAME.headers, 0, next()), frame(FRAME.continuation, 4, last, requestBlock(path()))]),
    () => frame(FRAME.headers, 0x2c, next(), Buffer.from([1, ...uint32(id()), 0, ...requestBlock(path()), 0])),
    () => reset(id()),
    () => windowUpdate(random.pick([0, id()]), random.pick([1, 30_000, 30_000, 2 ** 29])),
    () => settings([random.pick([SETTING.initialWindowSize, SETTING.headerTableSize]), size()]),
    ping,
  ];
  const rest = Array.from({ length: 40 }, () => {
    if (random.chance(0.01)) return frame(random.between(0, 12), random.between(0, 64), id(), randomBytes(random, 9));
    const bytes = random.pick(makers)();
    return random.chance(0.03) ? damage(random, bytes) : bytes;
  });
  return [open(3, "/echo"), ...rest];
}

test("a client that keeps to the windows gets every byte back, and the server keeps to the client's", async () => {
  await forSeeds(25, async (random) => {
    const sizes = [1, 5, 40_000, 150_000];
    const server = new TestServer(
      async (stream) => {
        stream.respond(OK);
        while (!stream.body.isEnded || stream.body.unread.length > 0) {
          await stream.body.untilUnread(random.pick(sizes));
          if (!stream.write(stream.body.consume(random.pick([30_000, Infinity])))) await stream.untilDrained();
        }
        stream.end();
      },
      { largeReadBytesMax: 200_000 },
    );
    const peer = server.connect();
    const streams = [1, 3, 5, 7].map((id) => {
      peer.send(open(id));
      const body = Buffer.alloc(random.between(0, 300_000), randomBytes(random, 251));
      return { id, body, sent: 0, isEnded: false, mayStillSend: 65_535, opened: 0 };
    });
    let [initial, connectionWindow, seen] = [65_535, 65_535, 0];
    for (let round = 0; !streams.every(({ id }) => peer.isComplete(id)); round += 1) {
      if (round > 2000) throw new Error("The transfer is stuck");
      const stream = random.pick(streams);
      const size = Math.min(stream.body.length - stream.sent, stream.mayStillSend, random.pick([7, 16_384, 16_384]));
      if (!stream.isEnded) {
        stream.isEnded = stream.sent + size === stream.body.length;
        peer.send(data(stream.id, stream.body.subarray(stream.sent, (stream.sent += size)), stream.isEnded));
        stream.mayStillSend -= size;
      }
      const [more, moreOfStream] = [random.between(1, 30_000), random.between(1, 30_000)];
      await server.clock.settle();
      for (const { type, id, payload } of peer.frames.slice(seen)) {
        const one = streams.find((other) => other.id === id);
        if (one !== undefined && type === FRAME.windowUpdate) one.mayStillSend += payload.readUInt32BE(0);
        if (one === undefined || type !== FRAME.data || payload.length === 0) continue;
        one.opened -= payload.length;
        connectionWindow -= payload.length;
        expect(Math.min(connectionWindow, initial + one.opened)).toBeGreaterThanOrEqual(0);
      }
      seen = peer.frames.length;
      if (random.chance(0.05)) peer.send(settings([SETTING.initialWindowSize, (initial = random.between(0, 100_000))]));
      peer.send(windowUpdate(0, more), windowUpdate(stream.id, moreOfStream));
      connectionWindow += more;
      stream.opened += moreOfStream;
    }
    expect(streams.map(({ id, body }) => peer.body(id).equals(body))).toEqual([true, true, true, true]);
    expect([peer.errors, peer.of(FRAME.reset)]).toEqual([[], []]);
  });
});

test("a damaged header block is decoded within the limit, or is a connection error", async () => {
  const blocks = [
    "828684418cf1e3c2e5f23a6ba0ab90f4ff",
    "3fe11f5886a8eb10649cbf",
    "408825a849e95ba97d7f8925a849e95bb8e8b4bfbebe",
  ];
  await forSeeds(3000, (random) => {
    const decoder = new HpackDecoder(200);
    try {
      for (let count = 0; count < 100; count += 1) {
        const valid = Buffer.from(random.pick(blocks), "hex");
        const block = random.chance(0.2) ? damage(random, valid) : valid;
        const fields = decoder.decode(block, 0, block.length);
        if (fields === "too-large") continue;
        expect(fields.reduce((sum, { name, value }) => sum + name.length + value.length + 32, 0)).toBeLessThan(201);
      }
    } catch (cause) {
      if (!(cause instanceof ConnectionError)) throw cause;
    }
  });
});
