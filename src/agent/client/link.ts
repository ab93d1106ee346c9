import { pause, repeat, type Clock, type Timer } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { parseHostPort, type Connections } from "../../transport/index.ts";
import type { MessageOf, StreamMessage } from "../protocol/messages.ts";
import { ServerConnection, type ServerEvents } from "./server-connection.ts";

const PING_MS = 3_000;
/** The connection in reserve is looked at in every tenth round. */
const RESERVE_ROUNDS = 10;
/** Machines that lose their server together do not come to the next one in the same moment. */
const HELLO_MS_MAX = 100;
const DIAL_MS_MAX = 300;
const DIAL_AGAIN_MS_MAX = 5_000;
const RESERVE_MS = { min: 1_000, max: 10_000 };
/** Where there is no second server, the tries become rarer, by this factor at most. */
const RESERVE_REST_MAX = 16;
/** A server without a leader for longer is left, if another one has a leader. */
const LEADERLESS_MS = 3_000;
/** A server that does not answer is asked whether it lives, and left if it does not say so. */
const DOUBT_MS = 400;
/** The same where there is no other server. */
const DOUBT_ALONE_MS = 5_000;
/** A server that was left still answers what it was asked, as nobody may send a write again. It is looked at this often. */
const LEFT_MS = 3_000;
const LONG_ALONE_MS = 3_000;
/** The server writes the departure before it closes the connection. */
const GOODBYE_MS = 2_000;
const GOODBYE_LOOK_MS = 10;

export interface LinkOptions {
  readonly clock: Clock;
  readonly random: () => number;
  readonly connections: Connections;
  /** HOST:PORT of servers' peer ports. Names are looked up for each connection. */
  readonly addresses: () => readonly string[];
  readonly hello: (server: ServerConnection) => Omit<MessageOf<"hello">, "kind">;
  readonly onMessage: (message: StreamMessage) => void;
  /** No server is connected. */
  readonly onAlone: () => void;
  /** The server that had taken this machine in is lost, or was left. */
  readonly onServerLost: () => void;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Keeps this machine connected with one server, and a second connection in reserve. */
export class Link {
  readonly #options: LinkOptions;
  #main: ServerConnection | undefined;
  /** The server has taken this machine in. */
  #isWelcome = false;
  #reserve: ServerConnection | undefined;
  #timer: Timer | undefined;
  #reserveTimer: Timer | undefined;
  #reserveRest = 1;
  #lastAddress = "";
  #failures = 0;
  #round = 0;
  #isStopped = false;
  /** When a server last spoke for this machine; before that, when it began to look for one. */
  #hadServerAt: number;
  readonly #waiting = new Set<() => void>();
  readonly #endRounds: () => void;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#hadServerAt = options.clock.now();
    this.#endRounds = repeat(options.clock, PING_MS, () => this.#look());
    this.#connect();
  }

  /** The server that speaks for this machine; undefined: none does. */
  get server(): ServerConnection | undefined {
    return this.#isWelcome ? this.#main : undefined;
  }

  /** No server has been there for some time, so the next one may take long. */
  get isLongDisconnected(): boolean {
    return this.server === undefined && this.#options.clock.now() - this.#hadServerAt > LONG_ALONE_MS;
  }

  /** The server, once there is one; undefined: there was none up to this time. */
  async serverUntil(end: number): Promise<ServerConnection | undefined> {
    const { clock } = this.#options;
    while (this.server === undefined && clock.now() < end && !this.#isStopped)
      await new Promise<void>((resolve) => {
        const go = (): void => {
          timer.cancel();
          this.#waiting.delete(go);
          resolve();
        };
        const timer = clock.at(end, go);
        this.#waiting.add(go);
      });
    return this.server;
  }

  /** Has the server prove that it lives while it owes an answer. Returns a function that ends this. */
  watch(server: ServerConnection): () => void {
    const { clock } = this.#options;
    let timer = clock.at(clock.now() + DOUBT_MS, () => {
      server.ping();
      const patienceMs = this.#reserve?.isReady === true ? DOUBT_MS : DOUBT_ALONE_MS;
      timer = clock.at(clock.now() + patienceMs, () => {
        if (server.isSilent) this.#leave(server, "it does not answer");
      });
    });
    return () => timer.cancel();
  }

  /** A connection of its own with the server at this address; undefined: there is none. */
  async dialOnce(address: string): Promise<ServerConnection | undefined> {
    return new Promise((resolve) => {
      const made = this.#dial(address, {
        onReady: resolve,
        onMessage: () => undefined,
        onClosed: () => {
          endPings();
          resolve(undefined);
        },
      });
      const endPings = repeat(this.#options.clock, PING_MS, () => made?.ping());
      if (made !== undefined) return;
      endPings();
      resolve(undefined);
    });
  }

