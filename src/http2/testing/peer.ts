// A client that sends raw frames to a server, on a socket and a clock that the test controls.
import { EventEmitter } from "node:events";
import { Budget, GREETING_MS, type Clock, type Rejection, type Resource } from "../../base/index.ts";
import { FLAG, FRAME, PREFACE } from "../frames.ts";
import { HpackDecoder } from "../hpack-decoder.ts";
import { encodeHeaders } from "../hpack-encoder.ts";
import { HTTP2_LIMITS, type Http2Limits } from "../limits.ts";
import { Http2Server, type Http2Connection } from "../server.ts";
import type { StreamHandler } from "../streams.ts";

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

export const OK = encodeHeaders([[":status", "200"]]);

export class TestClock implements Clock {
  #now = 0;
  #deferred: (() => void)[] = [];
  readonly timers = new Set<{ at: number; task: () => void }>();
  now = (): number => this.#now;
  wall = (): number => this.#now;
  defer = (task: () => void): void => void this.#deferred.push(task);

  at(at: number, task: () => void): { cancel: () => void } {
    const timer = { at, task };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  /** Runs promises and deferred tasks until none is left. */
  async settle(): Promise<void> {
    for (let turns = 0; turns < 100_000; turns += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#deferred.length === 0) return;
      for (const task of this.#deferred.splice(0)) task();
    }
    throw new Error("The server never comes to rest");
  }

  async pass(ms: number): Promise<void> {
    this.#now += ms;
    for (const timer of Array.from(this.timers)) if (timer.at <= this.#now && this.timers.delete(timer)) timer.task();
    await this.settle();
  }
}

export class Peer extends EventEmitter {
  readonly frames: Frame[] = [];
  readonly errors: string[] = [];
  writeCount = 0;
  isEnded = false;
  isDestroyed = false;
  /** The socket reports that its buffer is full. */
  isFull = false;
  isPaused = false;
  connection: Http2Connection;

  write(bytes: Uint8Array): boolean {
    this.writeCount += 1;
    const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < all.length;) {
      const end = at + 9 + all.readUIntBE(at, 3);
      const [type, flags, id] = [all.readUInt8(at + 3), all.readUInt8(at + 4), all.readUInt32BE(at + 5)];
      this.frames.push({ type, flags, id, payload: all.subarray(at + 9, end) });
      at = end;
    }
    return !this.isFull;
  }

  end(): void {
    this.isEnded = true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  destroy(): void {
    if (!this.isDestroyed) this.emit("close");
    this.isDestroyed = true;
  }

  send(...parts: readonly Uint8Array[]): void {
    this.emit("data", Buffer.concat(parts));
  }

  of(type: number, id?: number): Frame[] {
    return this.frames.filter((one) => one.type === type && (id === undefined || one.id === id));
  }

  body(id: number): Buffer {
    return Buffer.concat(this.of(FRAME.data, id).map(({ payload }) => payload));
  }

  status(id: number): string | undefined {
    const block = this.of(FRAME.headers, id)[0]?.payload;
    return block && new HpackDecoder(Infinity).decode(block, 0, block.length)[0].value;
  }

  isComplete(id: number): boolean {
    return this.frames.some((one) => one.id === id && one.type <= FRAME.headers && (one.flags & FLAG.endStream) !== 0);
  }

  resetCode(id: number): number | undefined {
    return this.of(FRAME.reset, id)[0]?.payload.readUInt32BE(0);
  }

  get goAways(): { lastId: number; code: number }[] {
    return this.of(FRAME.goAway).map(({ payload }) => ({
      lastId: payload.readUInt32BE(0),
      code: payload.readUInt32BE(4),
    }));
  }
}

export class TestServer {
  readonly clock = new TestClock();
  readonly server: Http2Server;
  readonly budget: Budget;
  readonly rejections: Rejection[] = [];
  readonly #handler: StreamHandler;

  constructor(
    handler: StreamHandler,
    limits: Partial<Http2Limits> = {},
    budget: Partial<Record<Resource, number>> = {},
  ) {
    this.budget = new Budget({
      clock: this.clock,
      limitOf: (resource) => budget[resource] ?? 2 ** 40,
      onRejection: (rejection) => this.rejections.push(rejection),
    });
    this.server = new Http2Server(this.clock, this.budget.ports.etcd, { ...HTTP2_LIMITS, ...limits });
    this.#handler = handler;
  }

  /** Of all resources. */
  get used(): number {
    return this.budget.shares.reduce((sum, { used }) => sum + used, 0);
  }

  connect(greeting: Uint8Array = Buffer.concat([PREFACE, settings()])): Peer {
    const peer = new Peer();
    const claim = this.budget.ports.etcd.connections.take({ address: "", evict: (why) => peer.connection.evict(why) });
    if (claim === undefined) return Object.assign(peer, { isDestroyed: true });
    claim.wait("a preface", GREETING_MS);
    peer.on("close", () => claim.release());
    peer.connection = this.server.accept(peer, {
      address: "",
      claim,
      handler: this.#handler,
      onRefused: (stream) => stream.end(encodeHeaders([[":status", "429"]])),
      onError: (reason) => peer.errors.push(reason),
    });
    peer.send(greeting);
    return peer;
  }

  /** In steps, since the budget takes a jump of the clock for a pause of the process. */
  async passSeconds(seconds: number): Promise<void> {
    await this.clock.settle();
    for (let quarter = 0; quarter < 4 * seconds; quarter += 1) await this.clock.pass(250);
  }
}

export function frame(type: number, flags: number, id: number, payload: Uint8Array = new Uint8Array()): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, ...uint32(id)]);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, payload]);
}

