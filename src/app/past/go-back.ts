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

/** Others are served in between. */
const STEP = 1000;

/**
 * Takes the changes behind one index and up to another back, the newest first, until nobody asks for more. Gives the
 * last change of each entry.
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
