import { historyOf, rejectErased, rowAfter, rowOf, whileKnown, type ServerContext } from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";
import { KEYS_TABLE, type KvRow } from "../../fsm/index.ts";
import { commonPrefix } from "./past.ts";
import { isWithin, type Bounds } from "./requests.ts";

/** What happened to a key. */
export interface KeyEvent {
  readonly index: LogIndex;
  readonly key: Uint8Array;
  /** Missing: it was deleted. */
  readonly row?: KvRow;
  /** What was there; only for watches that ask for it. */
  readonly before?: KvRow;
}

export interface PastEvents {
  readonly bounds: Bounds;
  /** From this revision on, up to and with `until`, which is the present one. */
  readonly from: LogIndex;
  readonly until: LogIndex;
  readonly wantsBefore: boolean;
}

interface EventPage {
  readonly events: readonly KeyEvent[];
  /** It has all events up to and with this revision. */
  readonly until: LogIndex;
}

export const PAGE = 1000;
const PAGE_BYTES = 16 * 1024 * 1024;

/** The next events of the past, in order. @throws ApiError if they are forgotten */
export async function nextEvents(context: ServerContext, asked: PastEvents): Promise<EventPage> {
  // The history need not reach back to a revision after which no key changed.
  if (asked.from > context.replica.fsm.keysChangedAt) return { events: [], until: asked.until };
  return (asked.wantsBefore ? undefined : recentEvents(context, asked)) ?? fromHistory(context, asked);
}

/** Undefined: the change feed does not reach back so far, or one revision is larger than a page. */
function recentEvents({ replica }: ServerContext, { bounds, from, until }: PastEvents): EventPage | undefined {
  const prefix = commonPrefix(bounds.from, bounds.to);
  const recent = replica.fsm.changes.changesSince({ index: from - 1 }, PAGE, { table: "kv", prefix });
  if (recent.kind === "compacted") return undefined;
  const { changes, isComplete } = recent;
  const whole = isComplete ? changes : withoutLastIndex(changes);
  const end = isComplete ? until : whole.at(-1)?.index;
  return end === undefined ? undefined : { events: whole.filter(({ key }) => isWithin(key, bounds)), until: end };
}

/** The last revision of a page may go on behind it. */
function withoutLastIndex<Change extends { readonly index: LogIndex }>(changes: readonly Change[]): readonly Change[] {
  const last = changes.at(-1)?.index;
  return changes.filter(({ index }) => index !== last);
}

async function fromHistory(
  context: ServerContext,
  { bounds, from, until, wantsBefore }: PastEvents,
): Promise<EventPage> {
  const [prefix, afterIndex] = [commonPrefix(bounds.from, bounds.to), from - 1];
  // A revision that is larger than the page is read again as a whole.
  for (let times = 1; ; times *= 10) {
    const limits = { limit: PAGE * times, bytesMax: PAGE_BYTES * times };
    const query = { table: KEYS_TABLE, prefix, afterIndex, until, ...limits };
    const { changes, hasMore } = await whileKnown(context, afterIndex, async () => historyOf(context).changes(query));
    const whole = hasMore ? withoutLastIndex(changes) : changes;
    const end = hasMore ? whole.at(-1)?.index : until;
    if (end === undefined) continue;
    const events = whole
      .filter(({ key }) => isWithin(key, bounds))
      .map(async (change): Promise<KeyEvent> => {
        const { index, key } = change;
        const row = rejectErased(await rowAfter(context, change));
        const before = wantsBefore ? rejectErased(rowOf(change.before)) : undefined;
        return { index, key, ...(row === undefined ? {} : { row }), ...(before === undefined ? {} : { before }) };
      });
    return { events: await Promise.all(events), until: end };
  }
}
