import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { COMMAND_LIMITS, SESSION_LIMITS } from "../limits.ts";
import { binding, terms } from "./session-row.ts";

const { bytes, flag, text, u64, where } = format;

const id = where(text(SESSION_LIMITS.idBytesMax), "A session's id must not be empty", (value) => value !== "");

const lock = {
  session: id,
  key: where(bytes(COMMAND_LIMITS.keyBytesMax), "A key must not be empty", (key) => key.length > 0),
  flags: u64,
  value: bytes(COMMAND_LIMITS.valueBytesMax),
};

/** Type bytes 0x30 to 0x3f belong to this domain. */
export const sessionCommands = commandFormat({
  "session-create": [0x30, { id, terms }],
  /** Of cluster version 2. */
  "session-open": [0x34, { id, terms, binding }],
  /** Ends a session, and all its locks with it. */
  "session-destroy": [0x31, { id }],
  /** Sets a key and takes its lock; the holder may do so again and keeps its fencing token. */
  "lock-acquire": [0x32, lock],
  /** Sets a key and gives its lock back. */
  "lock-release": [0x33, lock],
  /**
   * Of cluster version 5: takes a lock, and keeps the key's flags and lease. `value` is that of a new key, and with
   * `replacesValue` of any. For the holder it changes nothing, so a late duplicate undoes no write.
   */
  "lock-take": [0x35, { session: id, key: lock.key, value: lock.value, replacesValue: flag }],
  /**
   * Of cluster version 5: gives a lock back, and keeps the key's data. `deletesUnused`: deletes the key if this
   * acquisition created it and nobody has written it since.
   */
  "lock-return": [0x36, { session: id, key: lock.key, deletesUnused: flag }],
});

export type SessionCommand<Kind = unknown> = CommandOf<typeof sessionCommands, Kind>;

/** The result of such a command. */
export type SessionResult =
  | { readonly kind: "session-created"; readonly createIndex: LogIndex }
  | { readonly kind: "session-destroyed"; readonly locks: number }
  | { readonly kind: "session-not-found" }
  | { readonly kind: "session-exists" }
  /** The node, or a check of it that the session names, is not there, or the check is critical. */
  | { readonly kind: "session-unfounded"; readonly check?: string; readonly isCritical: boolean }
  /** `lockIndex`: the fencing token. It only ever rises, also when the key was deleted in between. */
  | { readonly kind: "lock-acquired"; readonly modifyIndex: LogIndex; readonly lockIndex: LogIndex }
  | { readonly kind: "lock-released"; readonly modifyIndex: LogIndex; readonly lockIndex: LogIndex }
  /** `session` is the holder; empty: there is none, which is a failure only for a release. */
  | { readonly kind: "lock-held"; readonly session: string }
  | { readonly kind: "lock-delayed"; readonly remainingMs: number };
