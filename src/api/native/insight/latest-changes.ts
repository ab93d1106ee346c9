import {
  entriesNewestFirst,
  eventsIn,
  HealthRewinder,
  historyOf,
  knownSince,
  rewindHealth,
  rowAfter,
  rowOf,
  shortText,
  type Day,
  type InstanceEvent,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { keyText } from "../../../base/index.ts";
import { KEYS_TABLE, type OutputGate } from "../../../fsm/index.ts";
import type { DatedEntry } from "../../../history/index.ts";
import { kindOf } from "../past/versions.ts";
import type { RECENT_CHANGES } from "../schemas/changes.ts";

/** The position of a change in the order of all changes. */
export interface Position {
  readonly index: number;
  readonly sub: number;
}

export interface ChangeQuery {
  /** Only changes after this one; undefined: the latest. */
  readonly after: Position | undefined;
  readonly limit: number;
  readonly mayRead: (resource: "kv" | "service", name: string) => boolean;
  readonly gate: OutputGate;
  /** The name filter. */
  readonly isWanted: (name: string) => boolean;
}

export interface FoundChange extends Position, Pick<DatedEntry, "time" | "dating"> {
  readonly kind: ValueOf<typeof RECENT_CHANGES>["changes"][number]["kind"];
  readonly name: string;
  readonly text: string | null;
}

type Found = Promise<{ readonly changes: readonly FoundChange[]; readonly isComplete: boolean }>;

/** Within one log entry, changes of services come after those of keys. */
const SERVICE_SUB = 100_000_000;
const SCANNED_MAX = 50_000;

/**
 * The latest changes of keys, locks and services, newest first. `isComplete`: there are no others after the position.
 * @throws ApiError if this server has no history
 */
export async function lastChanges(context: ServerContext, query: ChangeQuery): Found {
  const { after, limit } = query;
  const day = await context.insight.day.get();
  // Both must end at the same index: a client continues after the newest change, and would miss an older one.
  const [keys, services] = await Promise.all([lastOfKeys(context, query), lastOfServices(context, query, day)]);
  const all = [...keys.changes, ...services.changes].toSorted((a, b) => b.index - a.index || b.sub - a.sub);
  const isComplete = after === undefined || (keys.isComplete && services.isComplete && all.length <= limit);
  return { changes: all.slice(0, limit), isComplete };
}

async function lastOfKeys(context: ServerContext, { after, limit, mayRead, gate, isWanted }: ChangeQuery): Found {
  const history = historyOf(context);
  const { index, sub } = after ?? { index: 0, sub: 0 };
  const changes: FoundChange[] = [];
  let count = 0;
  const way = { table: KEYS_TABLE, afterIndex: Math.max(0, index - 1), until: context.replica.fsm.stateIndex };
  for await (const entry of entriesNewestFirst(history, way)) {
    for (const change of entry) {
      const name = keyText(change.key);
      if (!isAfter(change, { index, sub }) || !isWanted(name) || !mayRead("kv", name)) continue;
      const row = await rowAfter(context, change);
      const [kind, text] = [kindOf(rowOf(change.before), row), typeof row === "object" ? shortText(row.value) : null];
      changes.push({
        index: change.index,
        sub: change.sub,
        time: change.time,
        dating: change.dating,
        kind,
        name: gate.key(name),
        text,
      });
      // One more than the limit shows that the list is incomplete.
      if (changes.length > limit) return { changes, isComplete: false };
    }
    count += entry.length;
    if (count > SCANNED_MAX) return { changes, isComplete: false };
  }
  return { changes, isComplete: knownSince(await history.state()) <= index };
}

/** The cached day may be old, so newer changes are read in addition. */
async function lastOfServices(context: ServerContext, query: ChangeQuery, day: Day): Found {
  const { after = { index: 0, sub: 0 }, mayRead, gate, isWanted } = query;
  const newer = new HealthRewinder(context.replica, context.clock);
  const way = { afterIndex: day.until, until: context.replica.fsm.stateIndex };
  await Array.fromAsync(rewindHealth(historyOf(context), newer, way));
  const changes = [...eventsIn(newer), ...eventsIn(day)]
    .filter(({ service }) => mayRead("service", service))
    .map((event) => changeOf(event, gate))
    .filter((change) => isAfter(change, after) && isWanted(change.name));
  return { changes, isComplete: after.index >= day.afterIndex };
}

function changeOf(event: InstanceEvent & { readonly service: string }, gate: OutputGate): FoundChange {
  const { index, sub, time, service, instance, from, to, text } = event;
  gate.service(service);
  return {
    index,
    sub: SERVICE_SUB + sub,
    time,
    dating: "exact",
    kind: to === undefined ? "deregister" : from === undefined ? "register" : to,
    name: service === instance ? service : `${service}/${instance}`,
    text: text === "" ? null : text,
  };
}

function isAfter(position: Position, after: Position): boolean {
  return position.index > after.index || (position.index === after.index && position.sub > after.sub);
}
