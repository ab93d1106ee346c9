// A stopping agent drains each HTTP listener while it still works. A proxy does not repeat a write that it sent on a
// connection that was just closed, so each response now closes its connection, and the agent waits for the clients of
// the *old* connections: those that are open when the wait begins.
//
// A server closes its listener first, so that its clients move to another server. The clients of a client agent have no
// other, so it serves new connections during the wait, then closes its listener, and serves the last ones briefly.
//
// All waits count rounds and have no deadline, so that a stall of this process does not pass for silence.
import { kernelSockets, type Address, type ListeningSocket } from "./budget/kernel-sockets.ts";
import { keyOf } from "./budget/open-requests.ts";
import type { Receiver } from "./receiver.ts";
import { ACCEPT_MS } from "./renewable-server.ts";

const ROUND_MS = 100;
/**
 * The wait ends when all old connections are closed, or after so many rounds without a request on them. Several
 * connections may be the pool of a proxy, however few requests they have had, and a busy proxy pauses while its clients
 * wait for a disk.
 */
const QUIET_ROUNDS = { unused: 1, used: 5, pooled: 15 };
const ROUNDS_MAX = 30;
/** A single connection that has had fewer requests is no busy proxy's. */
const USED_COUNT = 50;
/** Rounds of `ACCEPT_MS` for a client agent's last connections. The port is closed, so a silent one gets fewer. */
const LAST_ROUNDS = { silent: 10, begun: 30 };

interface Connection {
  readonly fd: number;
  readonly id: number;
  /** See `keyOf`. */
  readonly key: string;
}

/**
 * Lets the listeners at an address accept what has arrived, and nothing new. Closing one at once would reset those
 * connections, and a proxy does not repeat the write that it has sent on one.
 */
export async function holdOffListeners(at: Address): Promise<readonly ListeningSocket[]> {
  const kernel = kernelSockets();
  const sockets = kernel?.listenersAt(at) ?? [];
  for (const socket of sockets) kernel?.holdOff(socket);
  await Bun.sleep(ACCEPT_MS);
  return sockets;
}

export class Drain {
  readonly #receiver: Receiver;
  readonly #at: Address;
  #oldIds: ReadonlySet<number> = new Set();

  constructor(receiver: Receiver, at: Address) {
    this.#receiver = receiver;
    this.#at = at;
  }

  /** The whole drain of a server. */
  async closeAndWait(handOver: Promise<unknown> | undefined): Promise<void> {
    const countBefore = this.#receiver.count;
    if (countBefore === 0) return;
    await this.#closeListeners();
    await this.#waitForOld(countBefore, QUIET_ROUNDS.unused, handOver);
  }

  /** The first step of a client agent's drain. */
  async waitWhileAccepting(isSecure: boolean): Promise<void> {
    const kernel = kernelSockets();
    // Closing a listener resets what it has not accepted, such as a proxy's connection whose write is about to follow.
    for (const socket of kernel?.listenersAt(this.#at) ?? []) kernel?.acceptAtOnce(socket);
    // A connection in its TLS handshake looks unused.
    await this.#waitForOld(this.#receiver.count, isSecure ? QUIET_ROUNDS.used : QUIET_ROUNDS.unused);
  }

  /** The second step of a client agent's drain. */
  async closeAndServeLast(): Promise<void> {
    await this.#closeListeners();
    let last = this.#awaited(this.#connections()?.filter(({ id }) => !this.#oldIds.has(id)) ?? []);
    for (let rounds = 1; rounds <= LAST_ROUNDS.begun && last.length > 0; rounds += 1) {
      await Bun.sleep(ACCEPT_MS);
      last = this.#awaited(last).filter((one) => rounds < LAST_ROUNDS.silent || hasBegun(one));
    }
  }

  async #closeListeners(): Promise<void> {
    for (const socket of await holdOffListeners(this.#at)) kernelSockets()?.closeListener(socket);
  }

  /** `unusedRounds` are the quiet rounds for a single connection that has had few requests. */
  async #waitForOld(countBefore: number, unusedRounds: number, handOver?: Promise<unknown>): Promise<void> {
    const receiver = this.#receiver;
    const old = this.#connections();
    this.#oldIds = new Set(old?.map(({ id }) => id));
    receiver.isDraining = true;
    receiver.countedKeys = old && new Set(old.map(({ key }) => key));
    const isPooled = this.#awaited(old ?? []).length > 1;
    await handOver;
    const quietRounds = (): number => {
      // Where the sockets cannot be listed, any earlier request may have left a connection open.
      if (old === undefined ? receiver.count === 0 : this.#awaited(old).length === 0) return 0;
      // A proxy that still sends will use each of its connections once more.
      if (isPooled) return receiver.count === countBefore ? QUIET_ROUNDS.pooled : ROUNDS_MAX;
      if (receiver.count < USED_COUNT) return unusedRounds;
      return receiver.count === countBefore ? QUIET_ROUNDS.used : QUIET_ROUNDS.pooled;
    };
    for (let [rounds, quiet] = [0, 0]; rounds < ROUNDS_MAX && quiet < quietRounds(); rounds += 1) {
      const { count } = receiver;
      await Bun.sleep(ROUND_MS);
      quiet = count === receiver.count ? quiet + 1 : 0;
    }
  }

  #connections(): readonly Connection[] | undefined {
    const kernel = kernelSockets();
    return kernel
      ?.connectionsAt(this.#at)
      .map(({ fd, id }) => ({ fd, id, key: keyOf(kernel.addressOf(fd, "getpeername")) }));
  }

  /** Returns the connections on which a write can still arrive: those that are open, and have no request that waits. */
  #awaited(connections: readonly Connection[]): readonly Connection[] {
    const longKeys = this.#receiver.longKeys();
    return connections.filter(({ fd, id, key }) => !longKeys.has(key) && kernelSockets()?.idOf(fd) === id);
  }
}

function hasBegun({ fd }: Connection): boolean {
  return (kernelSockets()?.trafficOf(fd)?.received ?? 0) > 0;
}
