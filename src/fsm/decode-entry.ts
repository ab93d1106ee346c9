import { assert, violated, type LogIndex } from "../base/index.ts";
import { isAuthored, type Authored } from "./authored.ts";
import { decodeInner, decodeOuter, UndecodableCommand, type BareCommand } from "./commands.ts";
import type { FsmResult } from "./fsm-result.ts";
import { isOnce } from "./once/once-command.ts";
import type { FsmEntry } from "./state-machine.ts";

/** The command of an entry, and the wrapper that names its author, if it has one. */
export interface DecodedEntry {
  readonly command: BareCommand;
  readonly author: Authored | undefined;
}

/** @throws UndecodableCommand that names the entry */
export function decodeEntry(entry: FsmEntry): DecodedEntry {
  try {
    return decode(entry.data);
  } catch (cause) {
    if (!(cause instanceof UndecodableCommand)) throw cause;
    throw new UndecodableCommand(`Cannot apply entry ${entry.index}: ${cause.message}`, { cause });
  }
}

/** The same for a proposal. Undefined: a later release has encoded it. */
export function decodeEntryData(data: Uint8Array): DecodedEntry | undefined {
  try {
    return decode(data);
  } catch (cause) {
    if (cause instanceof UndecodableCommand) return undefined;
    throw cause;
  }
}

function decode(data: Uint8Array): DecodedEntry {
  const command = decodeOuter(data);
  if (isAuthored(command)) return { command: decodeInner(command), author: command };
  if (isOnce(command)) decodeInner(command);
  return { command, author: undefined };
}

/** Reads a result that was stored with an idempotency key. This program wrote it, so its form is known. */
export function toResult(value: unknown): FsmResult {
  assert(isResult(value), "A result that was kept must be one");
  return value;
}

function isResult(value: unknown): value is FsmResult {
  return typeof value === "object" && value !== null && "kind" in value;
}

/** Each entry is applied once, in the order of the log, and time never goes back. */
export function assertFollows({ index, time }: FsmEntry, appliedIndex: LogIndex, appliedTime: number): void {
  if (index !== appliedIndex + 1) violated(`The next entry to apply must be ${appliedIndex + 1}: it is ${index}`);
  if (!(time >= appliedTime)) violated(`The time of entry ${index} must not be before ${appliedTime}`);
}
