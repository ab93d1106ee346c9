import {
  copyBytes,
  freeBuffer,
  GREETING_MS,
  PAUSE_MS,
  type Claim,
  type Holder,
  type Rejection,
  type Timer,
} from "../base/index.ts";
import { FloodGuard } from "./flood-guard.ts";
import { FrameReader, type Settings } from "./frame-reader.ts";
import { FrameWriter } from "./frame-writer.ts";
import { ConnectionError, FRAME_BYTES_MAX, ERROR, SETTING, UINT31_MAX, type ErrorCode } from "./frames.ts";
import { Streams, type StreamParts } from "./streams.ts";

/** How long a closed connection waits for the client to close it too. To destroy it at once could discard the GOAWAY. */
const LINGER_MS = 2000;
const KEEP_ALIVE_PING = Buffer.from("liveness");
const GOAWAY_PING = Buffer.from("shutdown");
/** The final GOAWAY follows the first after a round trip, or after this time. */
const ROUND_TRIP_MS_MAX = 1000;

/** The part of `net.Socket` that a connection uses. Its owner handles `error`, which `close` follows. */
export interface Http2Socket {
  /** `onWritten`: the socket no longer needs the bytes. */
  write(bytes: Uint8Array, onWritten?: () => void): boolean;
  end(): unknown;
  destroy(): unknown;
  pause(): unknown;
  resume(): unknown;
  on(event: "data", listener: (bytes: Buffer) => void): unknown;
  on(event: "drain" | "close", listener: () => void): unknown;
}

export interface ConnectionOptions extends StreamParts {
  /** The connection's place in the budget. It keeps its deadline until the preface is complete. */
  readonly claim: Claim;
  /** Says why the server closes the connection, except at a shutdown. */
  readonly onError: (reason: string) => void;
  readonly isPrefaceWithheld: () => boolean;
  /** Asks for a call of `flush` at the end of this turn of the event loop. */
  readonly requestFlush: (connection: Connection) => void;
  /** Asks for a later call of `acknowledgePing`. */
  readonly requestPingAck: (connection: Connection) => void;
  /** Asks for a call of `account` at the end of this turn. */
  readonly requestAccounting: (connection: Connection) => void;
  /** Must call `receive` with them. */
  readonly onBytes: (connection: Connection, bytes: Buffer) => void;
  readonly onClosed: (connection: Connection) => void;
}

/** One client's connection: its socket, settings, pings and end. */
export class Connection implements Holder {
  readonly address: string;
  readonly streams: Streams;
  readonly #socket: Http2Socket;
  readonly #options: ConnectionOptions;
  readonly #writer = new FrameWriter(() => this.#scheduleFlush());
  readonly #reader: FrameReader;
  readonly #pings: FloodGuard;
  readonly #settings: FloodGuard;
  /** What waits for the socket, and an incomplete header block. */
  readonly #bytes: Claim;
  /** `leaving`: the first GOAWAY was sent. `draining`: the final one. */
  #state: "open" | "leaving" | "draining" | "closed" = "open";
  /** The next deadline: of the keep-alive, the final GOAWAY or the linger time. */
  #timer: Timer | undefined;
  #hasSettings = false;
  #hasSentPreface = false;
  #receivedAt = 0;
  #isFlushScheduled = false;
  /** The size of the write that has filled the socket; 0: it has room. */
  #blockedBytes = 0;
  #isPaused = false;
  #waitingPing: Uint8Array | undefined;

