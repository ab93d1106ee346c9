import { printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { say } from "./messages.ts";
import { stdout, type OutputChannel } from "./standard-output.ts";
import { table } from "./table.ts";

export { table };

/** The human-readable form of a result. */
export interface TextOutput {
  /** The requested data, for standard output. It is printed unchanged, so sentences in it need `wrap`. */
  readonly text?: string;
  /** Messages about what was done, for standard error. */
  readonly note?: string | readonly string[];
}

/**
 * Prints a result as text, or with `--json` as JSON. Bytes are the agent's own JSON and are printed unchanged, so that
 * numbers keep all digits.
 */
export function printResult(args: ParsedArgs, json: unknown, { text: shown, note }: TextOutput): number {
  if (args.has("json")) {
    print(json instanceof Uint8Array ? new TextDecoder().decode(json) : JSON.stringify(json, undefined, 2));
    return 0;
  }
  if (shown !== undefined) print(shown);
  for (const line of typeof note === "string" ? [note] : (note ?? [])) say.info(line);
  return 0;
}

/** Prints the agent's message for a write, and the name of what it changed. */
export function printConfirmation(args: ParsedArgs, body: Readonly<Record<string, unknown>>): number {
  const name = body["name"] ?? body["accessor_id"] ?? body["node_id"];
  return printResult(args, body, { note: `${text(body["message"])}${name === undefined ? "" : ` ${text(name)}`}` });
}

/** Data goes to standard output, with one line end. */
export function print(line: string): void {
  stdout.write(`${line}\n`);
}

/** The fields of an object, one per row. */
export function fieldTable(
  fields: Readonly<Record<string, unknown>>,
  head = "FIELD",
  channel: OutputChannel = stdout,
): string {
  return table(
    [head, "VALUE"],
    Object.entries(fields).map(([name, value]) => [name, text(value)]),
    { channel },
  );
}

export function text(value: unknown): string {
  if (value === null || value === undefined) return "-";
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** A field of the rows of a list. Any name, if the list has no type. */
type ColumnOf<List> = List extends readonly (infer Row)[]
  ? unknown extends Row
    ? string
    : keyof Row & string
  : unknown extends List
    ? string
    : never;

/** The rows of a table: these fields of each object of a list. */
export function rowsOf<List>(value: List, columns: readonly ColumnOf<NoInfer<List>>[]): string[][] {
  if (!Array.isArray(value)) return [];
  return value.map((item: unknown) => {
    const fields = new Map<string, unknown>(typeof item === "object" && item !== null ? Object.entries(item) : []);
    return columns.map((column) => {
      const field = fields.get(column);
      return Array.isArray(field) ? field.map(String).join(",") : text(field);
    });
  });
}

/** Names shown per line. */
const NAMES_SHOWN = 10;

/** The first of `count` names, quoted. */
export function namesText(names: readonly unknown[], count = names.length): string {
  const shown = names.slice(0, NAMES_SHOWN).map((name) => JSON.stringify(name));
  return printable([...shown, ...(count > shown.length ? ["…"] : [])].join(", "));
}
