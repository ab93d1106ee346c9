import { attributesText, isObject, plural, printable } from "../../base/index.ts";
import { asDeclared, type ChangePage, type KeyDifferences } from "../../client/index.ts";
import { Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { printResult, table, text } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { commandText } from "./command-text.ts";
import { changeCell, printKeyDiff, valueCell, versionCell, type Side } from "./key-diff.ts";
import { consistencyOf, limitOf, pathOf, scopeOf } from "./keys.ts";
import { readChanges } from "./read-changes.ts";
import { changeTime, timeFlag } from "./time-flag.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Requests for the values of rows that are sent at once. */
const PARALLEL_MAX = 8;
/** A longer summary of the API may be cut. */
const SUMMARY_MAX = 60;
const CHANGES = { default: 20, page: 1000 };

export async function history(args: ParsedArgs): Promise<number> {
  const scope = scopeOf(args);
  return "key" in scope ? versions(args, scope.key) : changes(args, scope.prefix);
}

async function versions(args: ParsedArgs, key: string): Promise<number> {
  const client = new Client(args);
  const consistent = consistencyOf(args);
  const body = await client.json("GET", pathOf(key, { versions: "true", limit: args.one("limit"), consistent }));
  if (args.has("json")) return printResult(args, body, {});
  const listed = listIn(body, "versions");
  const beforeLast = body["more"] === true ? await versionBefore(client, key, listed.at(-1), consistent) : undefined;
  const values = [...listed.map((version) => (version["kind"] === "delete" ? null : version)), beforeLast];
  const rows = listed.map((version, at) => [
    ...columnsOf(version),
    // A first version shows the part that the next one changes.
    version["kind"] === "delete" ? "" : versionCell(version, values[at + 1] ?? values[at - 1] ?? null),
  ]);
  if (rows.length === 0) {
    const hint = key.endsWith("/") ? `.${prefixHint(args, key)}` : "";
    return printResult(args, body, { note: `No changes of ${printable(key)} are known${lossOf(body)}${hint}` });
  }
  const unknown = body["complete"] === false ? [`Older versions are not known${lossOf(body)}`] : [];
  const excluded =
    body["excluded"] === true ? ["Past values of this key are not retained: history.exclude covers it"] : [];
  const note = [...excluded, ...(body["more"] === true ? ["--limit shows older versions"] : unknown)];
  return printResult(args, body, {
    text: table(["TIME", "INDEX", "KIND", "BY", "VALUE"], rows, { optional: ["KIND", "BY", "TIME"] }),
    note,
  });
}

/** Undefined: the key did not exist, or the history does not have it. */
async function versionBefore(
  client: Client,
  key: string,
  version: Fields | undefined,
  consistent: string,
): Promise<Fields | undefined> {
  const at = String(Number(version?.["modify_index"]) - 1);
  const { status, bytes } = await client.request("GET", pathOf(key, { at, consistent }));
  return status === 200 ? toRecord(bytes) : undefined;
}

/** Ends a sentence about unknown versions with the cause, unless that is the retention. */
export function lossOf(body: Fields): string {
  if (body["older_dropped"] === true) return ", because the history dropped the value for lack of room";
  return body["lost_to_full_disk"] === true ? ", because the server lost history when its disk was full" : "";
}

/** The newest changes under a prefix. */
async function changes(args: ParsedArgs, prefix: string): Promise<number> {
  const [client, limit] = [new Client(args), args.has("limit") ? limitOf(args) : CHANGES.default];
  const found: Fields[] = [];
  let until: unknown;
  do {
    const query = new URLSearchParams({
      kind: "keys",
      prefix,
      limit: String(Math.min(CHANGES.page, limit + 1 - found.length)),
    });
    if (typeof until === "number") query.set("until", String(until));
    const page = asDeclared<ChangePage>(await readChanges(client, query, consistencyOf(args) === "false"));
    for (const change of page.changes) found.push(change);
    until = page.next;
  } while (typeof until === "number" && found.length <= limit);
  const [shown, more] = [found.slice(0, limit), found.length > limit];
  const json = { prefix, changes: shown, more };
  if (found[0] === undefined)
    return printResult(args, json, { note: `No changes under "${printable(prefix)}" are known` });
  const rows: (readonly string[])[] = [];
  const rowOf = async (change: Fields): Promise<readonly string[]> => [
    ...columnsOf(change),
    String(change["name"]),
    await changeText(client, change),
  ];
  while (rows.length < shown.length && !args.has("json"))
    rows.push(...(await Promise.all(shown.slice(rows.length, rows.length + PARALLEL_MAX).map(rowOf))));
  const flags = ["--to", String(Number(found[0]["modify_index"]) - 1), "--dry-run"];
  const note = [
    ...(more ? ["--limit shows older changes"] : []),
    printable(`To preview a revert to before the newest change: ${commandText(args, "revert", { prefix }, flags)}`),
  ];
  return printResult(args, json, {
    text: table(["TIME", "INDEX", "KIND", "BY", "KEY", "CHANGE"], rows, { optional: ["KIND", "BY", "TIME"] }),
    note,
  });
}

/** A hint for a user who meant a prefix. The suggested command only reads. */
export function prefixHint(args: ParsedArgs, prefix: string): string {
  return printable(` To list the changes under the prefix: ${commandText(args, "history", { prefix })}`);
}

export async function diff(args: ParsedArgs): Promise<number> {
  const [prefix = ""] = args.positionals;
  const [since, until] = [timeFlag(args, "from"), timeFlag(args, "to")];
  if (since === undefined) throw new UsageError("--from is missing: set it to the point in time to compare with");
  const query = { prefix, since: since.parameter(), ...(until && { until: until.parameter() }) };
  const isStale = consistencyOf(args) === "false";
  const found: Fields[] = [];
  const read = async (): Promise<void> => {
    for await (const page of differencePages(new Client(args), query, { isStale }))
      found.push(...listIn(page, "differences"));
  };
  await withProgress(() => `Comparing: ${found.length} keys differ`, read);
  if (!args.has("json"))
    for (const one of found) printKeyDiff(String(one["key"]), sideOf(one["before"]), sideOf(one["after"]));
  return printResult(args, found, found.length === 0 ? { note: "No differences" } : {});
}

export function sideOf(listed: unknown): Side {
  return isObject(listed) ? listed : null;
}

/** All pages compare the two indexes of the first. @throws CommandFailed */
export async function* differencePages(
  client: Client,
  parameters: Record<string, string>,
  { isStale = false } = {},
): AsyncGenerator<Readonly<KeyDifferences>> {
  const query = new URLSearchParams({ differences: "true", limit: "1000", ...parameters });
  for (;;) {
    const page = asDeclared<Readonly<KeyDifferences>>(await readChanges(client, query, isStale));
    yield page;
    if (page.next === undefined) return;
    query.set("from", page.next);
    query.set("since", String(page.since));
    query.set("until", String(page.until));
  }
}

/** Time, index, kind and author. */
export function columnsOf({
  time,
  before,
  modify_index: index,
  kind,
  by,
  by_name: name,
  by_subject: subject,
}: Fields): readonly string[] {
  const author = isObject(subject) ? `${text(subject["name"])} (${text(subject["method"])})` : text(name ?? by);
  const bound = typeof before === "string" ? `before ${changeTime(before)}` : "unknown";
  return [typeof time === "string" ? changeTime(time) : bound, String(index), String(kind), author];
}

/** The API's summary has only the beginning of one line, so the values are read unless it is all that there is. */
async function changeText(client: Client, change: Fields): Promise<string> {
  const { name, was, now, binary, lines, erased } = change;
  if (change["whole"] === true) return changeCell({ value: was }, { value: now });
  const isWhole = (was === null || now === null) && Number(lines) <= 1 && text(was ?? now).length <= SUMMARY_MAX;
  const sides =
    (isWhole && binary !== true) || erased === true ? undefined : await sidesOf(client, String(name), change);
  if (sides !== undefined) return changeCell(sides.before, sides.after);
  const { attributes } = change;
  return summaryText(change) + attributesText(Array.isArray(attributes) ? attributes.map(text) : []);
}

function summaryText({ was, now, binary, lines, erased, dropped }: Fields): string {
  if (binary === true) return "(binary)";
  if (lines === 0 && erased !== true && was !== null && now !== null) return "(same value)";
  // An erased or dropped value comes as an empty one.
  const [old, current] = [was, now].map((value) =>
    valueCell(typeof value === "string" ? { value, erased: erased === true && value === "", dropped } : null),
  );
  return `${old} -> ${current}${Number(lines) > 1 ? ` (${plural(Number(lines) - 1, "more changed line")})` : ""}`;
}

/** A key before and after one change. Undefined: they are equal, or the history or the token does not give them. */
async function sidesOf(
  client: Client,
  key: string,
  change: Fields,
): Promise<Record<"before" | "after", Side> | undefined> {
  const index = Number(change["modify_index"]);
  const range = { since: String(index - 1), until: String(index) };
  const query = new URLSearchParams({ differences: "true", prefix: key, limit: "1", ...range });
  const { bytes } = await client.request("GET", `/changes?${query.toString()}`);
  const found = listIn(toRecord(bytes), "differences").find((one) => one["key"] === key);
  return found && { before: sideOf(found["before"]), after: sideOf(found["after"]) };
}
