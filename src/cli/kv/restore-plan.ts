import type { BackupKey } from "../../app/index.ts";
import { formatDuration, parseDuration } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { Skipped } from "./bulk-change.ts";
import { holderOf, SEMAPHORE_FLAGS, toEntry, valueBytes, type Entry } from "./entry.ts";
import { KeyPages } from "./key-pages.ts";

type Fields = Readonly<Record<string, unknown>>;

export interface KeyStep {
  readonly key: string;
  readonly effect: "created" | "changed" | "deleted";
  /** The `modify_index` that the key must still have; 0: it must not exist. */
  readonly index: number;
  /** Missing: the key is deleted. */
  readonly wanted?: BackupKey;
}

export interface RestorePlan {
  /** Deletions come last, so that an interruption does not lose a key that was only renamed. */
  readonly steps: readonly KeyStep[];
  readonly skipped: readonly Skipped[];
  readonly unchanged: number;
}

/** The keys under a prefix as the API lists them, with every acknowledged write. @throws CommandFailed */
export async function* currentKeys(client: Client, prefix: string): AsyncGenerator<Fields> {
  for await (const page of new KeyPages(client).all({ prefix, consistent: "true" })) yield* page.map(toFields);
}

/** The writes that make a prefix what it is in a backup. Locks and leased keys of either side stay. @throws CommandFailed */
export async function planRestore(
  keys: AsyncIterable<Fields> | Iterable<Fields>,
  backup: Iterable<BackupKey>,
): Promise<RestorePlan> {
  const missing = new Map(Array.from(backup, (one) => [one.key, one]));
  const [writes, deletions, skipped]: [KeyStep[], KeyStep[], Skipped[]] = [[], [], []];
  let unchanged = 0;
  for await (const current of keys) {
    const [key, index] = [String(current["key"]), Number(current["modify_index"])];
    const wanted = missing.get(key);
    missing.delete(key);
    const reason = holderOf(current) ?? semaphoreOf(current["flags"]) ?? (wanted && holderInBackup(wanted));
    if (reason !== undefined) skipped.push({ key, reason });
    else if (wanted === undefined) deletions.push({ key, effect: "deleted", index });
    else if (isSame(current, wanted)) unchanged += 1;
    else writes.push({ key, effect: "changed", index, wanted });
  }
  for (const [key, wanted] of missing) {
    const reason = holderInBackup(wanted);
    if (reason === undefined) writes.push({ key, effect: "created", index: 0, wanted });
    else skipped.push({ key, reason });
  }
  return { steps: [...writes, ...deletions], skipped, unchanged };
}

export function entryOf({ key, value, flags, ttlMs }: BackupKey): Entry {
  const ttl = ttlMs === undefined ? {} : { ttl: formatDuration(ttlMs) };
  return { key, value_base64: Buffer.from(value).toString("base64"), flags: String(flags), ...ttl };
}

export function hasTtl(step: KeyStep): step is Required<KeyStep> {
  return step.wanted?.ttlMs !== undefined;
}

function holderInBackup({ holder, flags }: BackupKey): BackupKey["holder"] {
  return holder ?? semaphoreOf(flags);
}

/** The key that lists a semaphore's holders has no session, but all slots are free without it. */
export function semaphoreOf(flags: unknown): "locked" | undefined {
  return String(flags) === SEMAPHORE_FLAGS ? "locked" : undefined;
}

function isSame(current: Fields, wanted: BackupKey): boolean {
  const entry = toEntry(current);
  const { ttl } = current;
  const hasSameTtl =
    typeof ttl === "string"
      ? parseDuration(ttl) === wanted.ttlMs
      : !("expires" in current) && wanted.ttlMs === undefined;
  return hasSameTtl && entry.flags === String(wanted.flags) && valueBytes(entry).equals(wanted.value);
}
