import { repeat, type Clock, type PortBudget } from "../../../base/index.ts";
import { inTurns } from "./in-turns.ts";
import { isAt, kernelSockets, type KernelSockets } from "./kernel-sockets.ts";
import { WatchedConnection, type WatchedListener } from "./watched-connection.ts";

const REST_MS = 250;
/** The rest after a round in which no connection was new, or waited for its caller. */
const QUIET_REST_MS = 1000;
/** While connections arrive at the limit, or pipeline too much, descriptors or memory may run out between two rounds. */
const CROWDED_REST_MS = 10;
/** With many connections, the rest is this multiple of a round's work. */
const REST_FACTOR = { calm: 50, crowded: 4 };
/** A round's time includes pauses of the process, and no limit or deadline acts during the rest. */
const REST_MS_MAX = 5000;
/** The longest that a round holds the event loop. */
const SHARE_MS_MAX = 50;
/** A long rest ends when the process has grown by this much, since pipelined requests may be the cause. */
const GROWTH_BYTES_MAX = 32 * 1024 * 1024;
/** Without probes, a NAT or firewall may forget the connection of a blocking query, and drop its response. */
const KEEP_ALIVE_SECONDS = 30;

interface Known {
  readonly id: number;
  /** Undefined: the socket belongs to no HTTP listener. */
  readonly own: { readonly connection: WatchedConnection; readonly listener: WatchedListener } | undefined;
}

const watches = new WeakMap<PortBudget, ConnectionWatch>();

/** Counts the connections of a listener, and ends those that the budget evicts. Returns a function that stops this. */
export function watchConnections(listener: WatchedListener): () => void {
  const { budget } = listener;
  const watch = watches.get(budget) ?? new ConnectionWatch(budget);
  watches.set(budget, watch);
  return watch.add(listener);
}

/** Examines all descriptors of the process in rounds, for all HTTP listeners of an agent together. */
class ConnectionWatch {
  readonly #budget: PortBudget;
  readonly #clock: Clock;
  readonly #listeners = new Set<WatchedListener>();
  /** By descriptor. */
  readonly #known = new Map<number, Known>();
  #isCrowded = false;
  #isQuiet = false;
  #restMs = REST_MS;
  #roundEndedAt = 0;
  #residentBytes = 0;
  #stop: (() => void) | undefined;
  readonly #onOverflow = (): void => void (this.#isCrowded = true);

  constructor(budget: PortBudget) {
    this.#budget = budget;
    this.#clock = budget.connections.options.clock;
  }

  add(listener: WatchedListener): () => void {
    this.#listeners.add(listener);
    this.#stop ??= repeat(
      this.#clock,
      () => (this.#isLongRest() ? REST_MS : this.#restMs),
      async () => (this.#isRoundDue() ? this.#round() : undefined),
    );
    return () => {
      this.#listeners.delete(listener);
      listener.requests.closeAll();
      for (const [fd, { own }] of this.#known) if (own?.listener === listener) this.#forget(fd);
      if (this.#listeners.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }

  /** A rest that is long because of many connections. An idle agent must not wake up during its quiet one. */
  #isLongRest(): boolean {
    return this.#restMs > REST_MS && this.#restMs !== QUIET_REST_MS;
  }

  #isRoundDue(): boolean {
    if (!this.#isLongRest() || this.#clock.now() - this.#roundEndedAt >= this.#restMs) return true;
    return process.memoryUsage.rss() - this.#residentBytes > GROWTH_BYTES_MAX;
  }

  async #round(): Promise<void> {
    const clock = this.#clock;
    this.#isCrowded = false;
    // Near a limit, the claims of ended requests and connections must be released soon.
    this.#isQuiet = Object.values(this.#budget).every(({ pool, limit }) => pool.used < limit / 2);
    const workMs = await this.#work();
    const restMs = this.#isCrowded
      ? Math.max(CROWDED_REST_MS, REST_FACTOR.crowded * workMs)
      : Math.max(this.#isQuiet ? QUIET_REST_MS : REST_MS, REST_FACTOR.calm * workMs);
    this.#restMs = Math.min(restMs, REST_MS_MAX);
    this.#roundEndedAt = clock.now();
    if (this.#isLongRest()) this.#residentBytes = process.memoryUsage.rss();
  }

  /** Returns the time that the round's own work took. It keeps its share of long turns, or a flood would outrun it. */
  async #work(): Promise<number> {
    const clock = this.#clock;
    let workMs = 0;
    let resumedAt = clock.now();
    let shareMs = 0;
    for (const _ of this.#turns()) {
      const pausedAt = clock.now();
      if (pausedAt - resumedAt < shareMs) continue;
      workMs += pausedAt - resumedAt;
      await new Promise<void>((resolve) => clock.defer(resolve));
      resumedAt = clock.now();
      shareMs = Math.min((resumedAt - pausedAt) / 2, SHARE_MS_MAX);
    }
    return workMs + clock.now() - resumedAt;
  }

  *#turns(): Generator<undefined, void> {
    for (const { requests } of this.#listeners) yield* requests.closeEnded();
    const kernel = kernelSockets();
    if (kernel === undefined) return;
    // The closed ones go first, or a new connection would evict another in vain.
    const fds = [...this.#known.keys()];
    yield* inTurns(fds.length, (at) => {
      const fd = fds[at] ?? -1;
      if (kernel.idOf(fd) !== this.#known.get(fd)?.id) this.#forget(fd);
    });
    const listed = kernel.listDescriptors();
    yield* inTurns(listed?.length ?? kernel.descriptorsEnd(), (at) => this.#examine(kernel, listed?.[at] ?? at));
  }

  #examine(kernel: KernelSockets, fd: number): void {
    let known = this.#known.get(fd);
    if (known !== undefined && known.own === undefined) return;
    const id = kernel.idOf(fd);
    if (id === undefined) return;
    if (known?.id !== id) {
      this.#forget(fd);
      known = { id, own: this.#adopt(kernel, fd, id) };
      this.#known.set(fd, known);
    }
    const connection = known.own?.connection;
    if (connection === undefined) return;
    connection.examine();
    if (connection.waitsForCaller) this.#isQuiet = false;
  }

  #adopt(kernel: KernelSockets, fd: number, id: number): Known["own"] {
    const local = kernel.addressOf(fd, "getsockname");
    const from = kernel.addressOf(fd, "getpeername");
    if (local === undefined || from === undefined) return undefined;
    for (const listener of this.#listeners) {
      if (!isAt(local, listener.at)) continue;
      const { pool, limit } = this.#budget.connections;
      this.#isCrowded ||= pool.used >= limit;
      this.#isQuiet = false;
      kernel.keepAlive(fd, KEEP_ALIVE_SECONDS);
      return { connection: new WatchedConnection({ kernel, fd, id, from }, listener, this.#onOverflow), listener };
    }
    return undefined;
  }

  #forget(fd: number): void {
    this.#known.get(fd)?.own?.connection.release();
    this.#known.delete(fd);
  }
}
