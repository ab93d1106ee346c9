import { batches } from "../../base/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { hasNoDotSegments, keyPath, type ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { OwnRow } from "./copy-record.ts";
import { deleteOutdated, nameOfConsul } from "./deleted-keys.ts";
import { sourceAt, type Source } from "./outdated-copies.ts";
import { attempt, addDifference, counted, type Migration, type Run } from "./run.ts";
import { KeyReader, listingOf, namesAt, type Pair } from "./read-keys.ts";
import { isRecordKey } from "./record-keys.ts";
import { Skipped } from "./skipped.ts";

/** Keys that are read at a time, and written in one transaction. */
const BATCH = 32;
const TOGETHER = { countMax: BATCH, sizeMax: 384 * 1024, sizeOf: ({ Value }: Pair): number => Value?.length ?? 0 };

/** A session that the token cannot read counts as one that releases its keys. */
async function isDeletedWithSession(client: ConsulClient, { Session = "" }: Pair): Promise<boolean> {
  if (Session === "") return false;
  const { value } = await client.request(`session/info/${encodeURIComponent(Session)}`, { expected: [403] });
  return Array.isArray(value) && toFields(value[0])["Behavior"] === "delete";
}

export interface CopiedKeys {
  readonly written: number;
  readonly same: number;
  readonly deleted: number;
}

/**
 * Copies the keys whose value or flags differ, and deletes the copies of deleted keys. Locks, sessions and keys that
 * would expire are not copied.
 */
export async function copyKeys(migration: Migration): Promise<CopiedKeys> {
  const listing = await listingOf(migration.from);
  const source = sourceAt(migration, await nameOfConsul(migration), listing.index);
  // The source may be a Konsul with a record of its own.
  const all = listing.names.filter((name) => !isRecordKey(name));
  const names = all.filter(hasNoDotSegments);
  if (names.length < all.length)
    migration.differences.push(
      counted(
        all.length - names.length,
        '{key was|keys were} not copied: {it has|they have} a "." or ".." segment, which a URL path cannot express',
      ),
    );
  const [from, to] = [new KeyReader(migration.from), new KeyReader(migration.to)];
  const skipped = new Skipped(migration, "key{|s}");
  const expiring: string[] = [];
  let [written, same] = [0, 0];
  for (let at = 0; at < names.length; at += BATCH) {
    migration.progress = `Keys: ${at} of ${names.length}`;
    const some = names.slice(at, at + BATCH);
    const [theirs, ours] = await Promise.all([readAll(migration, from, some), to.pairs(some)]);
    const owns = new Map(ours.map((pair) => [pair.Key, pair]));
    const differing: Pair[] = [];
    for (const pair of theirs) {
      const own = owns.get(pair.Key);
      if (pair.expires === true) expiring.push(pair.Key);
      else if (isSame(own, pair)) {
        noteSame(migration, source, pair.Key, own?.ModifyIndex ?? 0);
        same += 1;
      } else differing.push(pair);
    }
    const reasons = await Promise.all(
      differing.map(async ({ Key: name }) =>
        skipped.reason({ identity: ["key", name], name, own: owns.get(name), path: keyPath(name) }),
      ),
    );
    const wanted = differing.filter((_, place) => reasons[place] === undefined);
    for await (const pairs of batches(wanted, TOGETHER)) written += await write(migration, source, pairs);
  }
  const known = new Set(all);
  const owned = (await namesAt(migration.to)).filter((name) => !isRecordKey(name));
  const others = owned.filter((name) => !known.has(name));
  const deleted = await deleteOutdated(migration, source, others);
  const staying = others.filter((name) => !deleted.has(name));
  addDifference(migration, staying, "{key is|keys are} only in Konsul");
  addDifference(
    migration,
    expiring,
    "{key ends|keys end} with a TTL, lease or session and {was|were} not copied, as the {copy|copies} would never expire",
  );
  skipped.report();
  return { written, same, deleted: deleted.size };
}

/** A key that a client wrote in Konsul outlives its original, even if both are equal. */
function noteSame({ record }: Run, source: Source, name: string, index: number): void {
  const isCopy = record.mayBeCopy(["key", name], index) || record.mayBeUnrecorded(index);
  if (!record.has([source.name, name])) record.noteSame([source.name, name], isCopy ? index : 0);
  record.noteSame(["key", name], index);
}

function noteCopied({ record }: Run, source: Source, name: string, written?: OwnRow): void {
  for (const kind of ["key", source.name]) record.noteCopied([kind, name], written);
}

/** Without those that cannot be read. */
async function readAll(migration: Migration, from: KeyReader, names: readonly string[]): Promise<readonly Pair[]> {
  const found: Pair[] = [];
  const read = async (name: string): Promise<void> => {
    for (const pair of await from.pairs([name]))
      found.push((await isDeletedWithSession(migration.from, pair)) ? { ...pair, expires: true } : pair);
  };
  await Promise.all(names.map(async (name) => attempt(migration, `The key ${JSON.stringify(name)}`, () => read(name))));
  return found;
}

function isSame(a: Pair | undefined, b: Pair): boolean {
  return a !== undefined && (a.Value ?? "") === (b.Value ?? "") && String(a.Flags) === String(b.Flags);
}

/** Returns the number of written keys. If a batch is rejected, its keys are written one by one. */
async function write(migration: Run, source: Source, pairs: readonly Pair[]): Promise<number> {
  const [only] = pairs;
  if (pairs.length > 1) {
    try {
      const results = await writeTogether(migration.to, pairs);
      for (const [at, { Key }] of pairs.entries()) noteCopied(migration, source, Key, results[at]?.KV);
      return pairs.length;
    } catch (cause) {
      if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    }
    let written = 0;
    for (const pair of pairs) written += await write(migration, source, [pair]);
    return written;
  }
  if (only === undefined) return 0;
  // A single value may be larger than a transaction can be.
  const body = new Uint8Array(Buffer.from(only.Value ?? "", "base64"));
  const query = { flags: String(only.Flags) };
  const put = async (): Promise<unknown> => migration.to.request(keyPath(only.Key), { method: "PUT", body, query });
  if (!(await attempt(migration, `The key ${JSON.stringify(only.Key)}`, put))) return 0;
  noteCopied(migration, source, only.Key);
  return 1;
}

async function writeTogether(to: ConsulClient, pairs: readonly Pair[]): Promise<readonly { readonly KV: OwnRow }[]> {
  // Flags are written as raw digits, because they may exceed JavaScript's safe integers.
  const operations = pairs.map(
    ({ Key, Value, Flags }) =>
      `{"KV":{"Verb":"set","Key":${JSON.stringify(Key)},"Value":${JSON.stringify(Value ?? "")},"Flags":${Flags}}}`,
  );
  const request = { method: "PUT", body: `[${operations.join(",")}]` } as const;
  return (await to.json<{ readonly Results?: readonly { readonly KV: OwnRow }[] }>("txn", request)).Results ?? [];
}
