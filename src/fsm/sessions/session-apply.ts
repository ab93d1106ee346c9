import { assert, fromUtf8, unreachable, utf8 } from "../../base/index.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { kvRow } from "../kv/kv-row.ts";
import type { StateTable } from "../state/state-table.ts";
import type { DelayEnds } from "./delay-ends.ts";
import type { LockHolders } from "./lock-holders.ts";
import type { SessionCommand, SessionResult } from "./session-command.ts";
import type { LockDelayRow, SessionRow } from "./session-row.ts";
import type { Moment } from "../moment.ts";

/** The tables that the commands of this domain read and change. */
export interface SessionTables {
  readonly sessions: StateTable<SessionRow>;
  readonly delays: StateTable<LockDelayRow>;
  readonly delayEnds: DelayEnds;
  readonly kv: KvTable;
  readonly holders: LockHolders;
}

/** Applies one command. Two holders of one key are impossible in the log, as only this decides. */
export function applySession(tables: SessionTables, moment: Moment, command: SessionCommand): SessionResult {
  switch (command.kind) {
    case "session-create":
    case "session-open":
      return create(tables, moment, command);
    case "session-destroy":
      return destroy(tables, moment, command);
    case "lock-acquire":
    case "lock-take":
      return acquire(tables, moment, command);
    case "lock-release":
    case "lock-return":
      return release(tables, moment, command);
    default:
      return unreachable(command);
  }
}

/**
 * Begins the lock delay of all held locks, before a restore ends all sessions. Like at the normal end of a session, the
 * holders notice it a little later.
 */
export function delayHeldLocks({ sessions, delays, holders }: SessionTables, time: number): void {
  for (const [id, { lockDelayMs }] of sessions.range({})) {
    if (lockDelayMs === 0) continue;
    for (const key of holders.keysOf(fromUtf8(id))) delays.set(key, { until: time + lockDelayMs });
  }
}

/** Runs `end`, and begins the lock delay of each held key that it deletes, since the holder still works. */
export function delayingDeletedLocks<Result>(
  tables: SessionTables,
  { keys, time }: { readonly keys: () => readonly Uint8Array[]; readonly time: number },
  end: () => Result,
): Result {
  const { sessions, delays, kv } = tables;
  const delayOf = (key: Uint8Array): number => sessions.get(utf8(kv.get(key)?.lock?.session ?? ""))?.lockDelayMs ?? 0;
  const held = (sessions.size === 0 ? [] : keys()).map((key) => [key, delayOf(key)] as const);
  const result = end();
  forgetOldDelays(tables, time);
  for (const [key, ms] of held) if (ms > 0 && kv.get(key) === undefined) delays.set(key, { until: time + ms });
  return result;
}

function create(
  tables: SessionTables,
  { index, time }: Moment,
  command: SessionCommand<"session-create" | "session-open">,
): SessionResult {
  const { sessions } = tables;
  forgetOldDelays(tables, time);
  const key = utf8(command.id);
  if (sessions.get(key) !== undefined) return { kind: "session-exists" };
  const on = command.kind === "session-open" ? { binding: command.binding } : {};
  sessions.set(key, { ...command.terms, ...on, createIndex: index });
  return { kind: "session-created", createIndex: index };
}

function destroy(
  tables: SessionTables,
  { index, time }: Moment,
  { id }: SessionCommand<"session-destroy">,
): SessionResult {
  const { sessions, delays, kv, holders } = tables;
  forgetOldDelays(tables, time);
  const session = sessions.get(utf8(id));
  if (session === undefined) return { kind: "session-not-found" };
  const keys = holders.take(id);
  for (const key of keys) {
    const row = kv.get(key);
    assert(row?.lock?.session === id, "A key that a session holds must say so");
    if (session.behavior === "delete") kv.delete(key);
    else kv.set(key, kvRow({ ...row, modifyIndex: index, lock: { ...row.lock, session: "" } }));
    if (session.lockDelayMs > 0) delays.set(key, { until: time + session.lockDelayMs });
  }
  sessions.delete(utf8(id));
  return { kind: "session-destroyed", locks: keys.length };
}

function acquire(
  tables: SessionTables,
  { index, time }: Moment,
  command: SessionCommand<"lock-acquire" | "lock-take">,
): SessionResult {
  const { sessions, delays, kv } = tables;
  const { key, value, session } = command;
  if (sessions.get(utf8(session)) === undefined) return { kind: "session-not-found" };
  const row = kv.get(key);
  const holder = row?.lock?.session ?? "";
  if (holder !== "" && holder !== session) return { kind: "lock-held", session: holder };
  const until = delays.get(key)?.until ?? 0;
  if (holder === "" && until > time) return { kind: "lock-delayed", remainingMs: until - time };
  if (until > 0) delays.delete(key);
  if (command.kind === "lock-take" && row?.lock?.session === session)
    return { kind: "lock-acquired", modifyIndex: row.modifyIndex, lockIndex: row.lock.index };
  // The index of this entry: it rises even when the key was deleted, or a backup was put back.
  const count = row?.lock?.count === undefined ? {} : { count: row.lock.count + 1 };
  const lock = row?.lock?.session === session ? row.lock : { session, index, ...count };
  const content =
    command.kind === "lock-acquire"
      ? { value, flags: command.flags }
      : { value, flags: 0n, ...row, ...(command.replacesValue && { value }) };
  const createIndex = row?.createIndex ?? index;
  kv.set(key, kvRow({ ...content, createIndex, modifyIndex: index, lock }));
  return { kind: "lock-acquired", modifyIndex: index, lockIndex: lock.index };
}

function release(
  { kv }: SessionTables,
  { index }: Moment,
  command: SessionCommand<"lock-release" | "lock-return">,
): SessionResult {
  const { key, session } = command;
  const row = kv.get(key);
  if (row?.lock?.session !== session) return { kind: "lock-held", session: row?.lock?.session ?? "" };
  const isUnused = row.createIndex === row.lock.index && row.modifyIndex === row.lock.index;
  const written = command.kind === "lock-release" ? { value: command.value, flags: command.flags } : {};
  if (command.kind === "lock-return" && command.deletesUnused && isUnused) kv.delete(key);
  else kv.set(key, kvRow({ ...row, ...written, modifyIndex: index, lock: { ...row.lock, session: "" } }));
  return { kind: "lock-released", modifyIndex: index, lockIndex: row.lock.index };
}

/** Delays that are over mean nothing any more. A key may have a later one by now. */
function forgetOldDelays({ delays, delayEnds }: SessionTables, time: number): void {
  for (const key of delayEnds.take(time)) if ((delays.get(key)?.until ?? Infinity) <= time) delays.delete(key);
}