  /** Has the server send what this machine lacks. */
  sayHello(): void {
    if (this.#main !== undefined) this.#hello(this.#main);
  }

  /** Tells the server that this machine stops: it is back within this time, or if that is 0, it leaves the cluster. */
  async sayGoodbye(awayMs: number): Promise<void> {
    const { server } = this;
    const { clock } = this.#options;
    this.#isStopped = true;
    if (server?.send({ kind: "bye", awayMs }) !== true) return;
    const end = clock.now() + GOODBYE_MS;
    while (!server.isClosed && clock.now() < end) await pause(clock, GOODBYE_LOOK_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#endRounds();
    this.#timer?.cancel();
    this.#reserveTimer?.cancel();
    this.#main?.close();
    this.#reserve?.close();
    for (const go of Array.from(this.#waiting)) go();
  }

  #connect(): void {
    const { clock, random } = this.#options;
    if (this.#isStopped || this.#main !== undefined) return;
    if (this.#reserve?.isReady === true) {
      const next = this.#reserve;
      [this.#main, this.#reserve] = [next, undefined];
      this.#timer = clock.at(clock.now() + random() * HELLO_MS_MAX, () => this.#hello(next));
      return;
    }
    const address = this.#nextAddress();
    this.#main = this.#dial(address, {
      onReady: (server) => this.#hello(server),
      onMessage: (server, message) => this.#onMessage(server, message),
      onClosed: (server, why) => this.#onClosed(server, why),
    });
    if (this.#main === undefined) this.#connectLater();
  }

  #connectLater(): void {
    const { clock, random, onAlone } = this.#options;
    onAlone();
    const waitMs = Math.min(DIAL_AGAIN_MS_MAX, DIAL_MS_MAX * 2 ** Math.max(0, this.#failures - 1));
    this.#timer?.cancel();
    this.#timer = clock.at(clock.now() + random() * waitMs, () => this.#connect());
  }

  #dial(address: string, events: ServerEvents): ServerConnection | undefined {
    const to = parseHostPort(address);
    return to === undefined ? undefined : new ServerConnection(to, this.#options, events);
  }

  /** Another one than the last, as far as there is one. */
  #nextAddress(): string {
    const all = [...new Set(this.#options.addresses())];
    const others = all.filter((address) => address !== this.#lastAddress);
    const candidates = others.length > 0 ? others : all;
    this.#lastAddress = candidates[Math.floor(this.#options.random() * candidates.length)] ?? "";
    return this.#lastAddress;
  }

  #hello(server: ServerConnection): void {
    if (server === this.#main) server.send({ kind: "hello", ...this.#options.hello(server) });
  }

  #onMessage(server: ServerConnection, message: StreamMessage): void {
    if (message.kind === "pong") this.#compare();
    if (message.kind === "leave" && server === this.#reserve) server.close();
    if (server !== this.#main) return;
    if (message.kind === "leave") return this.#goTo(message.to, server);
    // Whoever hears of the welcome may speak to the server at once.
    if (message.kind === "welcome") this.#isWelcome = true;
    this.#options.onMessage(message);
    if (message.kind !== "welcome") return;
    this.#failures = 0;
    this.#reserveRest = 1;
    this.#options.logger.info("This machine is connected with a server", { server: server.key.replace(/~.*/, "") });
    for (const go of Array.from(this.#waiting)) go();
    this.#keepReserve();
  }

  /** Lets go of the present server when the connection with the other one stands. Empty: there is no time for that. */
  #goTo(address: string, from: ServerConnection): void {
    const why = "it wants the machine to go to another one";
    if (address === "") return this.#leave(from, why);
    const former = this.#reserve;
    this.#reserve = this.#dial(address, {
      onReady: () => this.#leave(from, why),
      onMessage: (server, message) => this.#onMessage(server, message),
      onClosed: (server, reason) => this.#onClosed(server, reason),
    });
    former?.close();
  }

  #onClosed(server: ServerConnection, why: string): void {
    if (server === this.#reserve) {
      this.#reserve = undefined;
      this.#keepReserve();
    }
    if (server !== this.#main) return;
    // One lost server says little, as there is a next one.
    if (this.#isWelcome) this.#options.logger.info("This machine has lost its server", { why });
    else if (this.#failures === 1) this.#options.logger.warn("This machine reaches no server", { why });
    if (!this.#isWelcome) this.#failures += 1;
    this.#forgetMain();
    if (this.#reserve?.isReady === true) this.#connect();
    else this.#connectLater();
  }

  #forgetMain(): void {
    if (this.#isWelcome) {
      this.#hadServerAt = this.#options.clock.now();
      this.#options.onServerLost();
    }
    this.#timer?.cancel();
    this.#main = undefined;
    this.#isWelcome = false;
  }

  #keepReserve(): void {
    const { clock, random } = this.#options;
    this.#reserveTimer?.cancel();
    const waitMs = (RESERVE_MS.min + random() * (RESERVE_MS.max - RESERVE_MS.min)) * this.#reserveRest;
    this.#reserveTimer = clock.at(clock.now() + waitMs, () => {
      if (this.#isStopped || this.#reserve !== undefined || this.#main === undefined) return;
      const main = this.#main;
      this.#reserveRest = Math.min(RESERVE_REST_MAX, this.#reserveRest * 2);
      this.#reserve = this.#dial(this.#nextAddress(), {
        onReady: (server) => {
          if (server.key === main.key) server.close();
          else this.#reserveRest = 1;
        },
        onMessage: (server, message) => this.#onMessage(server, message),
        onClosed: (server, why) => this.#onClosed(server, why),
      });
    });
  }

  #look(): void {
    this.#round += 1;
    if (this.#main?.isSilent === true) this.#leave(this.#main, "it gives no sign of life");
    if (this.#reserve?.isSilent === true) this.#reserve.close();
    this.#main?.ping();
    const isLeaderless = (this.#main?.silenceMs ?? 0) >= LEADERLESS_MS;
    if (isLeaderless || this.#round % RESERVE_ROUNDS === 0) this.#reserve?.ping();
  }

  /** Goes over to the other server if it has a leader and the present one has none. */
  #compare(): void {
    const [main, reserve] = [this.#main, this.#reserve];
    if (main?.silenceMs === undefined || reserve?.silenceMs === undefined || !reserve.isReady) return;
    if (main.silenceMs >= LEADERLESS_MS && reserve.silenceMs < LEADERLESS_MS / 3) this.#leave(main, "it has no leader");
  }

  /** Goes on with the next server. Reads that wait for an answer are asked again there. */
  #leave(server: ServerConnection, why: string): void {
    if (server !== this.#main) return;
    const { logger } = this.#options;
    logger.info("This machine leaves its server", { why });
    this.#forgetMain();
    server.send({ kind: "left" });
    server.requests.endSome(why, ({ isRetriable }) => isRetriable);
    this.#closeLater(server);
    this.#connect();
  }

  /** A backup or a watch may take any time. */
  #closeLater(server: ServerConnection): void {
    const { clock } = this.#options;
    clock.at(clock.now() + LEFT_MS, () => {
      if (server.isSilent || server.requests.isIdle || this.#isStopped) return server.close();
      server.ping();
      this.#closeLater(server);
    });
  }
}
