import {
  authorKey,
  LOOK_BACK_MS,
  recentChanges,
  rowAfter,
  type Caller,
  type RecentChanges,
  type RecentChangesQuery,
  type ServerContext,
} from "../../../app/index.ts";
import { keyBytes, type LogIndex } from "../../../base/index.ts";
import type { Incident, KeyChange } from "../../../client/api-types.ts";
import { SERVERS } from "../../../fsm/index.ts";
import type { History } from "../../../history/index.ts";
import { authorOf } from "../past/versions.ts";

export interface ChangeFields {
  readonly changes: readonly KeyChange[];
  readonly isTruncated: boolean;
}

/** Which changes can explain an outage. */
export interface SuspectChangeFilter extends Pick<RecentChangesQuery, "names" | "ofTeams" | "withOthers"> {
  /** Those of the names whose services only fail in the same way. Their keys are listed, but count as unrelated. */
  readonly alike?: readonly string[];
}

/** Each name is searched for in each changed key. */
const NAMES_MAX = 200;

/** The configuration of a node's services does not make the node unreachable: only keys that name the node count. */
export function suspectsOf(
  cause: { readonly kind: string; readonly name: string },
  services: readonly string[],
  failingAlike: readonly string[] = [],
): SuspectChangeFilter {
  if (cause.kind === "machine") return { names: [cause.name], ofTeams: [], withOthers: false };
  const alike = failingAlike.filter((name) => !services.includes(name));
  return {
    names: [...services, ...alike].slice(0, NAMES_MAX),
    ofTeams: services.slice(0, NAMES_MAX),
    alike,
    withOthers: true,
  };
}

const CACHED_MAX = 200;
/** A cached search misses that its changes expire, and that services come and go. */
const CACHED_MS = 60_000;

/**
 * The readable changes of keys in the half hour before a failure, given its time and, if known, its index. Undefined:
 * this server does not know them.
 */
export async function changesBefore(
  context: ServerContext,
  caller: Caller,
  {
    since,
    index,
    ...suspects
  }: SuspectChangeFilter & { readonly since: number | undefined; readonly index?: LogIndex },
): Promise<ChangeFields | undefined> {
  if (since === undefined) return undefined;
  const found = await cached(context, [since, index, suspects], async (history) => {
    const [end, start] = await Promise.all([history.indexAt(since), history.indexAt(since - LOOK_BACK_MS)]);
    const until = index ?? end.index;
    return until === undefined ? undefined : { afterIndex: start.index ?? 0, until, ...suspects };
  });
  return found && readableFields(context, caller, found, suspects);
}

/** The result of `changesBefore` as fields of an incident or an item. */
export function beforeFields(before: ChangeFields | undefined): Pick<Incident, "before" | "changes_truncated"> {
  return before === undefined ? {} : { before: before.changes, changes_truncated: before.isTruncated };
}

/** The changes of keys in a range of indexes. Undefined: this server does not know them. */
export async function changesIn(
  context: ServerContext,
  caller: Caller,
  query: RecentChangesQuery & SuspectChangeFilter,
): Promise<ChangeFields | undefined> {
  const found = await cached(context, query, async () => Promise.resolve(query));
  return found && readableFields(context, caller, found, query);
}

function readableFields(
  context: ServerContext,
  caller: Caller,
  found: RecentChanges,
  { alike = [] }: SuspectChangeFilter,
): ChangeFields {
  const { fsm } = context.replica;
  const readable = found.changes.filter(({ key }) =>
    caller.may({ resource: "kv", capability: "read", scope: { exact: key } }),
  );
  const isLatest = ({ key, now, index }: Pick<Change, "key" | "now" | "index">): boolean =>
    (fsm.kv.get(keyBytes(key))?.modifyIndex ?? 0) === (now === null ? 0 : index);
  const suspects = suspectsIn(readable, alike);
  return {
    isTruncated: found.isTruncated && readable.length > 0,
    changes: readable.map(({ time, by, subject, isOfTeam: _isOfTeam, ...change }): KeyChange => ({
      ...change,
      key: caller.gate.key(change.key),
      is_latest: isLatest(change),
      ...readOnlyField(caller, change.key),
      is_suspect: suspects.has(change.key),
      ...authorOf(context, { time, by, subject, dating: "exact" }),
    })),
  };
}

/** With this field, a client that offers to revert a change needs no request for each key. */
export function readOnlyField(caller: Caller, key: string): Pick<KeyChange, "read_only"> {
  return caller.may({ resource: "kv", capability: "write", scope: { exact: key } }) ? {} : { read_only: true };
}

type Change = RecentChanges["changes"][number];

/** A token that many teams share would otherwise bring all of their changes. */
const OF_AUTHORS_MAX = 3;

/** The keys that name an affected service or are its team's, and a few others that the authors of the former have edited. */
function suspectsIn(changes: readonly Change[], alike: readonly string[]): ReadonlySet<string> {
  const isNamed = ({ service, isOfTeam }: Change): boolean => service !== "" && !isOfTeam && !alike.includes(service);
  const own = new Set(changes.filter((one) => isNamed(one) || one.isOfTeam).map(({ key }) => key));
  const edits = changes.filter((one) => one.was !== null && authorKey(one) !== undefined);
  const authors = new Set(changes.filter(isNamed).map(authorKey));
  const ofAuthors = new Set(edits.filter((one) => authors.has(authorKey(one))).map(({ key }) => key));
  return new Set([...own, ...ofAuthors.difference(own).values().take(OF_AUTHORS_MAX)]);
}

/** The UI polls every second, and the past changes only by a restore, an erasure or an exclusion. */
async function cached(
  context: ServerContext,
  key: object,
  queryOf: (history: History) => Promise<RecentChangesQuery | undefined>,
): Promise<RecentChanges | undefined> {
  const { history, insight, replica, retention, clock } = context;
  if (history === undefined) return undefined;
  const services = (): readonly string[] => replica.fsm.registry.serviceNames().filter((name) => name !== SERVERS);
  const search = async (): Promise<RecentChanges | undefined> => {
    const query = await queryOf(history);
    return query && recentChanges(history, query, services, async (change) => rowAfter(context, change));
  };
  const { recentChanges: cache } = insight;
  const hidden = [replica.fsm.erasures().at(-1)?.index, retention?.exclude];
  const id = JSON.stringify([key, replica.freshness().lineage, hidden, Math.floor(clock.now() / CACHED_MS)]);
  const found = cache.get(id) ?? search();
  cache.delete(id);
  cache.set(id, found);
  const [oldest] = cache.keys();
  if (cache.size > CACHED_MAX && oldest !== undefined) cache.delete(oldest);
  // Changes can expire during the search. The status must be served without them.
  return found.catch(() => void cache.delete(id));
}
