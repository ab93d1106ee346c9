import { ByteReader, isSameBytes, keyBytes, keyText } from "../../base/index.ts";
import { KEYS_TABLE, readKvRow, readRecorded, RECORDED_TABLES, type KvRow } from "../../fsm/index.ts";

export interface BackupKey extends Pick<KvRow, "value" | "flags"> {
  readonly key: string;
  /** A TTL of its own. */
  readonly ttlMs: number | undefined;
  /** It belonged to a session, or to an etcd lease. */
  readonly holder: "locked" | "leased" | undefined;
}

/** Collects the keys under a prefix from the rows that `inspectBackup` passes on. */
export class BackupKeys {
  readonly #prefix: Uint8Array;
  readonly #rows = new Map<string, KvRow>();
  /** By the ID of the lease that was made for the key. */
  readonly #ttlsMs = new Map<string, number>();

  constructor(prefix: string) {
    this.#prefix = keyBytes(prefix);
  }

  add(table: number, row: Uint8Array): void {
    if (table !== KEYS_TABLE && table !== RECORDED_TABLES.leases) return;
    const reader = new ByteReader(row);
    const key = reader.bytes();
    if (table === RECORDED_TABLES.leases) {
      const { isOfKey, ttlMs } = readRecorded.leases(reader.rest());
      if (isOfKey) this.#ttlsMs.set(keyText(key), ttlMs);
    } else if (isSameBytes(key.subarray(0, this.#prefix.length), this.#prefix))
      this.#rows.set(keyText(key), readKvRow(reader.rest()));
  }

  /** In byte order. Call it after the last row, as the leases follow the keys. */
  *all(): Generator<BackupKey> {
    for (const [key, { value, flags, lock, lease }] of this.#rows) {
      const ttlMs = lease === undefined ? undefined : this.#ttlsMs.get(lease);
      const leased = lease !== undefined && ttlMs === undefined ? "leased" : undefined;
      yield { key, value, flags, ttlMs, holder: (lock?.session ?? "") === "" ? leased : "locked" };
    }
  }
}
