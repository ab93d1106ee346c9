import { isObject, printable } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import { listIn, toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { printResult, table, text } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { commandText } from "./command-text.ts";
import { limitOf, pathOf, scopeOf } from "./keys.ts";
import { changeTime, timeFlag } from "./time-flag.ts";

type Fields = Readonly<Record<string, unknown>>;

const VALUE_MAX = 60;
const CHANGES = { default: 20, page: 1000 };

export async function history(args: ParsedArgs): Promise<number> {
  const scope = scopeOf(args);
  return "key" in scope ? versions(args, scope.key) : changes(args, scope.prefix);
}

async function versions(args: ParsedArgs, key: string): Promise<number> {
  const body = await new Client(args).json("GET", pathOf(key, { versions: "true", limit: args.one("limit") }));
  const rows = listIn(body, "versions").map((version) => [
    ...columnsOf(version),
    version["kind"] === "delete" ? "" : valueText(version),
  ]);
  if (rows.length === 0) {
    const hint = key.endsWith("/") ? `.${prefixHint(args, key)}` : "";
    return printResult(args, body, { note: `No changes of ${printable(key)} are known${lossOf(body)}${hint}` });
  }
  const unknown = body["complete"] === false ? [`Older versions are not known${lossOf(body)}`] : [];
  const excluded =
    body["excluded"] === true ? ["Past values of this key are not retained: history.exclude covers it"] : [];
  const note = [...excluded, ...(body["more"] === true ? ["--limit shows older versions"] : unknown)];
  return printResult(args, body, { text: table(["TIME", "INDEX", "KIND", "BY", "VALUE"], rows), note });
}

/** Ends a sentence about unknown versions with the cause, unless that is the retention. */
export function lossOf(body: Fields): string {
  return body["lost_to_full_disk"] === true ? ", because the server lost history when its disk was full" : "";
}

/** The newest changes under a prefix. */
async function changes(args: ParsedArgs, prefix: string): Promise<number> {
  const [client, limit] = [new Client(args), args.has("limit") ? limitOf(args) : CHANGES.default];
  const found: Fields[] = [];
  let until: unknown;
  do {
    const query = new URLSearchParams({ prefix, limit: String(Math.min(CHANGES.page, limit + 1 - found.length)) });
    if (typeof until === "number") query.set("until", String(until));
    const page = await client.json("GET", `/changes?kind=keys&${query.toString()}`);
    for (const change of listIn(page, "changes")) found.push(change);
    until = page["next"];
  } while (typeof until === "number" && found.length <= limit);
  const [shown, more] = [found.slice(0, limit), found.length > limit];
  const json = { prefix, changes: shown, more };
  if (found[0] === undefined)
    return printResult(args, json, { note: `No changes under "${printable(prefix)}" are known` });
  const rows = shown.map((change) => [...columnsOf(change), String(change["name"]), changeText(change)]);
  const flags = ["--to", String(Number(found[0]["modify_index"]) - 1), "--dry-run"];
  const note = [
    ...(more ? ["--limit shows older changes"] : []),
    printable(`To preview a revert to before the newest change: ${commandText(args, "revert", { prefix }, flags)}`),
  ];
  return printResult(args, json, { text: table(["TIME", "INDEX", "KIND", "BY", "KEY", "CHANGE"], rows), note });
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
  const found: Fields[] = [];
  const read = async (): Promise<void> => {
    for await (const page of differencePages(new Client(args), query)) found.push(...listIn(page, "differences"));
  };
  await withProgress(() => `Comparing: ${found.length} keys differ`, read);
  const lines = found.flatMap(differenceLines);
  return printResult(args, found, lines.length === 0 ? { note: "No differences" } : { text: lines.join("\n") });
}

export function differenceLines({ key, before, after }: Fields): readonly string[] {
  return [
    ...(before === null ? [] : [`- ${printable(String(key))} ${valueText(toFields(before))}`]),
    ...(after === null ? [] : [`+ ${printable(String(key))} ${valueText(toFields(after))}`]),
  ];
}

/** All pages compare the two indexes of the first. @throws CommandFailed */
export async function* differencePages(client: Client, parameters: Record<string, string>): AsyncGenerator<Fields> {
  const query = new URLSearchParams({ differences: "true", limit: "1000", ...parameters });
  for (;;) {
    const page = await client.json("GET", `/changes?${query.toString()}`);
    yield page;
    if (typeof page["next"] !== "string") return;
    query.set("from", page["next"]);
    for (const name of ["since", "until"]) query.set(name, String(page[name]));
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

/** One line of it. JSON shows the whole value. */
function valueText({ value, value_base64: base64, erased, ttl }: Fields): string {
  if (erased === true) return "(erased)";
  const shown = typeof value === "string" ? JSON.stringify(value) : `base64 ${String(base64)}`;
  const line = shown.length > VALUE_MAX ? `${shown.slice(0, VALUE_MAX)}…` : shown;
  return typeof ttl === "string" ? `${line} (TTL ${ttl})` : line;
}

/** The first line that differs. */
function changeText({ was, now, binary, lines, erased }: Fields): string {
  if (binary === true) return "(binary)";
  if (lines === 0 && erased !== true && was !== null && now !== null) return "(same value)";
  // An erased value comes as an empty one.
  const [old, current] = [was, now].map((value) =>
    typeof value === "string" ? valueText({ value, erased: erased === true && value === "" }) : "(none)",
  );
  return `${old} -> ${current}`;
}
