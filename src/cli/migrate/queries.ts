import { isObject } from "../../base/index.ts";
import { CommandFailed, failedResponseOf } from "../errors.ts";
import { rejectionOf, rowsOf } from "./acl-plan.ts";
import type { Identity } from "./copy-record.ts";
import { addDifference, orRejection, type Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

interface Query {
  readonly ID: string;
  readonly Name: string;
  readonly Session?: string;
  readonly Token?: string;
  readonly ModifyIndex: number;
}

const NOUN = "prepared quer{y|ies}";
const HIDDEN = "<hidden>";

/**
 * Copies the prepared queries with their IDs, and returns how many it wrote. One that cannot be copied is a difference,
 * and no failure: scripts rely on the exit code 0. @throws Unreachable
 */
export async function copyQueries(migration: Migration): Promise<number> {
  const { to, record } = migration;
  const theirs = await queriesOfSource(migration);
  const rows = await orRejection(rowsOf<Query>(to, "query"));
  if (rows instanceof CommandFailed) {
    leaveBehind(migration, theirs, rows.message);
    return 0;
  }
  const own = new Map(rows.map((query) => [query.ID, query]));
  const skipped = new Skipped(migration, NOUN);
  const wanted: Query[] = [];
  for (const query of theirs) {
    const [identity, copy] = [identityOf(query), own.get(query.ID)];
    const candidate = { identity, name: nameOf(query), own: copy, path: "query" };
    if (copy !== undefined && contentOf(copy) === contentOf(query)) record.noteSame(identity, copy.ModifyIndex);
    else if ((await skipped.reason(candidate)) === undefined) wanted.push(query);
  }
  skipped.report();
  await deleteOutdated(migration, [...own.values()], { theirs, wanted });
  const copied: Query[] = [];
  const rejected = new Map<string, Query[]>();
  for (const query of wanted) {
    const put = async (): Promise<unknown> =>
      to.done(`query/${query.ID}`, { query: { copy: "" }, body: JSON.stringify(query) });
    const rejection = await rejectionOf(put).catch((cause: unknown) => {
      record.noteUnknown(identityOf(query));
      throw cause;
    });
    if (rejection === undefined) {
      record.noteCopied(identityOf(query));
      copied.push(query);
    } else rejected.getOrInsert(rejection, []).push(query);
  }
  for (const [why, queries] of rejected) leaveBehind(migration, queries, why);
  await nameUnknownTokens(migration, copied);
  return copied.length;
}

function leaveBehind(migration: Migration, queries: readonly Query[], why: string): void {
  addDifference(migration, queries.map(nameOf), `${NOUN} {was|were} not copied (${why})`, Infinity);
}

/** Those that can be copied. The others are reported. */
async function queriesOfSource(migration: Migration): Promise<readonly Query[]> {
  const response = await orRejection(migration.from.request("query"));
  const isRejected = response instanceof CommandFailed;
  if (isRejected ? response.response?.status !== 404 : response.headers.has("x-consul-results-filtered-by-acls"))
    migration.differences.push(
      `Prepared queries could not be listed completely: ${isRejected ? response.message : "--from-token lacks a permission"}`,
    );
  const all: readonly Query[] = !isRejected && Array.isArray(response.value) ? response.value : [];
  const bound = all.filter(({ Session = "" }) => Session !== "");
  addDifference(
    migration,
    bound.map(nameOf),
    `${NOUN} {was|were} not copied, because {it ends|they end} with a session`,
  );
  const hidden = all.filter((query) => query.Token === HIDDEN && !bound.includes(query));
  leaveBehind(migration, hidden, "the source hides {its|their} Token: --from-token needs acl:write");
  return all.filter(({ Session = "", Token }) => Session === "" && Token !== HIDDEN);
}

/** Deletes the untouched copies that the source no longer has, or whose name another query has taken there. */
async function deleteOutdated(
  migration: Migration,
  own: readonly Query[],
  { theirs, wanted }: Readonly<Record<"theirs" | "wanted", readonly Query[]>>,
): Promise<void> {
  const { from, to, record, differences } = migration;
  const [ids, wantedIds] = [new Set(theirs.map(({ ID }) => ID)), new Set(wanted.map(({ ID }) => ID))];
  const takers = new Map(wanted.map(({ ID, Name }) => [Name.toLowerCase(), ID]));
  // A list silently lacks what its token may not read.
  const isGone = async ({ ID }: Query): Promise<boolean> => {
    const response = await orRejection(from.request(`query/${ID}`));
    // Consul's own words, which a proxy's 404 lacks.
    return failedResponseOf(response)?.body.includes("Query not found") === true;
  };
  const deleted: string[] = [];
  for (const copy of own) {
    const identity = identityOf(copy);
    if (!record.has(identity) || !record.mayReplace(identity, copy.ModifyIndex)) continue;
    const isInTheWay = wantedIds.has(copy.ID) && (takers.get(copy.Name.toLowerCase()) ?? copy.ID) !== copy.ID;
    if (!isInTheWay && (ids.has(copy.ID) || !(await isGone(copy)))) continue;
    const rejection = await rejectionOf(async () => to.done(`query/${copy.ID}`, { method: "DELETE" }));
    if (rejection === undefined) {
      record.forget(identity);
      if (!isInTheWay) deleted.push(nameOf(copy));
    } else
      differences.push(`The outdated prepared query ${JSON.stringify(nameOf(copy))} was not deleted: ${rejection}`);
  }
  addDifference(migration, deleted, `${NOUN} that Consul no longer has {was|were} deleted in Konsul`);
}

async function nameUnknownTokens(migration: Migration, copied: readonly Query[]): Promise<void> {
  const names: string[] = [];
  for (const query of copied.filter(({ Token = "" }) => Token !== "")) {
    // Only the template without a name matches a random one. A failover that fails is no matter here.
    const path = `query/${encodeURIComponent(query.Name || crypto.randomUUID())}/execute`;
    const response = await orRejection(migration.to.request(path, { query: { limit: "1" }, expected: [403, 500] }));
    if (!(response instanceof CommandFailed) && response.status === 403) names.push(nameOf(query));
  }
  addDifference(migration, names, `${NOUN} fail{s|}, because Konsul lacks {its|their} Token`, Infinity);
}

function identityOf({ ID }: Query): Identity {
  return ["query", ID];
}

/** A catch-all template has no name. */
function nameOf({ ID, Name }: Query): string {
  return Name || ID;
}

/** Equal for equal queries, whichever fields a version of Consul leaves out. */
function contentOf(query: Query): string {
  return JSON.stringify(withoutUnset({ ...query, CreateIndex: 0, ModifyIndex: 0 }));
}

function withoutUnset(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutUnset);
  if (!isObject(value)) return value === null || value === "" || value === 0 || value === false ? undefined : value;
  const fields = Object.keys(value)
    .toSorted()
    .filter((name) => !(["Namespace", "Partition"].includes(name) && value[name] === "default"))
    // In metadata, an empty value is a condition.
    .map((name) => [name, name.endsWith("Meta") ? pairsIn(value[name]) : withoutUnset(value[name])] as const);
  return withoutEmpty(fields.filter(([, field]) => field !== undefined));
}

function pairsIn(map: unknown): unknown {
  return withoutEmpty(Object.entries(isObject(map) ? map : {}).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function withoutEmpty(list: readonly unknown[]): unknown {
  return list.length === 0 ? undefined : list;
}
