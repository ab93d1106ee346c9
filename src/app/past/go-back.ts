import type { LogIndex } from "../../base/index.ts";
import type { HealthChange, History } from "../../history/index.ts";
import type { HealthBack } from "./health-back.ts";

interface Way {
  readonly behind: LogIndex;
  readonly until: LogIndex;
  /** Only changes of these services, and of these nodes; missing: all. */
  readonly services?: readonly string[];
  readonly nodes?: readonly string[];
}

/** The page size. Other requests are served between pages. */
const STEP = 1000;

/**
 * Undoes the health changes in a range of indexes, newest first, as far as the caller iterates. Yields the last change
 * of each entry.
 */
export async function* goBack(history: History, back: HealthBack, way: Way): AsyncGenerator<HealthChange> {
  let next: LogIndex | undefined = way.until;
  while (next !== undefined) {
    const found = await history.health({ ...way, until: next, limit: STEP });
    const ofServices = found.changes.filter(({ was, now }) => (now ?? was) !== "server");
    for (const entry of Map.groupBy(ofServices, ({ index }) => index).values()) {
      const [last] = entry;
      if (last === undefined) continue;
      await back.undo(entry);
      yield last;
    }
    ({ next } = found);
  }
}
