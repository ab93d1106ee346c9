// A client agent's connections to servers, by role:
//
// - main: gets the `hello`. From its `welcome` on it is active: it takes the requests, and feeds the caches. When it is
//   lost or left, a ready standby becomes the main connection; otherwise the next address is dialed.
// - standby: is only pinged. It is replaced when it closes or is silent, and when it is stale while a leader is known.
// - suspect: a main connection that fell silent. Its server may only be overloaded, like all the others, so it goes on
//   reporting this machine. It is the main one again if it responds before another server's `welcome`, which releases it.
// - probe: one to each other server while the main one is cut off. The first that is fresh becomes the main one.
//
// A released connection has no role. It finishes its requests, and is then closed.
//
// Invariants:
// - A connection has at most one role, and a closed one has none.
// - There is no suspect beside an active server, and no probe beside a fresh one.
// - A standby that has responded is at another server than the active connection.
// - Only the main connection gets a `hello`, and only its messages reach the caches.
import { backoffMs, repeat, STALE_MS, type Clock, type LogIndex, type Timer } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { parseHostPort } from "../../transport/index.ts";
import { datacenterMismatch, type MessageOf, type StreamMessage } from "../protocol/messages.ts";
import { AddressRotation, type AddressRotationOptions } from "./address-rotation.ts";
import { FailureLog } from "./failure-log.ts";
import { Probes } from "./probes.ts";
import { ServerConnection, type Dialer } from "./server-connection.ts";

const PING_MS = 3_000;
/** Only a pong confirms the cache. */
export const NORMAL_AGE_MS = PING_MS + 2_000;
/** The standby connection is pinged in every tenth round. */
const STANDBY_ROUNDS = 10;
/** Jitter, so that the agents of a failed server do not all arrive at the next one at once. */
const HELLO_MS_MAX = 100;
const BACKOFF_MS = { min: 300, max: 5_000 };
/** The connect timeout. The kernel's own is minutes. It is longer after failures, since the servers may be slow. */
const CONNECT_MS = { min: 2_000, max: 5_000 };
const STANDBY_MS = { min: 1_000, max: 10_000 };
const URGENT_STANDBY_MS = { min: 0, max: 150 };
/** Without a second server, the search for a standby backs off by this factor at most. */
const STANDBY_BACKOFF_MAX = 16;
/** A state counts as newer only by this much. When a quorum is lost, all servers turn stale at about the same time. */
export const FRESHER_MS = STALE_MS / 2;
/** A server that owes a response for this long is pinged, and left if it owes the pong for as long. */
const SUSPECT_MS = 400;
/** The time for the pong without a standby. */
const SUSPECT_ALONE_MS = 5_000;
const LONG_DISCONNECTED_MS = 3_000;
const LAGGING = "does not keep up with the leader";

export interface LinkOptions extends Dialer, AddressRotationOptions {
  readonly clock: Clock;
  readonly hello: (server: ServerConnection) => Omit<MessageOf<"hello">, "kind">;
  readonly onMessage: (message: StreamMessage) => void;
  /** No server is connected. */
  readonly onAlone: () => void;
  /** The active server was lost or left. */
  readonly onServerLost: () => void;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Keeps a client agent connected to one server, with a standby connection to another. */
export class Link {
  /** Connection attempts that have failed in a row, and the cause of the last. */
  failures = 0;
  lastFailure = "";
  readonly #options: LinkOptions;
  #main: ServerConnection | undefined;
  #hello: MessageOf<"hello"> | undefined;
  /** The main server has accepted the `hello`. */
  #isWelcome = false;
  #standby: ServerConnection | undefined;
  #suspect: ServerConnection | undefined;
  readonly #probes: Probes;
  #seen = { lineage: "", index: 0 };
  #timer: Timer | undefined;
  #standbyTimer: Timer | undefined;
  #standbyBackoff = 1;
  readonly #addresses: AddressRotation;
  #round = 0;
  /** The connection that stayed when one with newer credentials failed. */
  #keptWithOldCredentials: ServerConnection | undefined;
  #state: "running" | "departing" | "stopped" = "running";
  /** When the last server was lost; before that, when the agent started. */
  #hadServerAt: number;
  readonly #waiting = new Set<() => void>();
  readonly #stopPings: () => void;
  readonly #failureLog: FailureLog;

