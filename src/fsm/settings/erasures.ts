import { format, fromUtf8, isSameBytes, utf8, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { COMMAND_LIMITS } from "../limits.ts";
import type { StateTable } from "../state/state-table.ts";
import { prefixEnd } from "../table/byte-keys.ts";
import type { SettingsResult } from "./settings-command.ts";
import type { SettingsRow } from "./settings-row.ts";

const scopeFields = { key: format.bytes(COMMAND_LIMITS.keyBytesMax), isPrefix: format.flag };

/** Type bytes 0xe0 to 0xef belong to this domain. */
export const erasureCommands = commandFormat({
  /** Makes every server erase the past values of a key, or of all keys under a prefix. Current values stay. */
  "history-erase": [0xe0, scopeFields],
  /** The same, and it also drops the results of idempotency keys that hold such a value. */
  "history-purge": [0xe1, scopeFields],
});

export type EraseHistory = CommandOf<typeof erasureCommands>;

/** The values that these keys had before this index must not be retained. */
export interface Erasure {
  readonly index: LogIndex;
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

/** Whether an erasure names this key. */
export function isErasedKey({ key: erased, isPrefix }: Omit<Erasure, "index">, key: Uint8Array): boolean {
  return isSameBytes(isPrefix ? key.subarray(0, erased.length) : key, erased);
}

/** The state keeps the last erasures as settings, for servers that get a snapshot instead of the log entry. */
export const ERASURES_KEPT_MAX = 1000;
const NAME = "erased-";
const FROM = utf8(NAME);
const ALL = { from: FROM, to: prefixEnd(FROM) ?? FROM };

export function applyErasure(table: StateTable<SettingsRow>, index: LogIndex, command: EraseHistory): SettingsResult {
  const text = `${command.isPrefix ? "prefix" : "key"} ${command.key.toHex()}`;
  table.set(utf8(nameOf(index)), { text, modifyIndex: index });
  const oldestKept = erasuresOf(table).at(-ERASURES_KEPT_MAX)?.index ?? 0;
  const dropped = [...table.range(ALL)].filter(([name, row]) => (readErasure(name, row)?.index ?? -1) < oldestKept);
  for (const [name] of dropped) table.delete(name);
  return { kind: "settings-changed", modifyIndex: index };
}

/** Runs a restore, and keeps this cluster's erasures: a server that is down has yet to learn of them. */
export function keepingErasures<Result>(table: StateTable<SettingsRow>, restore: () => Result): Result {
  const kept = [...table.range(ALL)].filter(([name, row]) => readErasure(name, row) !== undefined);
  const result = restore();
  for (const [name, row] of kept) table.set(name, row);
  return result;
}

/** Oldest first. */
export function erasuresOf(table: StateTable<SettingsRow>): readonly Erasure[] {
  return [...table.range(ALL)].flatMap(([name, row]) => readErasure(name, row) ?? []);
}

/** Undefined for other settings, and for an erasure from a backup: a restore gives its row another index. */
export function readErasure(name: Uint8Array, { text, modifyIndex: index }: SettingsRow): Erasure | undefined {
  if (fromUtf8(name) !== nameOf(index)) return undefined;
  const [scope, hex = ""] = text.split(" ");
  return { index, key: Uint8Array.fromHex(hex), isPrefix: scope === "prefix" };
}

function nameOf(index: LogIndex): string {
  return `${NAME}${String(index).padStart(16, "0")}`;
}
