import { EMPTY_BYTES, fromUtf8, isValidUtf8, keyText, utf8, uuidOf } from "../../base/index.ts";
import { kvRow, type KvRow } from "../kv/kv-row.ts";
import { isGrantedLease } from "../leases/lease-row.ts";
import { SESSION_LIMITS } from "../limits.ts";
import type { Moment } from "../moment.ts";
import type { SessionTables } from "../sessions/session-apply.ts";
import type { StateTables } from "../state/state-tables.ts";
import { giveUpMs, isCandidate, type Claim } from "./claim.ts";

type SessionLock = Extract<Claim, { readonly kind: "lock" }>;

/** The key that lists the holders of a Consul semaphore, beside the key of each contender. */
const HOLDER_LIST = utf8(".lock");
const SLASH = 0x2f;

/** A session that nobody renews. It keeps a slot of a semaphore until the former holder must have given up. */
interface StandIn {
  readonly id: string;
  readonly ttlMs: number;
  readonly key: Uint8Array;
  readonly row: KvRow;
}

/**
 * Carries locks across a restore, so that no client gets one while an earlier holder may still work. Sessions end, and
 * their locks are delayed. etcd's leases stay, so their holders continue.
 */
export class KeptLocks {
  readonly #state: StateTables;
  readonly #stamp: Moment;
  readonly #keepsVersions: boolean;
  readonly #locks: SessionLock[] = [];
  readonly #standIns: StandIn[] = [];

  constructor(state: StateTables, stamp: Moment, keepsVersions: boolean) {
    this.#state = state;
    this.#stamp = stamp;
    this.#keepsVersions = keepsVersions;
  }

  /**
   * To be called before the staged tables replace the present ones. `isOwn`: this cluster has had the backup's state, so each of
   * its holders is a present one or has ended.
   */
  stage(ofBackup: readonly Claim[], isOwn: boolean): void {
    const staged = this.#state.restore.state.keys;
    for (const claim of ofBackup) {
      const row = claim.kind === "candidate" ? staged.get(claim.key) : undefined;
      if (claim.kind !== "candidate" || row === undefined) continue;
      // Its client may still renew the lease, and would never release the lock again.
      if (isOwn || this.#state.leases.table.has(utf8(row.lease ?? ""))) staged.delete(claim.key);
      else staged.set(claim.key, kvRow({ ...row, createIndex: claim.createIndex }));
    }
    if (!isOwn)
      this.#stageLocks(
        ofBackup.filter((claim) => claim.kind === "lock"),
        (key) => staged.get(key),
      );
    this.#stageLocks(heldLocks(this.#state.sessions), (key) => this.#state.keys.get(key));
    this.#stageLeases();
  }

  /** To be called afterwards, as the sessions are cleared and the delays are not staged. */
  finish(): void {
    const { sessions, delays, holders } = this.#state.sessions;
    const { index: createIndex, time } = this.#stamp;
    for (const { key, waitMs } of this.#locks)
      if (time + waitMs > (delays.get(key)?.until ?? 0)) delays.set(key, { until: time + waitMs });
    for (const { id, ttlMs, key, row } of this.#standIns) {
      sessions.set(utf8(id), { name: "held before a restore", ttlMs, behavior: "delete", lockDelayMs: 0, createIndex });
      holders.onChange(key, row);
    }
  }

  /** `rowOf` reads the state that has these locks. */
  #stageLocks(locks: readonly SessionLock[], rowOf: (key: Uint8Array) => KvRow | undefined): void {
    const staged = this.#state.restore.state.keys;
    const { index } = this.#stamp;
    const stamps = { createIndex: index, modifyIndex: index };
    const lists = new Map<string, KvRow | undefined>();
    for (const lock of locks.filter(({ waitMs }) => waitMs > 0)) {
      this.#locks.push(lock);
      const folder = lock.key.subarray(0, lock.key.lastIndexOf(SLASH) + 1);
      if (lock.session === "" || keyText(lock.key.subarray(folder.length)) !== lock.session) continue;
      // A semaphore heeds no delay: it counts the listed holders whose contender key has a session.
      const listKey = Uint8Array.of(...folder, ...HOLDER_LIST);
      const list = lists.get(listKey.toHex()) ?? rowOf(listKey);
      const text = list !== undefined && isValidUtf8(list.value) ? fromUtf8(list.value) : "";
      if (list === undefined || !text.includes(`"${lock.session}"`)) continue;
      // With another ID the former holder finds that it is not listed, and cannot renew the session.
      const id = uuidOf(`${index}/${this.#standIns.length}`);
      const value = utf8(text.replaceAll(`"${lock.session}"`, `"${id}"`));
      const changed = kvRow({ value, flags: list.flags, ...stamps, ...this.#counted((list.version ?? 1) + 1) });
      lists.set(listKey.toHex(), changed);
      staged.set(listKey, changed);
      const key = Uint8Array.of(...folder, ...utf8(id));
      const row = kvRow({ value: EMPTY_BYTES, flags: list.flags, ...stamps, lock: { session: id, index } });
      staged.set(key, row);
      this.#standIns.push({ id, ttlMs: Math.min(lock.waitMs, SESSION_LIMITS.ttlMsMax), key, row });
    }
  }

  /** Any key on a lease may be a lock. A candidate keeps its create index, which is its place in the queue. */
  #stageLeases(): void {
    const { leases, keys, restore } = this.#state;
    const { index, time } = this.#stamp;
    // This runs within one entry, and there may be millions of keys with a TTL, so their leases are not decoded.
    for (const [name, lease] of leases.table.range({ reusesEntry: true }, isGrantedLease)) {
      const id = fromUtf8(name);
      if (leases.keyCountOf(id) === 0) continue;
      restore.state.leases.set(name, { ...lease, endsAt: time + lease.ttlMs });
      for (const key of leases.keysOf(id)) {
        const { value = EMPTY_BYTES, flags = 0n, createIndex: created = index, version } = keys.get(key) ?? {};
        const createIndex = isCandidate(key, id) ? created : index;
        restore.state.keys.set(
          key,
          kvRow({ value, flags, createIndex, modifyIndex: index, lease: id, ...this.#counted(version) }),
        );
      }
    }
  }

  #counted(version: number | undefined): Pick<KvRow, "version"> {
    return this.#keepsVersions && version !== undefined ? { version } : {};
  }
}

function heldLocks({ sessions, holders }: SessionTables): readonly SessionLock[] {
  return [...sessions.range({})].flatMap(([id, row]) => {
    const session = fromUtf8(id);
    return holders.keysOf(session).map((key) => ({ kind: "lock", key, session, waitMs: giveUpMs(row) }) as const);
  });
}
