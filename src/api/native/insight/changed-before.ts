import { diffValues, rowAfter, rowOf, type EarlyChange, type ServerContext } from "../../../app/index.ts";
import { fromUtf8 } from "../../../base/index.ts";
import { KEYS_TABLE } from "../../../fsm/index.ts";
import type { RowChange } from "../../../history/index.ts";
import { kindOf } from "../past/versions.ts";

const BEFORE_MS = 30 * 60_000;
const FOUND_MAX = 3;
const LOOKED_AT_MAX = 1000;
/** A key that changes more often is a counter or a lock, and no setting. */
const CHANGES_MAX = 3;

/**
 * The last changes of keys in the half hour before a failure, those first that have the name of a service. Undefined:
 * this server does not know them.
 */
export async function changedBefore(
  context: ServerContext,
  { at, services }: { readonly at: number; readonly services: readonly string[] },
): Promise<readonly EarlyChange[] | undefined> {
  const { history } = context;
  if (history === undefined) return undefined;
  const [{ index: until }, { floor }] = await Promise.all([history.indexAt(at), history.state()]);
  if (until === undefined) return undefined;
  const afterIndex = Math.max(floor, (await history.indexAt(at - BEFORE_MS)).index ?? 0);
  const query = { table: KEYS_TABLE, afterIndex, until, isNewestFirst: true, limit: LOOKED_AT_MAX };
  const [own, all] = await Promise.all([history.changes({ ...query, holds: services }), history.changes(query)]);
  const found = new Map<string, EarlyChange>();
  for (const change of [...lastOfEach(own.changes), ...lastOfEach(all.changes)]) {
    const key = fromUtf8(change.key);
    if (found.has(key) || change.dating !== "exact") continue;
    const service = services.find((name) => isPart(key, name)) ?? "";
    const [before, after] = [rowOf(change.before), await rowAfter(context, change)];
    const text = diffValues(before, after);
    if (text.lines === 0 || text.erased === true || !["set", "delete"].includes(kindOf(before, after))) continue;
    const { index, time, by } = change;
    found.set(key, { key, service, index, time, by, ...text });
    if (found.size === 2 * FOUND_MAX) break;
  }
  return [...found.values()]
    .toSorted((a, b) => Number(b.service !== "") - Number(a.service !== "") || b.index - a.index)
    .slice(0, FOUND_MAX);
}

/** The last change of each key, without those that change all the time. */
function lastOfEach(changes: readonly RowChange[]): readonly RowChange[] {
  const byKey = Map.groupBy(changes, ({ key }) => fromUtf8(key));
  return [...byKey.values()].flatMap(([last, ...others]) =>
    last === undefined || others.length >= CHANGES_MAX ? [] : [last],
  );
}

/** Whether a name stands in a key as a word of its own: `web` in `config/web/port`, not in `config/webhook`. */
function isPart(key: string, name: string): boolean {
  const others = key.split(name);
  return others.some((end, place) => {
    const next = others[place + 1];
    return next !== undefined && !/[\p{L}\d]$/u.test(end) && !/^[\p{L}\d]/u.test(next);
  });
}
