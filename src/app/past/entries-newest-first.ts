import type { LogIndex } from "../../base/index.ts";
import type { ChangeFilter, History, RowChange } from "../../history/index.ts";

/** The page size, in changes. */
const STEP = 1000;

/** The matching changes in a range of indexes, newest first, grouped by entry. */
export async function* entriesNewestFirst(
  history: History,
  { until, ...query }: ChangeFilter & { readonly afterIndex: LogIndex; readonly until: LogIndex },
): AsyncGenerator<readonly RowChange[]> {
  let [end, limit] = [until, STEP];
  for (;;) {
    const { changes, hasMore } = await history.changes({ ...query, until: end, isNewestFirst: true, limit });
    const last = hasMore ? changes.at(-1)?.index : undefined;
    const whole = changes.filter(({ index }) => index !== last);
    if (hasMore && whole.length === 0 && changes.length === limit) {
      // One entry has more changes than a page. Read it again with a larger one.
      limit *= 10;
      continue;
    }
    // If the values of one entry exceed the memory limit, only its last changes are returned.
    yield* Map.groupBy(whole.length === 0 ? changes : whole, ({ index }) => index).values();
    if (last === undefined) return;
    [end, limit] = [whole.length === 0 ? last - 1 : last, STEP];
  }
}
