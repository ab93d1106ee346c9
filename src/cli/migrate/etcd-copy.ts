import { batches } from "../../base/index.ts";
import { hasNoDotSegments, keyPath } from "../consul-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { prefixOf, queuesOf } from "./candidates.ts";
import { NO_LEASE, type EtcdKey } from "./etcd-keys.ts";
import type { Lease } from "./etcd-leases.ts";
import type { KeyChange } from "./etcd-target.ts";
import { takesPlace, type ExactPuts } from "./exact-puts.ts";
import { compareHolders, type Sides } from "./holders.ts";
import type { CopiedKeys } from "./keys.ts";
import { copiesOfDeleted, type Source } from "./outdated-copies.ts";
import { isRecordKey } from "./record-keys.ts";
import { addDifference, groupsOf, leftOut, listed, orRejection } from "./run.ts";
import { Skipped } from "./skipped.ts";

export interface CopyParts extends Sides {
  /** A text: the copies get new numbers, until the operator does what it says. */
  readonly exact: ExactPuts | string;
  /** Konsul's revision is above etcd's. */
  readonly isAdvanced: boolean;
  readonly source: Source;
}

/** Keys that are read at a time, and written in one transaction. */
const BATCH = 32;
const TOGETHER = {
  countMax: BATCH,
  sizeMax: 384 * 1024,
  sizeOf: ({ theirs }: KeyChange): number => theirs.value.length,
};
const HELD_TWICE = "a client that has switched holds it in Konsul, and another one in etcd";
const LOCK_IN_USE = "its lock has candidates of Konsul's clients or of another etcd, which a copy could overtake";
const CHANGED = "it or its lock changed in Konsul during the copy: run the command again";
const NOT_ADVANCED =
  "{key has a lease|keys have leases}, and {its client|their clients} cannot switch safely, because revisions do not continue above etcd's";
const IN_DOUBT = "an interrupted run may have copied it before it was deleted in Konsul: --overwrite copies it";

/** Makes Konsul's keys equal to etcd's, except where a client has changed them in Konsul. */
export class EtcdCopy {
  readonly #parts: CopyParts;
  readonly #skipped: Skipped;
  /** The names of the keys that could not be copied, by reason. */
  readonly #leftOut = new Map<string, string[]>();
  readonly #counts = { written: 0, same: 0, deleted: 0 };

  constructor(parts: CopyParts) {
    this.#parts = parts;
    this.#skipped = new Skipped(parts.run, "key{|s}");
  }

