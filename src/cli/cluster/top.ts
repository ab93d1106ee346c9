import { printable } from "../../base/index.ts";
import { Client, failure, isUnknownParameter } from "../agent-api/client.ts";
import { listIn, toFields, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { plural, printResult, table, text } from "../terminal/output.ts";
import { sizeText } from "../terminal/progress.ts";
import { stdout } from "../terminal/standard-output.ts";
import { watchScreen } from "../terminal/watch-screen.ts";
import { wrap } from "../terminal/wrap.ts";

type Fields = Readonly<Record<string, unknown>>;

const REFRESH_MS = 2000;
/** The rows of a screen that refreshes, which cannot scroll. */
const SCREEN_ROWS = 18;
const ROWS = { printed: 100, sorted: 1000 };
const SORT_FIELDS: ReadonlyMap<string, string> = new Map([
  ["requests", "requests_per_second"],
  ["sent", "sent_bytes_per_second"],
  ["written", "written_bytes_per_second"],
  ["added", "added_bytes"],
  ["watches", "watches"],
  ["rejected", "rejected"],
]);
const REASONS: Readonly<Record<string, string>> = {
  unreachable: "does not respond",
  earlier_release: "runs a release before 0.8.0",
};
const COLUMNS: Readonly<Record<string, (row: Fields) => string>> = {
  APPLICATION: (row) => text(row["name"]),
  "REQUESTS/S": ({ requests_per_second: rate }) => Number(rate).toFixed(Number(rate) < 10 ? 1 : 0),
  "SENT/S": (row) => size(row["sent_bytes_per_second"]),
  "WRITTEN/S": (row) => size(row["written_bytes_per_second"]),
  ADDED: (row) => size(row["added_bytes"]),
  WATCHES: (row) => text(row["watches"]),
  REJECTED: (row) => text(row["rejected"]),
  MOSTLY: (row) => text(row["route"]),
  FROM: (row) => text(row["host"]),
  TOKEN: (row) => text(row["accessor_id"]),
};
/** TOKEN is not among them: it is what an operator needs to limit or delete a token. */
const OPTIONAL_COLUMNS = ["MOSTLY", "FROM", "WRITTEN/S", "SENT/S", "ADDED", "WATCHES", "REJECTED"];

export async function top(args: ParsedArgs): Promise<number> {
  if (args.has("keys")) return topKeys(args);
  if (args.positionals.length > 0) throw new UsageError("A prefix needs --keys");
  const sort = args.one("sort");
  const field = sort === undefined ? undefined : SORT_FIELDS.get(sort);
  if (sort !== undefined && field === undefined)
    throw new UsageError(`--sort must be one of ${[...SORT_FIELDS.keys()].join(", ")}`);
  const client = new Client(args);
  if (stdout.isTerminal && !args.has("json") && !args.has("once"))
    return watchScreen(REFRESH_MS, async () => {
      const usage = await readUsage(client, field, SCREEN_ROWS);
      return [wrap([stateLine(usage), ...missingLines(usage)].join("\n")), "", usageTable(usage, sort)].join("\n");
    });
  const usage = await readUsage(client, field, ROWS.printed);
  for (const line of missingLines(usage)) say.warn(line);
  return printResult(args, usage, { text: `${wrap(stateLine(usage))}\n\n${usageTable(usage, sort)}` });
}

async function readUsage(client: Client, sortField: string | undefined, count: number): Promise<Fields> {
  const usage = await read(client, `/cluster/usage?limit=${sortField === undefined ? count : ROWS.sorted}`);
  if (sortField === undefined) return usage;
  const sorted = listIn(usage, "applications").toSorted((a, b) => Number(b[sortField]) - Number(a[sortField]));
  return { ...usage, applications: sorted.slice(0, count) };
}

async function read(client: Client, path: string): Promise<Fields> {
  const response = await client.request("GET", path);
  if (response.status === 404 || isUnknownParameter(response))
    throw new CommandFailed("konsul top needs a server of release 0.8.0 or later");
  if (response.status !== 200) throw failure(response);
  return toRecord(response.bytes);
}

function stateLine(usage: Fields): string {
  const state = toFields(usage["state"]);
  const parts = listIn(state, "parts")
    .filter(({ bytes }) => Number(bytes) >= Number(state["bytes"]) / 100)
    .map(({ kind, bytes }) => `${text(kind).replaceAll("_", " ")} ${percent(bytes, state["bytes"])}`);
  const used = `State: ${percent(state["bytes"], state["bytes_max"])} of ${size(state["bytes_max"])}`;
  return printable(parts.length === 0 ? used : `${used}, of which ${parts.join(", ")}`);
}

function missingLines(usage: Fields): readonly string[] {
  return listIn(usage, "missing").map(({ server, reason }) =>
    printable(`Missing: the requests and watches of ${text(server)}, which ${REASONS[text(reason)] ?? "sent none"}`),
  );
}

function usageTable(usage: Fields, sort: string | undefined): string {
  const rows = listIn(usage, "applications").map((row) => Object.values(COLUMNS).map((cellOf) => cellOf(row)));
  const optional = OPTIONAL_COLUMNS.filter((name) => name.replace("/S", "").toLowerCase() !== sort);
  return table(Object.keys(COLUMNS), rows, { optional });
}

/** It reads every key, so it does not refresh. */
async function topKeys(args: ParsedArgs): Promise<number> {
  if (args.has("sort")) throw new UsageError("--sort does not go with --keys");
  const [prefix = ""] = args.positionals;
  const sizes = await read(new Client(args), `/kv/?sizes&readable&prefix=${encodeURIComponent(prefix)}`);
  const rows = listIn(sizes, "prefixes").map(({ prefix: name, keys, bytes }) => [
    text(name),
    size(bytes),
    percent(bytes, sizes["bytes"]),
    text(keys),
  ]);
  return printResult(args, sizes, {
    text: table(["PREFIX", "SIZE", "SHARE", "KEYS"], rows),
    note: `${size(sizes["bytes"])} in ${plural(sizes["keys"], "readable key")}`,
  });
}

function size(bytes: unknown): string {
  const count = Number(bytes);
  return count === 0 ? "0" : `${count < 0 ? "-" : ""}${sizeText(Math.abs(count))}`;
}

function percent(part: unknown, whole: unknown): string {
  return `${Math.floor((100 * Number(part)) / Math.max(1, Number(whole)))} %`;
}
