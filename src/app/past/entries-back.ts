import type { LogIndex } from "../../base/index.ts";
import type { ChangeFilter, History, RowChange } from "../../history/index.ts";

/** Changes that are read together. */
const STEP = 1000;

/** The wanted changes behind one index and up to another, the newest first, with those of one entry together. */
export async function* entriesBack(
  history: History,
  { until, ...query }: ChangeFilter & { readonly behind: LogIndex; readonly until: LogIndex },
): AsyncGenerator<readonly RowChange[]> {
  let [end, limit] = [until, STEP];
  for (;;) {
    const { changes, hasMore } = await history.changes({ ...query, until: end, isNewestFirst: true, limit });
    const last = hasMore ? changes.at(-1)?.index : undefined;
    const whole = changes.filter(({ index }) => index !== last);
    if (hasMore && whole.length === 0 && changes.length === limit) {
      // One entry with more changes than that. It is read again as a whole.
      limit *= 10;
      continue;
    }
    // Of an entry whose values would fill the memory, the last ones must do.
    yield* Map.groupBy(whole.length === 0 ? changes : whole, ({ index }) => index).values();
    if (last === undefined) return;
    [end, limit] = [whole.length === 0 ? last - 1 : last, STEP];
  }
}
