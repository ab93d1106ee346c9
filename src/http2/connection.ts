import type { Clock, Timer } from "../base/index.ts";
import { FloodGuard } from "./flood-guard.ts";
import { FrameReader, type Settings } from "./frame-reader.ts";
import { FrameWriter } from "./frame-writer.ts";
import { ConnectionError, ERROR, SETTING } from "./frames.ts";
import type { Http2Limits } from "./limits.ts";
import { Streams, type StreamHandler } from "./streams.ts";

/** How long a closed connection waits for the client to close it too. To destroy it at once could discard the GOAWAY. */
const LINGER_MS = 2000;
const KEEP_ALIVE_PING = Buffer.from("liveness");

/** The part of `net.Socket` that a connection uses. Its owner handles `error`, which `close` follows. */
export interface Http2Socket {
  write(bytes: Uint8Array): boolean;
  end(): unknown;
  destroy(): unknown;
  on(event: "data", listener: (bytes: Buffer) => void): unknown;
  on(event: "drain" | "close", listener: () => void): unknown;
}

export interface ConnectionOptions {
  readonly clock: Clock;
  readonly limits: Http2Limits;
  readonly handler: StreamHandler;
  /** Says why the server closes the connection, except at a shutdown. */
  readonly onError: (reason: string) => void;
  readonly isPrefaceWithheld: () => boolean;
  /** Asks for a call of `flush` at the end of this turn of the event loop. */
  readonly requestFlush: (connection: Connection) => void;
  /** The same within a few milliseconds. */
  readonly requestLateFlush: (connection: Connection) => void;
  readonly onClosed: (connection: Connection) => void;
}

/** One client's connection: its socket, settings, pings and end. */
export class Connection {
  readonly #socket: Http2Socket;
  readonly #options: ConnectionOptions;
  readonly #writer = new FrameWriter(() => this.#scheduleFlush());
  readonly #reader: FrameReader;
  readonly #streams: Streams;
  readonly #pings: FloodGuard;
  readonly #settings: FloodGuard;
  /** `draining`: GOAWAY was sent. */
  #state: "open" | "draining" | "closed" = "open";
  /** The next deadline: of the preface, the keep-alive or the linger time. */
  #timer: Timer;
  #hasSettings = false;
  #hasSentPreface = false;
  #receivedAt = 0;
  #isFlushScheduled = false;
  #isSocketFull = false;

  constructor(socket: Http2Socket, options: ConnectionOptions) {
    const { clock, limits, handler } = options;
    const writer = this.#writer;
    this.#socket = socket;
    this.#options = options;
    this.#pings = new FloodGuard("pings", limits.pings, clock);
    this.#settings = new FloodGuard("SETTINGS frames", limits.settings, clock);
    writer.settings([
      [SETTING.maxConcurrentStreams, limits.streamsMax],
      [SETTING.maxHeaderListSize, limits.headerBytesMax],
    ]);
    const resets = new FloodGuard("stream resets", limits.resets, clock);
    const streams = new Streams({ handler, limits, writer, resets, scheduleFlush: () => this.#scheduleFlush() });
    this.#streams = streams;
    this.#reader = new FrameReader(
      {
        onHeaders: streams.onHeaders.bind(streams),
        onData: streams.onData.bind(streams),
        onReset: streams.onReset.bind(streams),
        onWindowUpdate: streams.onWindowUpdate.bind(streams),
        onSettings: this.#onSettings.bind(this),
        onPing: this.#onPing.bind(this),
      },
      limits.headerBytesMax,
    );
    this.#timer = clock.at(clock.now() + limits.prefaceTimeoutMs, () => this.#timeOut("no connection preface"));
    socket.on("data", (bytes) => this.#receive(bytes));
    socket.on("drain", () => {
      this.#isSocketFull = false;
      this.#scheduleFlush();
    });
    socket.on("close", () => this.#onSocketClosed());
  }

  flush(): void {
    const { outflow, lastId } = this.#streams;
    const isWithheld = !this.#hasSentPreface && lastId === 0 && this.#options.isPrefaceWithheld();
    if (this.#state !== "closed" && !this.#isSocketFull && !isWithheld) {
      this.#hasSentPreface = true;
      outflow.sendQueued();
      if (this.#writer.unsentBytes > 0) this.#isSocketFull = !this.#socket.write(this.#writer.take());
    }
    this.#isFlushScheduled = false;
    if (this.#state === "draining" && this.#streams.openCount === 0) this.#close();
    else if (!this.#isSocketFull && outflow.canSendQueued) this.#scheduleFlush();
  }

  /** Closes when the open streams have ended. GOAWAY tells the client that later ones can be retried elsewhere. */
  shutDown(): void {
    if (this.#state !== "open") return;
    this.#state = "draining";
    this.#streams.acceptedIdMax = this.#streams.lastId;
    this.#writer.goAway(this.#streams.lastId, ERROR.none, "");
  }

  #receive(bytes: Buffer): void {
    if (this.#state === "closed") return;
    this.#receivedAt = this.#options.clock.now();
    try {
      this.#reader.read(bytes);
      if (this.#writer.unsentBytes > this.#options.limits.unsentBytesMax)
        throw new ConnectionError(ERROR.enhanceYourCalm, "the client sends requests and reads no responses");
    } catch (cause) {
      if (!(cause instanceof ConnectionError)) throw cause;
      this.#fail(cause);
    }
  }

  #onSettings({ initialWindowSize, headerTableSize }: Settings): void {
    this.#settings.count();
    if (initialWindowSize !== undefined) this.#streams.onInitialWindowSize(initialWindowSize);
    if (headerTableSize !== undefined) this.#writer.confirmTableSize();
    this.#writer.settingsAck();
    if (!this.#hasSettings) this.#keepAlive();
    this.#hasSettings = true;
  }

  #onPing(payload: Uint8Array, isAck: boolean): void {
    if (isAck) return;
    this.#pings.permit(this.#writer.takeResponseFrameCount());
    this.#pings.count();
    this.#writer.pingAck(payload);
    this.#options.requestLateFlush(this);
  }

  #keepAlive(): void {
    const { clock, limits } = this.#options;
    const receivedAt = this.#receivedAt;
    const unlessReceived = (task: () => void) => () => (this.#receivedAt === receivedAt ? task() : this.#keepAlive());
    const ping = (): void => {
      this.#writer.ping(KEEP_ALIVE_PING);
      this.#after(
        limits.keepAliveMs,
        unlessReceived(() => this.#timeOut("no response to a ping")),
      );
    };
    this.#after(receivedAt + limits.keepAliveMs - clock.now(), unlessReceived(ping));
  }

  #timeOut(reason: string): void {
    this.#fail(new ConnectionError(ERROR.none, reason));
  }

  #fail({ code, message }: ConnectionError): void {
    const { lastId, acceptedIdMax } = this.#streams;
    this.#writer.goAway(Math.min(lastId, acceptedIdMax), code, message);
    this.#options.onError(message);
    this.#close();
  }

  #close(): void {
    this.#state = "closed";
    if (this.#writer.unsentBytes > 0) this.#socket.write(this.#writer.take());
    this.#streams.cancelAll();
    this.#after(LINGER_MS, () => this.#socket.destroy());
    this.#socket.end();
  }

  #onSocketClosed(): void {
    this.#state = "closed";
    this.#timer.cancel();
    this.#streams.cancelAll();
    this.#options.onClosed(this);
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#options.requestFlush(this);
  }

  #after(ms: number, task: () => void): void {
    const { clock } = this.#options;
    this.#timer.cancel();
    this.#timer = clock.at(clock.now() + ms, task);
  }
}