  constructor(options: LinkOptions) {
    [this.#options, this.#failureLog] = [options, new FailureLog(options)];
    this.#addresses = new AddressRotation(options);
    this.#probes = new Probes({
      ...options,
      dial: (address, onReady) => this.#dial(address, onReady, CONNECT_MS.max),
      others: () => [this.#main, this.#standby].filter((server) => server !== undefined),
    });
    this.#hadServerAt = options.clock.now();
    this.#stopPings = repeat(options.clock, PING_MS, () => this.#pingAll());
    this.#connect();
  }

  /** The active server; undefined: there is none. */
  get server(): ServerConnection | undefined {
    return this.#isWelcome ? this.#main : undefined;
  }

  /** The main connection, even if it has not sent a `hello`. */
  get connection(): ServerConnection | undefined {
    return this.#main?.isReady === true ? this.#main : undefined;
  }

  /** The connections by role, for checks of the invariants. */
  get roles(): Readonly<Record<string, ServerConnection | readonly ServerConnection[] | undefined>> {
    return { main: this.#main, standby: this.#standby, suspect: this.#suspect, probes: this.#probes.open };
  }

  /** Whether no server has accepted the reloaded credentials, so that the agent depends on its present connection. */
  get areCredentialsRejected(): boolean {
    return this.#main?.isOutdated === true && this.#main === this.#keptWithOldCredentials;
  }

  get addressCount(): number {
    return new Set(this.#options.addresses()).size;
  }

  /** Whether the next server may take long to come. */
  get isLongDisconnected(): boolean {
    if (this.server !== undefined) return false;
    return this.addressCount === 0 || this.#options.clock.now() - this.#hadServerAt > LONG_DISCONNECTED_MS;
  }

  /** Waits for an active server; undefined: there was none by this time. */
  async serverUntil(end: number): Promise<ServerConnection | undefined> {
    const { clock } = this.#options;
    while (this.server === undefined && clock.now() < end && this.#state === "running")
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          timer.cancel();
          this.#waiting.delete(wake);
          resolve();
        };
        const timer = clock.at(end, wake);
        this.#waiting.add(wake);
      });
    return this.server;
  }

  /** Checks that the server is alive while it owes a response. Returns the function that cancels the check. */
  watch(server: ServerConnection): () => void {
    const { clock } = this.#options;
    let timer = clock.at(clock.now() + SUSPECT_MS, () => {
      server.ping();
      const waitMs = this.#standby?.isReady === true ? SUSPECT_MS : SUSPECT_ALONE_MS;
      const pingedAt = clock.now();
      // The pong that the server owes by then may be that of a later ping.
      timer = clock.at(pingedAt + waitMs, () => {
        if (server.heardAt < pingedAt) this.#leaveIfSilent(server);
      });
    });
    return () => timer.cancel();
  }

  /** The highest state index that a response of the current lineage had. */
  get seenIndex(): LogIndex {
    return this.#seen.index;
  }

  /** Whether this server has not yet applied what another one has shown to this agent's clients. */
  isBehind({ lineage, stateIndex }: ServerConnection): boolean {
    return lineage === this.#seen.lineage && stateIndex !== undefined && stateIndex < this.#seen.index;
  }

