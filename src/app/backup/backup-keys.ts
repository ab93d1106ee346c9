import { ByteReader, isSameBytes, keyBytes, keyText, type KeyState } from "../../base/index.ts";
import { KEYS_TABLE, readKvRow, readRecorded, RECORDED_TABLES, sessionRowFormat, type KvRow } from "../../fsm/index.ts";

export interface BackupKey extends Pick<KvRow, "value" | "flags">, Pick<KeyState, "session" | "ephemeral" | "leased"> {
  readonly key: string;
  /** A TTL of its own. */
  readonly ttlMs: number | undefined;
}

/** Collects the keys under a prefix from the rows that `inspectBackup` passes on. */
export class BackupKeys {
  readonly #prefix: Uint8Array;
  readonly #rows = new Map<string, KvRow>();
  /** By the ID of the lease that was made for the key. */
  readonly #ttlsMs = new Map<string, number>();
  readonly #isEphemeral = new Map<string | undefined, boolean>();

  constructor(prefix: string) {
    this.#prefix = keyBytes(prefix);
  }

  add(table: number, row: Uint8Array): void {
    if (table !== KEYS_TABLE && table !== RECORDED_TABLES.leases && table !== sessionRowFormat.section) return;
    const reader = new ByteReader(row);
    const key = reader.bytes();
    if (table === sessionRowFormat.section)
      this.#isEphemeral.set(keyText(key), sessionRowFormat.read(new ByteReader(reader.rest())).behavior === "delete");
    else if (table === RECORDED_TABLES.leases) {
      const { isOfKey, ttlMs } = readRecorded.leases(reader.rest());
      if (isOfKey) this.#ttlsMs.set(keyText(key), ttlMs);
    } else if (isSameBytes(key.subarray(0, this.#prefix.length), this.#prefix))
      this.#rows.set(keyText(key), readKvRow(reader.rest()));
  }

  /** The keys in byte order. Call it after the last row, as leases and sessions follow the keys. */
  *all(): Generator<BackupKey> {
    for (const [key, { value, flags, lock, lease }] of this.#rows) {
      const ttlMs = lease === undefined ? undefined : this.#ttlsMs.get(lease);
      const [session, leased] = [
        lock?.session === "" ? undefined : lock?.session,
        lease !== undefined && ttlMs === undefined,
      ];
      yield { key, value, flags, ttlMs, session, ephemeral: this.#isEphemeral.get(session), leased };
    }
  }
}