  /** @throws Unreachable, CommandFailed */
  async copy(): Promise<CopiedKeys> {
    const { run, to } = this.#parts;
    const known = new Set<string>();
    const leased = await this.#withLiveLeases(await this.#copyLasting(known), known);
    const others = (await to.names()).filter((name) => !isRecordKey(name) && !known.has(name));
    const gone = await this.#outdatedOf(others);
    await this.#copyLeased(leased);
    const blocked = new Set(this.#leftOut.get(LOCK_IN_USE));
    const queues = queuesOf(leased);
    // While etcd's holder has no copy, that of the former holder keeps Konsul's clients waiting.
    const outdated = gone.filter(({ name }) => !blocked.has(queues.get(prefixOf(name))?.[0]?.name ?? ""));
    const staying = new Set(others).difference(new Set(outdated.map(({ name }) => name)));
    // Only now, as a client of Konsul could take a lock between its old and its new holder.
    for (const some of groupsOf(outdated, BATCH)) {
      const results = await Promise.all(some.map(async (own) => this.#delete(own)));
      for (const [at, { name }] of some.entries()) if (results[at] !== true) staying.add(name);
      this.#counts.deleted += results.filter(Boolean).length;
      await this.#parts.leases.renewIfDue();
    }
    const failed = new Set([...this.#leftOut.values()].flat()).difference(blocked);
    const compared = leased.filter(({ name }) => !failed.has(name));
    await compareHolders(this.#parts, compared, blocked);
    addDifference(run, [...staying], "{key is|keys are} only in Konsul");
    this.#skipped.report();
    for (const [reason, names] of this.#leftOut) run.failures.push(leftOut(names, "key", reason));
    return this.#counts;
  }

  /** Adds all names to `known`, and returns the keys with a lease. */
  async #copyLasting(known: Set<string>): Promise<readonly EtcdKey[]> {
    const { run, from, leases } = this.#parts;
    const names = await from.names();
    const leased: EtcdKey[] = [];
    for (const some of groupsOf(names, BATCH)) {
      run.progress = `Keys: ${known.size} of ${names.length}`;
      // The source may be a Konsul with a record of its own.
      const keys = (await from.between(some[0] ?? "", some.at(-1) ?? "")).filter(({ name }) => !isRecordKey(name));
      for (const { name } of keys) known.add(name);
      leased.push(...keys.filter(({ lease }) => lease !== NO_LEASE));
      const changes = await this.#withOwn(keys.filter(({ lease }) => lease === NO_LEASE));
      for await (const batch of batches(await this.#wantedOf(changes), TOGETHER)) await this.#write(batch);
      await leases.renewIfDue();
    }
    return leased;
  }

  /** Removes the keys from `known` whose lease has ended in etcd since they were read. */
  async #withLiveLeases(keys: readonly EtcdKey[], known: Set<string>): Promise<readonly EtcdKey[]> {
    const { from, leases } = this.#parts;
    await leases.add(keys.map(({ lease }) => lease));
    const live: EtcdKey[] = [];
    for (const key of keys) {
      const { problem, ttl = 0 } = leases.get(key.lease) ?? {};
      if (problem !== undefined) this.#leaveOut(key.name, `its lease: ${problem}`);
      else if (ttl > 0) live.push(key);
      else if ((await from.current(key.name)) === undefined) known.delete(key.name);
      else this.#leaveOut(key.name, "its lease has ended in etcd, and the key is still there: run the command again");
    }
    return live;
  }

  /** The oldest come first, so that an interrupted run leaves no waiter without its holder. */
  async #copyLeased(keys: readonly EtcdKey[]): Promise<void> {
    const { run, leases, exact, isAdvanced } = this.#parts;
    const names = keys.map(({ name }) => name);
    if (!isAdvanced && keys.length > 0) run.failures.push(listed(names, NOT_ADVANCED, 3));
    const inOrder = this.#withoutUnsafeWaiters(keys).toSorted((a, b) => a.created - b.created);
    const wanted: KeyChange[] = [];
    for (const some of groupsOf(inOrder, BATCH)) {
      wanted.push(...(await this.#wantedOf(await this.#withOwn(some))));
      await leases.renewIfDue();
    }
    // Plain puts of one transaction get the same create revision, which a lock of an unknown recipe may compare.
    const countMax = typeof exact === "string" ? 1 : BATCH;
    let count = 0;
    for await (const batch of batches(wanted, { ...TOGETHER, countMax })) {
      run.progress = `Keys with leases: ${count} of ${wanted.length}`;
      await this.#write(batch);
      count += batch.length;
      await leases.renewIfDue();
    }
  }

  /** A waiter takes the lock if no key is older than the revision that it remembers from etcd. */
  #withoutUnsafeWaiters(keys: readonly EtcdKey[]): readonly EtcdKey[] {
    const { exact } = this.#parts;
    if (typeof exact !== "string") return keys;
    const waiters = new Set([...queuesOf(keys).values()].flatMap((queue) => queue.slice(1)));
    const reason = `it waits for a lock, and could take it from the holder: stop the waiter or ${exact}, and run the command again`;
    for (const { name } of waiters) this.#leaveOut(name, reason);
    return keys.filter((key) => !waiters.has(key));
  }

  /** The copies among these names whose original was deleted in etcd. */
  async #outdatedOf(names: readonly string[]): Promise<readonly EtcdKey[]> {
    const { run, to, leases, source } = this.#parts;
    const outdated: EtcdKey[] = [];
    for (const some of groupsOf(copiesOfDeleted(run, source, names), BATCH)) {
      const owns = await orRejection(to.read(some));
      if (owns instanceof CommandFailed)
        run.failures.push(listed(some, `key{|s} {was|were} not deleted (${owns.message})`));
      else
        outdated.push(...owns.filter((own) => this.#isOutdated(own)).map((own) => Object.assign(own, { value: "" })));
      await leases.renewIfDue();
    }
    return outdated;
  }

  /** When a holder switches, its keys expire in etcd. So such copies are left to their lease. */
  #isOutdated(own: EtcdKey): boolean {
    const { run, leases } = this.#parts;
    const stamp = run.record.indexOf(["lease of", own.name]);
    const lease = stamp === undefined ? undefined : leases.withStamp(stamp);
    const followsEtcd = lease !== undefined && !lease.isSwitched && (lease.ttl > 0 || lease.isEnded);
    return this.#isCopy(own) && (stamp === undefined || followsEtcd);
  }

  /** Without those that cannot be read in Konsul. */
  async #withOwn(keys: readonly EtcdKey[]): Promise<readonly KeyChange[]> {
    const owns = keys.length === 0 ? [] : await orRejection(this.#parts.to.read(keys.map(({ name }) => name)));
    if (!(owns instanceof CommandFailed))
      return keys.map((theirs) => ({ theirs, own: owns.find(({ name }) => name === theirs.name) }));
    if (keys.length > 1) return (await Promise.all(keys.map(async (key) => this.#withOwn([key])))).flat();
    for (const { name } of keys) this.#leaveOut(name, owns.message);
    return [];
  }

  async #wantedOf(changes: readonly KeyChange[]): Promise<readonly KeyChange[]> {
    const verdicts = await Promise.all(changes.map(async (change) => this.#isWanted(change)));
    return changes.filter((_, at) => verdicts[at] === true);
  }

  /** Counts or reports a key that is not to be written. */
  async #isWanted({ theirs, own }: KeyChange): Promise<boolean> {
    const { run, leases } = this.#parts;
    const { name } = theirs;
    const isNew = !run.record.has(["key", name]);
    if (own !== undefined) this.#noteHolder(theirs, own.lease);
    if (own !== undefined && this.#isSame(own, theirs)) {
      // A client that has switched may have taken the same lock again.
      if (theirs.lease === NO_LEASE || isNew || this.#isCopy(own)) this.#noteCopy(theirs, own.modified);
      this.#counts.same += 1;
      return false;
    }
    const stamp = run.record.indexOf(["lease of", name]);
    const held = stamp === undefined ? undefined : leases.withStamp(stamp);
    if (own === undefined) {
      if (isRevokedInKonsul(leases.get(theirs.lease))) return this.#skip(name, "deleted");
      const hasExpired = stamp !== undefined && held?.isInKonsul !== true && !isRevokedInKonsul(held);
      // A deletion in Konsul concerns only the holder whose key it was.
      const hasNewHolder = theirs.lease !== NO_LEASE && run.record.indexOf(["holder of", name]) !== markOf(theirs);
      if (hasExpired || hasNewHolder) return true;
    } else if (own.lease !== NO_LEASE && own.lease !== theirs.lease && !run.record.overwrites) {
      if (isNew && leases.get(own.lease) === undefined) return this.#skip(name, "changed");
      if (held?.isSwitched === true && this.#isCopy(own)) return this.#leaveOut(name, HELD_TWICE);
    }
    const path = hasNoDotSegments(name) ? keyPath(name) : "kv/?keys";
    const reason = await orRejection(
      run.record.reasonToSkip(["key", name], own && { ModifyIndex: own.modified }, path),
    );
    if (reason === undefined) return true;
    return reason === "changed" || reason === "deleted" ? this.#skip(name, reason) : this.#leaveOut(name, IN_DOUBT);
  }

  /** If a batch fails, its keys are written one by one. */
  async #write(changes: readonly KeyChange[]): Promise<void> {
    const index = await orRejection(this.#put(changes));
    if (typeof index === "number") {
      for (const { theirs } of changes) this.#noteCopy(theirs, index);
      this.#counts.written += changes.length;
      return;
    }
    for (const change of changes) {
      const { name } = change.theirs;
      if (changes.length > 1) await this.#write([change]);
      else this.#leaveOut(name, index?.message ?? CHANGED);
    }
  }

  async #put(changes: readonly KeyChange[]): Promise<number | undefined> {
    const { to, exact } = this.#parts;
    if (typeof exact === "string") return to.put(changes);
    const locks = await exact.readLocks(changes);
    const queues = queuesOf(locks.candidates);
    for (const { theirs } of changes.filter(takesPlace))
      if (queues.get(prefixOf(theirs.name))?.some((own) => this.#isInTheWay(own, theirs)) === true)
        throw new CommandFailed(LOCK_IN_USE);
    return exact.put(changes, locks);
  }

  /** Whether a candidate in Konsul may lose its place to a copy. Only revisions of the same etcd are comparable. */
  #isInTheWay(own: EtcdKey, theirs: EtcdKey): boolean {
    const { run, leases, source } = this.#parts;
    const isUsed = leases.get(own.lease)?.isSwitched === true;
    if (own.name === theirs.name) return isUsed;
    const isFromSource =
      run.record.has([source.name, own.name]) && run.record.mayReplace(["key", own.name], own.created);
    return !isFromSource || (own.created >= theirs.created && (isUsed || !this.#isCopy(own)));
  }

  async #delete(own: EtcdKey): Promise<boolean> {
    const { run, to } = this.#parts;
    const outcome = await orRejection(to.delete(own));
    if (outcome instanceof CommandFailed)
      run.failures.push(`The key ${JSON.stringify(own.name)} was not deleted: ${outcome.message}`);
    if (outcome === true) this.#forget(own.name);
    return outcome === true;
  }

  #isCopy({ name, modified }: EtcdKey): boolean {
    return this.#parts.run.record.mayReplace(["key", name], modified);
  }

  #isSame(a: EtcdKey, b: EtcdKey): boolean {
    const hasSameNumbers = a.created === b.created && a.version === b.version;
    return a.value === b.value && a.lease === b.lease && (hasSameNumbers || typeof this.#parts.exact === "string");
  }

  #noteCopy(theirs: EtcdKey, index: number): void {
    const { run, leases, source } = this.#parts;
    const { name, lease } = theirs;
    this.#noteHolder(theirs, lease);
    run.record.noteSame(["key", name], index);
    run.record.noteSame([source.name, name], 0);
    run.record.note(["lease of", name], leases.get(lease)?.notes.stamp ?? 0);
  }

  /** Whether Konsul's key is that of etcd's holder. One that has switched has handed it on, and does not get it back. */
  #noteHolder(theirs: EtcdKey, ownLease: string): void {
    const { run, leases } = this.#parts;
    if (ownLease === theirs.lease) run.record.note(["holder of", theirs.name], markOf(theirs));
    else if (leases.get(theirs.lease)?.isSwitched !== true) run.record.forget(["holder of", theirs.name]);
  }

  /** If etcd creates it again, it is a new key, and not one that was deleted in Konsul. */
  #forget(name: string): void {
    for (const kind of ["key", "lease of", "holder of", this.#parts.source.name])
      this.#parts.run.record.forget([kind, name]);
  }

  /** The key is a client's from now on, so the end of the copied lease does not bring it back. */
  #skip(name: string, reason: "changed" | "deleted"): false {
    this.#parts.run.record.forget(["lease of", name]);
    this.#skipped.add(reason, name);
    return false;
  }

  #leaveOut(name: string, reason: string): false {
    const names = this.#leftOut.get(reason) ?? [];
    names.push(name);
    this.#leftOut.set(reason, names);
    return false;
  }
}

function isRevokedInKonsul(lease: Lease | undefined): boolean {
  return lease !== undefined && lease.isSwitched && !lease.isInKonsul;
}

/** The record holds numbers, which a lease's 64 bits exceed. 0: it has no lease. */
function markOf({ lease }: EtcdKey): number {
  return lease === NO_LEASE ? 0 : 1 + Bun.CryptoHasher.hash("sha256", lease).readUIntBE(0, 6);
}
