// What one pass of a mirror must write. It compares two states, and so depends on no event or history of the source.
import { LAST_RUN_FLAGS, plural, printable } from "../../base/index.ts";
import {
  bodyOf,
  compare,
  toFields,
  toStored,
  uncarried,
  type Comparison,
  type Skipped,
  type Stored,
} from "../../bulk/index.ts";
import { keyPages, withQuery } from "../../client/index.ts";
import { failure, withCommandErrors, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import type { PathTest } from "./file-keys.ts";
import { storedKeys } from "./key-pages.ts";

/** A copy's record has its prefix below this one. */
export const RECORDS = "konsul/mirror/";

export interface Side {
  readonly client: Client;
  readonly prefix: string;
}

export interface Mirror {
  /** The source's datacenter. */
  readonly name: string;
  readonly source: Side;
  readonly copy: Side;
  /** Those of `--exclude`, sorted. The keys that match are left alone on both sides. */
  readonly patterns: readonly string[];
  readonly isExcluded: PathTest;
}

/** The value of a record: the source, and its state that the copy was last given. */
interface Origin {
  readonly from: string;
  /** That of the source's cluster. Empty after a setback, so that no state continues this one. */
  readonly lineage: string;
  readonly index: number;
}

export interface Plan extends Comparison {
  readonly origin: Origin;
  /** The `modify_index` of the record; 0: there is none. */
  readonly recordIndex: number;
  /** The record must be written even if no key is. */
  readonly isRecordOutdated: boolean;
  /** The copy was read after this index of its own cluster. */
  readonly copyIndex: number;
  /** Why the plan needs a confirmation. */
  readonly doubt: string | undefined;
  /** The record to store in place of the plan, if the doubt would otherwise end without a confirmation. */
  readonly setback: Origin | undefined;
}

interface Records {
  /** Those of the copies that overlap the side's prefix. */
  readonly overlapping: readonly Stored[];
  readonly lineage: string;
  readonly index: number;
}

interface Source {
  /** Under their names in the copy. */
  readonly wanted: readonly Stored[];
  readonly leftOut: readonly Skipped[];
  /** The lowest `create_index` of its data, also if that is locked. A restore gives all keys a new one. */
  readonly oldestIndex: number;
  readonly index: number;
}

/** The record is read first. So while it is unchanged, no other process has written a later state. @throws CommandFailed */
export async function planPass(mirror: Mirror): Promise<Plan> {
  const { name, source, copy } = mirror;
  const ours = await readRecords(copy);
  const [theirs, found, all] = await Promise.all([
    atSource(name, readRecords(source)),
    atSource(name, readSource(mirror)),
    Array.fromAsync(storedKeys(copy.client, copy.prefix)),
  ]);
  refuseOverlaps(mirror, ours, theirs);
  const { oldestIndex, index } = found;
  const hasData = oldestIndex < Infinity;
  const [record] = ours.overlapping;
  const before = originOf(record);
  const origin = { from: sourceName(mirror), lineage: theirs.lineage, index };
  if (before?.from !== origin.from && !hasData)
    throw new CommandFailed(printable(`There is nothing to mirror at ${origin.from}. Check the prefix`));
  const own = all.filter(({ entry }) => !mirror.isExcluded(entry.key.slice(copy.prefix.length)));
  const plan = await compareUnlocked(own, found);
  // A source that was started from an old copy of its disk keeps its lineage and its keys' indexes.
  const isSameLineage = before?.lineage === origin.lineage;
  const isContinued = isSameLineage && oldestIndex <= before.index && before.index <= index;
  // A move leaves locked keys behind, such as that of an election. They do not hide that the source was emptied.
  const hasOnlyLocks = hasData && found.wanted.every(isLocked);
  const known = { prefix: copy.prefix, from: origin.from, before, isContinued: isContinued && !hasOnlyLocks };
  const doubt = doubtOf(plan, known);
  const isSetBack = isSameLineage && (before.index > index || (hasOnlyLocks && before.from === origin.from));
  return {
    ...plan,
    origin,
    recordIndex: record?.index ?? 0,
    isRecordOutdated: before?.from !== origin.from || (!isContinued && hasData),
    copyIndex: ours.index,
    doubt,
    setback: doubt !== undefined && isSetBack ? { ...before, lineage: "" } : undefined,
  };
}

/** The patterns are part of it, so that a mirror with others, or of a release without any, stops. */
function sourceName({ name, source, patterns }: Mirror): string {
  return `${source.prefix}@${name}${patterns.length === 0 ? "" : ` without ${JSON.stringify(patterns)}`}`;
}

/** While a session holds a key at either site, the copy's key stays as it is. So do the copy's own keys with a TTL. */
async function compareUnlocked(own: readonly Stored[], { wanted, leftOut }: Source): Promise<Comparison> {
  const locked = new Set([...own, ...wanted].filter(isLocked).map(keyOf));
  const held = locked.union(new Set(leftOut.filter(({ reason }) => reason === "locked").map(({ key }) => key)));
  const names = new Set(wanted.map(keyOf));
  const isFree = (one: Stored): boolean => !held.has(keyOf(one));
  const current = own.filter((one) => isFree(one) && (one.entry.ttl === undefined || names.has(keyOf(one))));
  const plan = await compare(current, wanted.filter(isFree));
  const skipped = [...plan.skipped, ...Array.from(locked, (key) => ({ key, reason: "locked" })), ...leftOut];
  return { ...plan, skipped: [...new Map(skipped.map((one) => [one.key, one])).values()] };
}

function isLocked({ state }: Stored): boolean {
  return state.session !== undefined;
}

function keyOf({ entry }: Stored): string {
  return entry.key;
}

/** Says where a request has failed, and which flag has the token for that side. */
export async function atSource<Result>(name: string, request: Promise<Result>): Promise<Result> {
  return request.catch((cause: unknown) => {
    if (!(cause instanceof CommandFailed)) throw cause;
    throw sourceFailure(name, cause);
  });
}

export function sourceFailure(name: string, { message }: CommandFailed): CommandFailed {
  return new CommandFailed(`Cannot read ${name}: ${message.replace(/--token or [^.]*/, "--from-token-file")}`);
}

function doubtOf(
  { steps, unchanged }: Comparison,
  known: {
    readonly prefix: string;
    readonly from: string;
    readonly before?: Origin | undefined;
    readonly isContinued: boolean;
  },
): string | undefined {
  const { prefix, from, before, isContinued } = known;
  const lostCount = steps.filter(({ effect }) => effect !== "created").length;
  if (before === undefined) return lostCount + unchanged > 0 ? `${prefix} has keys, and is no mirror` : undefined;
  if (before.from !== from) return `${prefix} is a mirror of ${before.from}`;
  if (isContinued || lostCount === 0) return undefined;
  return `${from} was emptied, restored or replaced, and ${plural(lostCount, "key")} would be changed or deleted here`;
}

/** Mirrors in a loop would pass old states on, and those of nested prefixes would undo each other's writes. */
function refuseOverlaps({ name, copy }: Mirror, ours: Records, theirs: Records): void {
  if (ours.lineage === theirs.lineage) throw new CommandFailed(`${name} is this datacenter. Use konsul kv copy`);
  const chained = theirs.overlapping[0]?.entry.key;
  if (chained !== undefined)
    throw new CommandFailed(
      printable(`${name} has a copy there itself. Mirror its source, or delete ${chained} in ${name}`),
    );
  const nested = ours.overlapping.find(({ entry }) => entry.key !== RECORDS + copy.prefix)?.entry.key;
  if (nested !== undefined)
    throw new CommandFailed(printable(`${copy.prefix} overlaps another copy. Stop its mirror, and delete ${nested}`));
}

async function readRecords({ client, prefix }: Side): Promise<Records> {
  const reply = await client.request("GET", withQuery("/kv/", { prefix: RECORDS, limit: 10_000, consistent: true }));
  if (reply.status >= 300) throw failure(reply);
  const own = RECORDS + prefix;
  const all = [toRecord(reply.bytes)["entries"]].flat().map((fields) => toStored(toFields(fields)));
  return {
    overlapping: all.filter(({ entry }) => entry.key.startsWith(own) || own.startsWith(entry.key)),
    lineage: reply.headers.get("x-konsul-cluster") ?? "",
    index: Number(reply.headers.get("x-konsul-index")),
  };
}

async function readSource({ source, copy, isExcluded }: Mirror): Promise<Source> {
  const found = { wanted: new Array<Stored>(), leftOut: new Array<Skipped>(), oldestIndex: Infinity, index: 0 };
  const parameters = { prefix: source.prefix, consistent: true };
  const pages = keyPages(source.client.transport, {
    parameters,
    isStrict: true,
    shouldRetry: source.client.retryPolicy(),
  });
  for await (const { at = 0, entries = [] } of withCommandErrors(pages)) {
    found.index = at;
    for (const fields of entries) {
      const path = fields.key.slice(source.prefix.length);
      if (isExcluded(path)) continue;
      if ("erased" in fields) throw new CommandFailed("A value was erased while it was read. Try again");
      const one = toStored({ ...fields, key: copy.prefix + path });
      const skipped = whyLeftOut(one);
      if (skipped !== undefined) found.leftOut.push(skipped);
      else {
        found.wanted.push(one);
        found.oldestIndex = Math.min(found.oldestIndex, fields.create_index);
      }
    }
  }
  return found;
}

/** Why a key of the source belongs to that site, and is never copied. Undefined: it is data. */
function whyLeftOut(one: Stored): Skipped | undefined {
  const { key, flags, ttl } = one.entry;
  if (isLocked(one) && one.state.ephemeral !== false) return { key, reason: "locked" };
  if (ttl !== undefined) return { key, reason: "ttl" };
  return flags === LAST_RUN_FLAGS ? { key, reason: "lock_record" } : uncarried(one);
}

/** A value that no mirror has written counts as missing. */
function originOf(record: Stored | undefined): Origin | undefined {
  const { from, lineage, index } = bodyOf<Origin>({ status: 200, bytes: Buffer.from(record?.entry.value ?? "") });
  const isWhole = typeof from === "string" && typeof lineage === "string" && typeof index === "number";
  return isWhole ? { from, lineage, index } : undefined;
}