  constructor(socket: Http2Socket, options: ConnectionOptions) {
    const { clock, limits } = options;
    const writer = this.#writer;
    this.#socket = socket;
    this.#options = options;
    this.address = options.address;
    this.#bytes = options.budget.buffered_bytes.open(this);
    this.#pings = new FloodGuard("pings", limits.pings, clock);
    this.#settings = new FloodGuard("SETTINGS frames", limits.settings, clock);
    writer.settings([
      [SETTING.maxConcurrentStreams, limits.streamsMax],
      [SETTING.maxHeaderListSize, limits.headerBytesMax],
    ]);
    const resets = new FloodGuard("stream resets", limits.resets, clock);
    const streams = new Streams({
      ...options,
      writer,
      resets,
      scheduleFlush: () => this.#scheduleFlush(),
      requestAccounting: () => options.requestAccounting(this),
    });
    this.streams = streams;
    this.#reader = new FrameReader(
      {
        onHeaders: streams.onHeaders.bind(streams),
        onData: streams.onData.bind(streams),
        onReset: streams.onReset.bind(streams),
        onWindowUpdate: streams.onWindowUpdate.bind(streams),
        onSettings: this.#onSettings.bind(this),
        onPing: this.#onPing.bind(this),
      },
      limits,
    );
    socket.on("data", (bytes) => options.onBytes(this, bytes));
    socket.on("drain", () => {
      this.#blockedBytes = 0;
      this.#bytes.resume();
      options.requestAccounting(this);
      this.#scheduleFlush();
    });
    socket.on("close", () => this.#onSocketClosed());
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  /** What has arrived, and waits for its turn. */
  get backlogBytes(): number {
    return this.isClosed ? 0 : this.#reader.backlogBytes;
  }

  /** Reads frames for at most this credit, and returns what it has spent. */
  receive(bytes: Buffer, credit: number): number {
    if (this.isClosed) return 0;
    const options = this.#options;
    this.#receivedAt = options.clock.now();
    try {
      const spent = this.#reader.read(bytes, credit);
      if (this.#writer.unsentBytes > options.limits.unsentBytesMax)
        throw new ConnectionError(ERROR.enhanceYourCalm, "the client sends requests and reads no responses");
      if (this.#reader.openBlockBytes + this.#bytes.amount > 0) options.requestAccounting(this);
      this.#pauseIf(this.backlogBytes > 0);
      return spent;
    } catch (cause) {
      if (!(cause instanceof ConnectionError)) throw cause;
      this.#fail(cause);
      return credit;
    }
  }

  flush(): void {
    const { outflow, lastId } = this.streams;
    const isWithheld = !this.#hasSentPreface && lastId === 0 && this.#options.isPrefaceWithheld();
    if (!this.isClosed && this.#blockedBytes === 0 && !isWithheld) {
      this.#hasSentPreface = true;
      outflow.sendQueued();
      const { unsentBytes } = this.#writer;
      if (unsentBytes > 0 && !this.#write(this.#writer.take())) this.#blockedBytes = unsentBytes;
    }
    this.#isFlushScheduled = false;
    if (this.#blockedBytes > 0) this.#options.requestAccounting(this);
    if (this.#state === "draining" && this.streams.openCount === 0) this.#close();
    else if (this.#blockedBytes === 0 && outflow.canSendQueued) this.#scheduleFlush();
  }

  /** A large buffer is freed at once, so that the next one is in memory that needs no page faults. */
  #write(frames: Uint8Array): boolean {
    return this.#socket.write(frames, frames.length > FRAME_BYTES_MAX ? () => freeBuffer(frames.buffer) : undefined);
  }

  acknowledgePing(): void {
    if (this.#waitingPing !== undefined && !this.isClosed) this.#writer.pingAck(this.#waitingPing);
    this.#waitingPing = undefined;
  }

  /** Tells the budget what the connection and its streams hold, and what they wait for. */
  account(): void {
    this.streams.account();
    if (this.isClosed) return;
    const { claim } = this.#options;
    if (!this.streams.isIdle) claim.resume();
    else if (this.#hasSettings) claim.idle();
    const bytes = this.#bytes;
    const unsentBytes = this.#blockedBytes === 0 ? 0 : this.#blockedBytes + this.#writer.unsentBytes;
    const { openBlockBytes } = this.#reader;
    if (unsentBytes + openBlockBytes === 0) return bytes.release();
    if (!bytes.isWaiting && unsentBytes > 0) bytes.wait("the client to read its connection", PAUSE_MS);
    else if (!bytes.isWaiting) bytes.wait("the rest of a header block", GREETING_MS);
    bytes.force(unsentBytes + openBlockBytes);
  }

  /**
   * Closes when the open streams have ended. The first GOAWAY stops the client, and the final one says which of its
   * streams can be retried elsewhere (RFC 9113, 6.8). Those in between are served, because proxies do not retry.
   */
  shutDown(): void {
    if (this.#state !== "open") return;
    this.#state = "leaving";
    this.#writer.goAway(UINT31_MAX, ERROR.none, "");
    this.#writer.ping(GOAWAY_PING);
    this.#after(ROUND_TRIP_MS_MAX, () => this.#sendFinalGoAway());
  }

  /** Frees the socket at once, so the GOAWAY may be lost. */
  evict({ reason }: Rejection): void {
    if (!this.isClosed) this.#closeWith(ERROR.enhanceYourCalm, reason);
    this.#socket.destroy();
  }

  #sendFinalGoAway(): void {
    this.#state = "draining";
    this.streams.acceptedIdMax = this.streams.lastId;
    this.#writer.goAway(this.streams.lastId, ERROR.none, "");
    this.#keepAlive();
  }

  #pauseIf(isDue: boolean): void {
    if (isDue === this.#isPaused) return;
    this.#isPaused = isDue;
    if (isDue) this.#socket.pause();
    else this.#socket.resume();
  }

  #onSettings({ initialWindowSize, headerTableSize }: Settings): void {
    this.#settings.count();
    if (initialWindowSize !== undefined) this.streams.onInitialWindowSize(initialWindowSize);
    if (headerTableSize !== undefined) this.#writer.confirmTableSize();
    this.#writer.settingsAck();
    if (this.#hasSettings) return;
    this.#hasSettings = true;
    this.#options.requestAccounting(this);
    if (this.#state === "open") this.#keepAlive();
  }

  #onPing(payload: Uint8Array, isAck: boolean): void {
    if (isAck) return this.#state === "leaving" && GOAWAY_PING.equals(payload) ? this.#sendFinalGoAway() : undefined;
    const responseCount = this.#writer.takeResponseFrameCount();
    this.#pings.permit(responseCount);
    this.#pings.count();
    // Only a ping that a response has caused waits, and only one, as gRPC's clients have no more in flight.
    const mayWait = responseCount > 0 && this.#waitingPing === undefined;
    this.acknowledgePing();
    if (!mayWait) return this.#writer.pingAck(payload);
    this.#waitingPing = copyBytes(payload);
    this.#options.requestPingAck(this);
  }

  #keepAlive(): void {
    const { clock, limits } = this.#options;
    const receivedAt = this.#receivedAt;
    const unlessReceived = (task: () => void) => () => (this.#receivedAt === receivedAt ? task() : this.#keepAlive());
    const ping = (): void => {
      this.#writer.ping(KEEP_ALIVE_PING);
      this.#after(
        limits.keepAliveMs,
        unlessReceived(() => this.#fail(new ConnectionError(ERROR.none, "no response to a ping"))),
      );
    };
    this.#after(receivedAt + limits.keepAliveMs - clock.now(), unlessReceived(ping));
  }

  #fail({ code, message }: ConnectionError): void {
    this.#options.onError(message);
    this.#closeWith(code, message);
  }

  #closeWith(code: ErrorCode, reason: string): void {
    const { lastId, acceptedIdMax } = this.streams;
    this.#writer.goAway(Math.min(lastId, acceptedIdMax), code, reason);
    this.#close();
  }

  #close(): void {
    this.#state = "closed";
    if (this.#writer.unsentBytes > 0) this.#socket.write(this.#writer.take());
    this.streams.cancelAll();
    this.#after(LINGER_MS, () => this.#socket.destroy());
    this.#options.claim.idle();
    this.#pauseIf(false);
    this.#socket.end();
  }

  #onSocketClosed(): void {
    this.#state = "closed";
    this.#timer?.cancel();
    this.streams.cancelAll();
    this.#bytes.release();
    this.#options.onClosed(this);
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#options.requestFlush(this);
  }

  #after(ms: number, task: () => void): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timer = clock.at(clock.now() + ms, task);
  }
}
