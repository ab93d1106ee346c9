import { fromUtf8, utf8, type Steps } from "../../base/index.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { isHeld } from "../kv/kv-row.ts";
import type { LeaseTable } from "../leases/lease-table.ts";
import type { RegistryRename } from "../registry/registry-command.ts";
import type { RegistryChange } from "../registry/registry-change.ts";
import type { TableSet } from "../state/table-set.ts";
import { DelayEnds } from "./delay-ends.ts";
import { LockHolders } from "./lock-holders.ts";
import { applySession, type SessionTables } from "./session-apply.ts";
import type { SessionPlaces } from "./session-places.ts";
import type { SessionListener } from "./session-queries.ts";
import type { Moment } from "../moment.ts";

/** Rows without a lock that are passed over in one step. */
const ROWS_OF_STEP = 1000;

/** Empty tables; the listener hears of every session that comes, changes or ends. */
export function createSessionTables(tables: TableSet, kv: KvTable, listener: SessionListener): SessionTables {
  const sessions = tables.open("sessions", (key, row) => listener(fromUtf8(key), row));
  const delayEnds = new DelayEnds(tables.lookup());
  const delays = tables.open("lockDelays", (key, row) => {
    if (row !== undefined) delayEnds.add(key, row);
  });
  return { sessions, delays, delayEnds, kv, holders: new LockHolders((row) => row?.lock?.session ?? "") };
}

/** Derives who holds which keys, and the lock delays, from the tables, as snapshots do not contain them. */
export function* rebuildLocks(tables: SessionTables, places: SessionPlaces, leases: LeaseTable): Steps {
  const { sessions, delays, delayEnds, holders, kv } = tables;
  yield* places.rebuild(sessions.range({}));
  holders.clear();
  leases.attached.clear();
  // Without sessions and leases nobody holds a key, so there is no need to read the rows.
  if (sessions.size + leases.count > 0) {
    let passed = 0;
    // Some rows without a lock are let through, so that a step ends also where there are only such rows.
    for (const [key, row] of kv.range({}, (bytes) => isHeld(bytes) || ++passed % ROWS_OF_STEP === 0)) {
      holders.onChange(key, row);
      leases.attached.onChange(key, row);
      yield;
    }
  }
  yield* delayEnds.rebuild(delays.range({}));
}

/** Ends sessions whose node or check has gone, in the same entry that removed it. */
export function endOrphanedSessions(
  tables: SessionTables,
  places: SessionPlaces,
  change: RegistryChange,
  moment: Moment,
): void {
  for (const id of places.concernedBy(change)) {
    const row = tables.sessions.get(utf8(id));
    if (row?.binding === undefined || places.refusal({ terms: row, binding: row.binding }) === undefined) continue;
    applySession(tables, moment, { kind: "session-destroy", id });
  }
}

/** Sessions follow their node to its new name. */
export function moveSessions(
  { sessions }: SessionTables,
  places: SessionPlaces,
  { from, to }: Pick<RegistryRename, "from" | "to">,
): void {
  for (const id of places.on(from)) {
    const row = sessions.get(utf8(id));
    if (row?.binding !== undefined) sessions.set(utf8(id), { ...row, binding: { ...row.binding, node: to } });
  }
}
