import { fromUtf8 } from "../../../src/base/index.ts";
import {
  decodeCommand,
  SERF_HEALTH,
  type Change,
  type Command,
  type FsmResult,
  type KonsulFsm,
} from "../../../src/fsm/index.ts";
import type { Entry } from "../../../src/raft/index.ts";
import type { Fail } from "../invariants/reporter.ts";
import type { Marks } from "../marks.ts";

/** Silence after which a machine is critical. */
export const MACHINE_TTL_MS = 6000;

/** Largest error by one jump of a leader's clock, as a tick counts at most this much time. */
const JUMP_MS = 250;

interface Lease {
  readonly ttlMs: number;
  /** Simulated time at which the last answered renewal was sent. */
  renewedAt: number;
  /** The owner ends the session or lets it expire. */
  isGivenUp: boolean;
  endedAt: number | undefined;
}

export interface LedgerOptions {
  readonly now: () => number;
  readonly fail: Fail;
  readonly marks: Marks;
  /** Clock rates differ from 1 by at most this much. */
  readonly driftMax: number;
}

/**
 * Compares the answers to clients of sessions, locks, services and idempotency keys with the log. A session or instance
 * never ends early, a lock has one holder and rising tokens, and a write that is repeated under its key happens once.
 */
export class Ledger {
  readonly #options: LedgerOptions;
  readonly #sessions = new Map<string, Lease>();
  readonly #instances = new Map<string, Lease>();
  /** Each machine's lease when a leader last proposed that it is critical. */
  readonly #judged = new Map<string, Lease | undefined>();
  /** Holder of each key, by the log alone. */
  readonly #holders = new Map<string, string>();
  readonly #tokens = new Map<string, number>();
  readonly #delays = new Map<string, number>();
  readonly #delayOf = new Map<string, number>();
  /** Holder of each key, by the holder's own rightful belief. */
  readonly #believed = new Map<string, string>();
  readonly #effects = new Map<string, number>();
  readonly #jumps: number[] = [];
  #appliedIndex = 0;
  #appliedTerm = 0;
  /** When the first node applied an entry of that term. Its leader has served nobody before. */
  #servedSince = 0;
  #renewals = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  onClockJump(): void {
    this.#jumps.push(this.#options.now());
  }

  sessionCreated(id: string, ttlMs: number, sentAt: number): void {
    const known = this.#sessions.get(id);
    const lease = { ttlMs, renewedAt: sentAt, isGivenUp: false, endedAt: known?.endedAt };
    this.#sessions.set(id, lease);
    this.#checkNotEarly("session", id, lease);
  }

  sessionRenewed(id: string, sentAt: number): void {
    const lease = this.#sessions.get(id);
    if (lease === undefined) return;
    lease.renewedAt = Math.max(lease.renewedAt, sentAt);
    this.#checkNotEarly("session", id, lease);
  }

  /** At least one client waits for the answer to a renewal. */
  get isRenewing(): boolean {
    return this.#renewals > 0;
  }

  async whileRenewing<T>(renewal: Promise<T>): Promise<T> {
    this.#renewals += 1;
    try {
      return await renewal;
    } finally {
      this.#renewals -= 1;
    }
  }

  hasEndedSince(session: string, since: number): boolean {
    return (this.#sessions.get(session)?.endedAt ?? -Infinity) >= since;
  }

  sessionGivenUp(id: string): void {
    const lease = this.#sessions.get(id);
    if (lease !== undefined) lease.isGivenUp = true;
    for (const [key, holder] of this.#believed) if (holder === id) this.#believed.delete(key);
  }

  acquired(key: string, session: string): void {
    const before = this.#believed.get(key);
    const lease = before === undefined ? undefined : this.#sessions.get(before);
    if (before !== session && lease !== undefined && !lease.isGivenUp && this.#options.now() < this.#safeUntil(lease)) {
      this.#options.fail("one holder", `${session} got the lock ${key} while ${before ?? ""} could believe to have it`);
    }
    this.#believed.set(key, session);
  }

  releasing(key: string, session: string): void {
    if (this.#believed.get(key) === session) this.#believed.delete(key);
  }

  /** A heartbeat or a registration was answered. */
  beaten(instance: string, ttlMs: number, sentAt: number): void {
    const known = this.#instances.get(instance);
    const renewedAt = Math.max(sentAt, known?.renewedAt ?? 0);
    this.#instances.set(instance, { ttlMs, renewedAt, isGivenUp: false, endedAt: undefined });
  }

  instanceGivenUp(instance: string): void {
    this.#instances.delete(instance);
  }

  /** Whether the leader of a later term has committed an entry. */
  isSuperseded(term: number): boolean {
    return term < this.#appliedTerm;
  }

  /** A leader has answered a server that speaks for these machines. */
  machinesHeard(names: readonly string[], sentAt: number): void {
    for (const name of names) this.beaten(machineKey(name), MACHINE_TTL_MS, sentAt);
  }

  /** A leader proposes this command. A machine that reconnects after that turns critical first, and then passing. */
  machinesJudged(command: Command): void {
    for (const node of criticalMachines(command)) this.#judged.set(node, this.#instances.get(machineKey(node)));
  }

  /** A write under an idempotency key was answered. */
  doneOnce(value: string, index: number): void {
    const effect = this.#effects.get(value);
    if (effect !== index) {
      const where = effect === undefined ? "nowhere" : `at ${effect}`;
      this.#options.fail("done once", `${value} is said to be done at ${index}, and the log has it ${where}`);
    }
  }

  /** Called for the changes of any process, as they are the same everywhere. */
  onChange(change: Change): void {
    if (change.kind !== "put") return;
    if (!fromUtf8(change.key).startsWith("once/")) return;
    const value = fromUtf8(change.row.value);
    const before = this.#effects.get(value) ?? change.index;
    if (before !== change.index) {
      this.#options.fail("done once", `${value} is written at ${before} and again at ${change.index}`);
    }
    this.#effects.set(value, change.index);
  }

  /** Judges each committed entry once, at the first node that applies it. */
  onApplied(entry: Entry, result: unknown, fsm: KonsulFsm): void {
    if (entry.index <= this.#appliedIndex) return;
    this.#appliedIndex = entry.index;
    if (entry.term !== this.#appliedTerm) this.#servedSince = this.#options.now();
    this.#appliedTerm = entry.term;
    if (entry.kind !== "command") return;
    const command = decodeCommand(entry.data);
    this.#followExpiries(command, fsm);
    if (isResult(result)) this.#follow(entry, command, result);
  }

  #follow({ index, time }: Entry, command: Command, result: FsmResult): void {
    this.#followMachines(command);
    if (command.kind === "session-create" && result.kind === "session-created") {
      this.#delayOf.set(command.id, command.terms.lockDelayMs);
    }
    if (command.kind === "session-destroy" && result.kind === "session-destroyed") this.#ended(command.id, time);
    if (command.kind === "lock-release" && result.kind === "lock-released") this.#holders.delete(fromUtf8(command.key));
    if (command.kind !== "lock-acquire" || result.kind !== "lock-acquired") return;
    const key = fromUtf8(command.key);
    const { session } = command;
    const holder = this.#holders.get(key);
    const { fail } = this.#options;
    if (holder !== undefined && holder !== session)
      fail("one holder", `${session} takes ${key} from ${holder} at ${index}`);
    if (!this.#delayOf.has(session)) fail("one holder", `${session} takes ${key} at ${index} and is no session`);
    const until = this.#delays.get(key) ?? 0;
    if (holder === undefined && time < until)
      fail("lock delay", `${session} takes ${key} ${until - time} ms too early`);
    const token = this.#tokens.get(key) ?? 0;
    const isSame = holder === session;
    if (isSame ? result.lockIndex !== token : result.lockIndex <= token) {
      fail("tokens rise", `${key} got the token ${result.lockIndex} after ${token}`);
    }
    this.#holders.set(key, session);
    this.#tokens.set(key, result.lockIndex);
  }

  /** Judges the instances that this command has expired. It skips a check that has changed since it was proposed. */
  #followExpiries(command: Command, { registry, stateIndex }: KonsulFsm): void {
    if (command.kind !== "registry-report") return;
    for (const { node, checkId } of command.results) {
      const check = registry.checkOn(node, checkId);
      if (check?.isExpired !== true || check.modifyIndex !== stateIndex) continue;
      const row = registry.instanceOn(node, check.serviceId)?.instance;
      const instance = `${row?.service}\0${row?.instance}`;
      const lease = this.#instances.get(instance);
      if (lease === undefined) continue;
      this.#options.marks.hit("instance expired");
      // An earlier registration whose outcome was unknown may have taken effect last, with another TTL.
      const ttlMs = Math.min(lease.ttlMs, check.definition.ttlMs);
      this.#checkNotEarly("instance", instance, { ...this.#endedNow(lease), ttlMs });
    }
  }

  #followMachines(command: Command): void {
    for (const node of criticalMachines(command)) {
      const lease = this.#judged.get(node);
      if (lease === undefined) continue;
      this.#options.marks.hit("machine taken for dead");
      this.#checkNotEarly("machine", node, this.#endedNow(lease));
    }
  }

  #ended(id: string, time: number): void {
    const delayMs = this.#delayOf.get(id) ?? 0;
    this.#delayOf.delete(id);
    for (const [key, holder] of this.#holders) {
      if (holder !== id) continue;
      this.#holders.delete(key);
      if (delayMs > 0) this.#delays.set(key, time + delayMs);
    }
    const lease = this.#sessions.get(id) ?? { ttlMs: 0, renewedAt: -Infinity, isGivenUp: false, endedAt: undefined };
    lease.endedAt = this.#options.now();
    this.#sessions.set(id, lease);
    this.#checkNotEarly("session", id, this.#endedNow(lease));
  }

  /** A leader gives everything its full TTL from when it can serve a renewal. */
  #endedNow(lease: Lease): Lease {
    return { ...lease, renewedAt: Math.max(lease.renewedAt, this.#servedSince), endedAt: this.#options.now() };
  }

  #checkNotEarly(what: string, id: string, lease: Lease): void {
    if (lease.endedAt === undefined || lease.isGivenUp || lease.endedAt >= this.#safeUntil(lease)) return;
    const { endedAt, renewedAt, ttlMs } = lease;
    this.#options.fail(
      "nothing ends early",
      `the ${what} ${id} with a TTL of ${ttlMs} ms was renewed at ${renewedAt} and ended at ${endedAt}`,
    );
  }

  /** The lease must hold until this time, even if the leader's clock is fast and jumps. */
  #safeUntil({ ttlMs, renewedAt }: Lease): number {
    const jumps = this.#jumps.filter((at) => at >= renewedAt - ttlMs).length;
    return renewedAt + ttlMs / (1 + this.#options.driftMax) - JUMP_MS * jumps - 1;
  }
}

function criticalMachines(command: Command): readonly string[] {
  if (command.kind !== "registry-report") return [];
  return command.results
    .filter(({ checkId, status }) => checkId === SERF_HEALTH && status === "critical")
    .map(({ node }) => node);
}

function machineKey(name: string): string {
  return `machine\0${name}`;
}

function isResult(result: unknown): result is FsmResult {
  return typeof result === "object" && result !== null && "kind" in result;
}
