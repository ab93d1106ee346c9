import { repeat, type Clock, type PortBudget } from "../../../base/index.ts";
import { inTurns } from "./in-turns.ts";
import { isAt, kernelSockets, type KernelSockets } from "./kernel-sockets.ts";
import { WatchedConnection, type WatchedListener } from "./watched-connection.ts";

const REST_MS = 250;
/** The rest after a round in which no connection was new, or waited for its caller. */
const QUIET_REST_MS = 1000;
/** While connections arrive at the limit, descriptors may run out between two rounds. */
const CROWDED_REST_MS = 10;
/** With many connections, the rest is this multiple of a round's work. */
const REST_FACTOR = { calm: 50, crowded: 4 };
/** A round's time includes pauses of the process, and no limit or deadline acts during the rest. */
const REST_MS_MAX = 5000;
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
  #stop: (() => void) | undefined;

  constructor(budget: PortBudget) {
    this.#budget = budget;
    this.#clock = budget.connections.options.clock;
  }

  add(listener: WatchedListener): () => void {
    this.#listeners.add(listener);
    this.#stop ??= repeat(
      this.#clock,
      () => this.#restMs,
      async () => this.#round(),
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

  async #round(): Promise<void> {
    const clock = this.#clock;
    this.#isCrowded = false;
    // Near a limit, the claims of ended requests and connections must be released soon.
    this.#isQuiet = Object.values(this.#budget).every(({ pool, limit }) => pool.used < limit / 2);
    let workMs = -clock.now();
    for (const _ of this.#turns()) {
      workMs += clock.now();
      await new Promise<void>((resolve) => clock.defer(resolve));
      workMs -= clock.now();
    }
    workMs += clock.now();
    const restMs = this.#isCrowded
      ? Math.max(CROWDED_REST_MS, REST_FACTOR.crowded * workMs)
      : Math.max(this.#isQuiet ? QUIET_REST_MS : REST_MS, REST_FACTOR.calm * workMs);
    this.#restMs = Math.min(restMs, REST_MS_MAX);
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
    known.own?.connection.examine();
    if (known.own?.connection.waitsForCaller === true) this.#isQuiet = false;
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
      return { connection: new WatchedConnection({ kernel, fd, id, from }, listener), listener };
    }
    return undefined;
  }

  #forget(fd: number): void {
    this.#known.get(fd)?.own?.connection.release();
    this.#known.delete(fd);
  }
}