  /** Opens a separate connection, which the caller must close. The result is a string if that fails: the cause. */
  async dialOnce(address: string): Promise<ServerConnection | string> {
    const to = parseHostPort(address);
    if (to === undefined) return "it is not HOST:PORT";
    return new Promise((resolve) => {
      const server = new ServerConnection(
        to,
        { ...this.#options, timeoutMs: CONNECT_MS.max },
        { onReady: resolve, onMessage: () => undefined, onClosed: (_, why) => resolve(why) },
      );
      server.closeWhen(() => server.silentMs >= SUSPECT_ALONE_MS);
    });
  }

  /** Tries this address next, without the backoff. */
  connectTo(address: string): void {
    this.#addresses.prefer(address);
    if (this.#isWelcome) return;
    const attempt = this.#main;
    this.#forgetMain();
    attempt?.close();
    this.#connect();
  }

  /** Begins a new pass over the addresses, without the backoff. */
  onNewAddresses(): void {
    this.#addresses.restart();
    this.#connect();
  }

  /** Has the server send what the cache lacks. */
  sayHello(): void {
    if (this.#main !== undefined) this.#sendHello(this.#main);
  }

  /** From now on no `hello` is sent, since it would register the node again, and connections are retried quickly. */
  beginDeparture(): void {
    [this.#state, this.failures] = ["departing", 0];
    if (this.#main === undefined) this.#connect();
  }

  /** Continues with another server. Reads that wait for a response are retried there. */
  leave(server: ServerConnection, why: string): void {
    if (server !== this.#main) return;
    this.#abandon(server, why);
    this.#release(server);
    this.#connect();
  }

  stop(): void {
    this.#state = "stopped";
    this.#stopPings();
    this.#probes.stop();
    this.#timer?.cancel();
    this.#standbyTimer?.cancel();
    for (const server of [this.#main, this.#standby, this.#suspect]) server?.close();
    for (const wake of Array.from(this.#waiting)) wake();
  }

  #connect(): void {
    const { clock, random } = this.#options;
    if (this.#state === "stopped" || this.#main !== undefined || this.addressCount === 0) return;
    if (this.#standby?.isReady === true) {
      const next = this.#standby;
      [this.#main, this.#standby] = [next, undefined];
      this.#timer = clock.at(clock.now() + random() * HELLO_MS_MAX, () => this.#sendHello(next));
      return;
    }
    this.#main = this.#dial(this.#addresses.next(), (server) => this.#sendHello(server));
    if (this.#main === undefined) this.#connectLater();
  }

  #connectLater(): void {
    const { clock, random, onAlone } = this.#options;
    onAlone();
    const steps = this.#state === "departing" ? 0 : Math.max(0, this.failures - 1);
    const waitMs = backoffMs(BACKOFF_MS, steps);
    this.#timer?.cancel();
    this.#timer = clock.at(clock.now() + random() * waitMs, () => this.#connect());
  }

  #dial(
    address: string,
    onReady: (server: ServerConnection) => void,
    timeoutMs = this.failures < this.addressCount ? CONNECT_MS.min : CONNECT_MS.max,
  ): ServerConnection | undefined {
    const to = parseHostPort(address);
    if (to === undefined) return undefined;
    return new ServerConnection(
      to,
      { ...this.#options, timeoutMs },
      {
        onReady,
        onMessage: (server, message) => this.#onMessage(server, message),
        onClosed: (server, why) => this.#onClosed(server, why),
      },
    );
  }

  #sendHello(server: ServerConnection): void {
    if (server !== this.#main || this.#state !== "running") return;
    this.#hello = { kind: "hello", ...this.#options.hello(server) };
    // The pong precedes the welcome, and tells how old the server's state is.
    server.ping();
    server.send(this.#hello);
    // A standby may have died since its last ping.
    this.watch(server);
  }

  #onMessage(server: ServerConnection, message: StreamMessage): void {
    if (server === this.#suspect && !server.isStale) this.#resume(server);
    if (message.kind === "pong") this.#onPong(server);
    if (message.kind === "answer") this.#noteIndex(server, message.stateIndex ?? 0);
    if (server !== this.#main) return;
    if (message.kind === "leave") this.#moveTo(message.to, server);
    else if (message.kind === "welcome") this.#onWelcome(server, message);
    // The next welcome is followed by all the state that is dropped here.
    else if (this.#isWelcome || message.kind === "pong") this.#options.onMessage(message);
  }

  #noteIndex({ lineage }: ServerConnection, index: LogIndex): void {
    if (lineage === this.#seen.lineage) this.#seen.index = Math.max(this.#seen.index, index);
  }

  #onWelcome(server: ServerConnection, welcome: MessageOf<"welcome">): void {
    const { logger, onMessage } = this.#options;
    // Its catalog may be hours old, so it is the last resort.
    if (server.isLagging && this.failures < this.addressCount - 1) return server.close(`it ${LAGGING}`);
    const mismatch = this.#hello && datacenterMismatch(this.#hello, welcome);
    if (mismatch !== undefined) {
      this.#onClosed(server, mismatch);
      return server.closeWhen(() => true);
    }
    const [configured, { datacenter }] = [this.#hello?.datacenter, welcome];
    if (configured !== undefined && configured.toLowerCase() !== datacenter.toLowerCase())
      logger.warn("The servers' datacenter differs, and applies: correct the setting", { configured, datacenter });
    // Whoever is told of the welcome may use the server at once.
    [this.#isWelcome, this.failures, this.#standbyBackoff] = [true, 0, 1];
    if (welcome.lineage !== this.#seen.lineage || welcome.history === "differs")
      this.#seen = { lineage: welcome.lineage, index: 0 };
    this.#setSuspect(undefined);
    onMessage(welcome);
    logger.info("Connected to a server", { server: server.key.replace(/~.*/, "") });
    for (const wake of Array.from(this.#waiting)) wake();
    this.#keepStandby();
  }

  /** Leaves the server once the connection to the other one is ready. Empty address: there is no time for that. */
  #moveTo(address: string, from: ServerConnection, why = "it asked this agent to move"): void {
    if (address === "") return this.leave(from, why);
    const former = this.#standby;
    this.#standby = this.#dial(address, () => this.leave(from, why));
    former?.close();
  }

  #onClosed(server: ServerConnection, why: string): void {
    const { logger } = this.#options;
    if (server === this.#suspect) this.#suspect = undefined;
    if (server === this.#standby) {
      if (this.#main?.isOutdated === true && !server.isOutdated) {
        this.#keptWithOldCredentials = this.#main;
        this.#failureLog.warn("Cannot connect with the new credentials: the old connection stays", server.address, why);
      }
      this.#standby = undefined;
      this.#keepStandby();
    }
    if (server !== this.#main) return;
    if (this.#isWelcome && this.#state !== "departing") logger.info("Lost the connection to the server", { why });
    if (!this.#isWelcome) this.#failureLog.note(server.address, why, this.failures);
    if (!this.#isWelcome) [this.failures, this.lastFailure] = [this.failures + 1, why];
    this.#forgetMain();
    if (this.#standby?.isReady === true) this.#connect();
    else this.#connectLater();
  }

  #forgetMain(): void {
    if (this.#isWelcome) {
      this.#hadServerAt = this.#options.clock.now();
      this.#options.onServerLost();
    }
    this.#timer?.cancel();
    [this.#main, this.#isWelcome] = [undefined, false];
  }

  /** If the main server is cut off, all others may be too, so only the first attempts are quick. */
  get #isStandbyUrgent(): boolean {
    return this.#main?.isStale === true && (this.#main.isLagging || this.#standbyBackoff <= 2);
  }

  #keepStandby(): void {
    const { clock, random } = this.#options;
    this.#standbyTimer?.cancel();
    const isCutOff = this.#main?.isCutOff === true;
    const { min, max } = this.#isStandbyUrgent ? URGENT_STANDBY_MS : STANDBY_MS;
    const waitMs = (min + random() * (max - min)) * Math.min(this.#standbyBackoff, isCutOff ? 2 : Infinity);
    this.#standbyTimer = clock.at(clock.now() + waitMs, () => {
      const main = this.#main;
      if (this.#state !== "running" || this.#standby !== undefined || main === undefined) return;
      this.#standbyBackoff = Math.min(STANDBY_BACKOFF_MAX, this.#standbyBackoff * 2);
      this.#standby = this.#dial(this.#addresses.nextBesides(main.address), () => undefined);
    });
  }

  #pingAll(): void {
    this.#round += 1;
    if ((this.#main?.silentMs ?? 0) >= PING_MS / 2) this.#leaveIfSilent(this.#main);
    if ((this.#standby?.silentMs ?? 0) >= PING_MS / 2) this.#standby?.close();
    const main = this.connection;
    main?.ping();
    this.#probes.ping();
    if (main?.isOutdated === true) this.#moveTo(this.#addresses.next(), main, "this agent has new credentials");
    // A stream cannot tell a silent server from one that has nothing to say.
    if (main?.requests.hasStreams === true) this.watch(main);
    if (this.#round % STANDBY_ROUNDS === 0) this.#standby?.ping();
  }

  #onPong(server: ServerConnection): void {
    const main = this.#main;
    if (main === undefined) return;
    // Two addresses may lead to one server, and either connection may be the later one.
    if (this.#standby?.isReady === true && this.#standby.key === main.key) this.#standby.close();
    if (server === main) return this.#onMainPong(main);
    const isFresher = main.isStale && !server.isStale && server.currentAt >= main.currentAt + FRESHER_MS;
    if (isFresher && (server === this.#standby || this.#probes.take(server))) return this.#failOver(main, server);
    if (server !== this.#standby) return;
    if (!main.isStale && !server.isStale) this.#standbyBackoff = 1;
    if (main.isStale ? main.isLagging : server.isStale) server.close();
  }

  #onMainPong(main: ServerConnection): void {
    if (main.isCutOff) this.#probes.start();
    else this.#probes.stop();
    if (!main.isStale) return;
    if (this.#standby !== undefined) this.#standby.ping();
    else if (this.#isStandbyUrgent) this.#keepStandby();
  }

  /** Leaves a stale server for one that has just said that it is fresh. */
  #failOver(main: ServerConnection, fresh: ServerConnection): void {
    const former = this.#standby;
    this.#standby = fresh;
    if (former !== fresh) former?.close();
    const problem = main.isLagging ? LAGGING : "has no leader";
    this.leave(main, `it ${problem}`);
    main.requests.endStreams(`its server ${problem}`);
  }

  #leaveIfSilent(server: ServerConnection | undefined): void {
    if (server === undefined || server !== this.#main || !server.isSilent) return;
    const wasActive = this.#isWelcome;
    this.#abandon(server, "it does not respond");
    server.requests.endStreams("its server does not respond");
    if (wasActive || this.#suspect === undefined) this.#setSuspect(server);
    else this.#release(server);
    this.#connect();
  }

  #setSuspect(server: ServerConnection | undefined): void {
    const { clock } = this.#options;
    if (this.#suspect !== undefined) this.#release(this.#suspect);
    this.#suspect = server;
    if (server === undefined) return;
    // The connection stays, but its clients must not wait for ever.
    clock.at(clock.now() + SUSPECT_ALONE_MS, () => {
      if (server === this.#suspect) server.requests.endAll("its server does not respond");
    });
  }

  /** The suspect has responded before any other server. */
  #resume(server: ServerConnection): void {
    const attempt = this.#main;
    this.#forgetMain();
    [this.#main, this.#suspect] = [server, undefined];
    if (attempt?.isReady === true) this.#release(attempt);
    else attempt?.close();
    this.#sendHello(server);
  }

  #abandon(server: ServerConnection, why: string): void {
    this.#options.logger.info("Leaving the server", { why });
    this.#forgetMain();
    server.requests.endRetriable(why);
  }

  /** The server still finishes its requests: a write cannot be sent again, and a backup or watch may take any time. */
  #release(server: ServerConnection): void {
    server.send({ kind: "left" });
    server.closeWhen(() => {
      // A rotation waits until no connection has old credentials, so a watch must resume on a new one.
      if (server.isOutdated) server.requests.endStreams("this agent has new credentials");
      return server.isSilent || server.requests.isIdle || this.#state === "stopped";
    });
  }
}
