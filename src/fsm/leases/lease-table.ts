import { assert, fromUtf8, utf8, type LogIndex } from "../../base/index.ts";
import type { Authored } from "../authored.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { kvRow, readKvHead, type KvRow } from "../kv/kv-row.ts";
import type { KvResult } from "../kv/kv-result.ts";
import { LockHolders } from "../sessions/lock-holders.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import type { LeaseCommand, LeaseResult } from "./lease-command.ts";
import { leaseOwnerOf, type LeaseRow } from "./lease-row.ts";
import type { Moment } from "../moment.ts";

export interface LeaseEntry {
  readonly id: string;
  readonly row: LeaseRow;
}

/** An undefined row means that the lease ended. */
export type LeaseListener = (id: string, row: LeaseRow | undefined) => void;

/** Reads of the leases at the applied index. */
export interface LeaseQueries {
  readonly count: number;
  get(id: string): LeaseRow | undefined;
  /** The leases of this moment, read on demand, so a read may take several turns of the event loop. */
  list(): IteratorObject<LeaseEntry>;
  /** The keys that hang on it, in byte order. */
  keysOf(id: string): readonly Uint8Array[];
  /** How many keys hang on it. */
  keyCountOf(id: string): number;
  onChange(listener: LeaseListener): void;
}

/**
 * Leases: keys hang on them, and go when they end. Whether a lease was renewed is the leader's to know. It is in no row.
 */
export class LeaseTable implements LeaseQueries {
  readonly table: StateTable<LeaseRow>;
  /** Which keys hang on each lease: derived from the rows of the keys. */
  attached = new LockHolders((row) => row?.lease ?? "");
  readonly #kv: KvTable;
  readonly #listeners = new Set<LeaseListener>();
  /** Listeners take a row that is set for a new lease, with its full TTL. */
  #isQuiet = false;

  constructor(tables: TableSet, kv: KvTable) {
    this.#kv = kv;
    this.table = tables.open("leases", (key, row) => {
      if (!this.#isQuiet) for (const listener of this.#listeners) listener(fromUtf8(key), row);
    });
  }

  get count(): number {
    return this.table.size;
  }

  get(id: string): LeaseRow | undefined {
    return this.table.get(utf8(id));
  }

  list(): IteratorObject<LeaseEntry> {
    return this.table
      .moment()
      .range({})
      .map(([key, row]) => ({ id: fromUtf8(key), row }));
  }

  keysOf(id: string): readonly Uint8Array[] {
    return this.attached.keysOf(id);
  }

  keyCountOf(id: string): number {
    return this.attached.countOf(id);
  }

  onChange(listener: LeaseListener): void {
    this.#listeners.add(listener);
  }

  /** To be called when the rows of the two tables are exchanged. */
  exchangeLookups(other: LeaseTable): void {
    [this.attached, other.attached] = [other.attached, this.attached];
  }

  /** A key's row was set or (undefined) deleted. A lease that was made with its only key is of no use without it. */
  onKey(key: Uint8Array, row: KvRow | undefined): void {
    const left = this.attached.onChange(key, row);
    if (left !== "" && this.get(left)?.isOfKey === true) this.table.delete(utf8(left));
  }

  /** A client has attached a key. Only the owner's counts, as anybody may attach one. */
  onAttached(id: string, key: Uint8Array, author: Authored): void {
    const row = this.get(id);
    if (row?.owner === undefined || row.owner.firstKey !== undefined) return;
    const name = leaseOwnerOf(author.by, author.kind === "authored-as" ? author.subject : undefined);
    if (name !== row.owner.name) return;
    this.#isQuiet = true;
    this.table.set(utf8(id), { ...row, owner: { name, firstKey: key } });
    this.#isQuiet = false;
  }

  apply(command: LeaseCommand, moment: Moment): LeaseResult | KvResult {
    if (command.kind === "lease-grant" || command.kind === "lease-grant-owned") return this.#grant(command, moment);
    return command.kind === "lease-put" ? this.#put(command, moment) : this.#revoke(command, moment);
  }

  #grant(command: LeaseCommand<"lease-grant" | "lease-grant-owned">, { time }: Moment): LeaseResult {
    const { id, ttlMs } = command;
    if (this.table.has(utf8(id))) return { kind: "lease-exists" };
    const owned = command.kind === "lease-grant" ? {} : { owner: { name: command.owner } };
    this.table.set(utf8(id), { ttlMs, isOfKey: false, endsAt: time + ttlMs, ...owned });
    return { kind: "lease-granted" };
  }

  #revoke({ ids, seenAt }: LeaseCommand<"lease-revoke" | "lease-expire">, { index }: Moment): LeaseResult {
    const indexOf = (key: Uint8Array): LogIndex => this.#kv.getPart(key, readKvHead)?.modifyIndex ?? 0;
    if (seenAt !== undefined && ids.some((id) => this.keysOf(id).some((key) => indexOf(key) > seenAt)))
      return { kind: "lease-changed" };
    let [ended, keys] = [0, 0];
    for (const id of ids) {
      if (!this.table.delete(utf8(id))) continue;
      ended += 1;
      for (const key of this.attached.take(id)) {
        const wasThere = this.#kv.delete(key);
        assert(wasThere, "A key that hangs on a lease must be there");
        keys += 1;
      }
    }
    return { kind: "leases-revoked", modifyIndex: index, ended, keys };
  }

  #put(command: LeaseCommand<"lease-put">, { index, time }: Moment): KvResult {
    const { id, ttlMs, key, value, flags, cas } = command;
    const old = this.#kv.getPart(key, readKvHead);
    const current = old?.modifyIndex ?? 0;
    if (cas !== undefined && cas !== current) return { kind: "cas-conflict", modifyIndex: current };
    this.table.set(utf8(id), { ttlMs, isOfKey: true, endsAt: time + ttlMs });
    const createIndex = old?.createIndex ?? index;
    const lock = old?.lock === undefined ? {} : { lock: old.lock };
    this.#kv.set(key, kvRow({ value, flags, createIndex, modifyIndex: index, lease: id, ...lock }));
    return { kind: "kv-set", modifyIndex: index, createIndex };
  }
}