export function uint32(value: number): Buffer {
  return Buffer.from([value >>> 24, value >>> 16, value >>> 8, value]);
}

export function requestBlock(path: string, more: Readonly<Record<string, string>> = {}): Uint8Array {
  return encodeHeaders(Object.entries({ ":method": "POST", ":scheme": "http", ":path": path, ...more })).bytes;
}

/** A request whose body follows. */
export const open = (id: number, path = "/", more = {}): Buffer =>
  frame(FRAME.headers, FLAG.endHeaders, id, requestBlock(path, more));
/** A request without a body. */
export const request = (id: number, path = "/", more = {}): Buffer =>
  frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, id, requestBlock(path, more));
export const data = (id: number, bytes: Uint8Array, isLast = false): Buffer =>
  frame(FRAME.data, isLast ? FLAG.endStream : 0, id, bytes);
export const reset = (id: number): Buffer => frame(FRAME.reset, 0, id, uint32(8));
export const windowUpdate = (id: number, bytes: number): Buffer => frame(FRAME.windowUpdate, 0, id, uint32(bytes));
export const ping = (): Buffer => frame(FRAME.ping, 0, 0, Buffer.alloc(8));
export const settings = (...entries: readonly (readonly [number, number])[]): Buffer =>
  frame(FRAME.settings, 0, 0, Buffer.from(entries.flatMap(([name, value]) => [0, name, ...uint32(value)])));

/** `/echo` returns the body, `/bytes/N` sends N bytes, `/hang` never returns, and others wait for their cancellation. */
export const testHandler: StreamHandler = async (stream) => {
  const [, route, size] = stream.head.path.split("/");
  if (route === "hang") return new Promise(() => undefined);
  if (route !== "echo" && route !== "bytes") return new Promise((resolve) => (stream.onCancel = resolve));
  if (route === "echo") await stream.body.untilUnread(1024 * 1024);
  stream.respond(OK);
  stream.write(route === "echo" ? stream.body.consume(Infinity) : new Uint8Array(Math.min(Number(size) || 0, 1e7)));
  stream.end();
};
