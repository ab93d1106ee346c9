import { printable, urlKey } from "../../base/index.ts";
import { Client, failure, type ApiResponse } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { readBytes } from "../input.ts";
import { print, printResult } from "../terminal/output.ts";
import { onTerminal, stdout, write } from "../terminal/standard-output.ts";
import type { Scope } from "./command-text.ts";
import { KeyPages } from "./key-pages.ts";
import { timeFlag } from "./time-flag.ts";

/** The path of a key; without one, of the routes for many keys. */
export function pathOf(key: string | undefined, parameters: Readonly<Record<string, string | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ key, ...parameters })) if (value !== undefined) query.set(name, value);
  return `/kv${key === undefined ? "/" : ""}?${query.toString()}`;
}

/** The parameter `consistent` of a read. It is always sent, as a server of 1.1.0 has another default. @throws UsageError */
export function consistencyOf(args: ParsedArgs): "true" | "false" {
  if (args.has("stale") && args.has("consistent")) throw new UsageError("Use either --stale or --consistent");
  return args.has("stale") ? "false" : "true";
}

/** The parameters of a read with `--at`. For an index the server decides: it needs no quorum if it has applied it. */
function stateOf(args: ParsedArgs): { readonly at: string | undefined; readonly consistent: string | undefined } {
  const consistent = consistencyOf(args);
  const at = timeFlag(args, "at")?.parameter();
  const isIndex = /^[1-9]\d*$/.test(at ?? "");
  return { at, consistent: isIndex && consistent === "true" && !args.has("consistent") ? undefined : consistent };
}

/** KEY or --prefix. @throws UsageError */
export function scopeOf(args: ParsedArgs): Scope {
  const [[key], prefix] = [args.positionals, args.one("prefix")];
  if (key !== undefined && prefix === undefined) return { key };
  if (key === undefined && prefix !== undefined) return { prefix };
  throw new UsageError("Use either KEY or --prefix");
}

/** The agent's message for a missing key does not name it. */
export function keyFailure(response: ApiResponse, key: string): CommandFailed {
  const { error, key: missing } = toRecord(response.bytes);
  const isMissing = error === "not_found" && missing !== undefined;
  return isMissing ? new CommandFailed(`There is no such key: ${printable(key)} (not_found)`) : failure(response);
}

export async function get(args: ParsedArgs): Promise<number> {
  const [key = ""] = args.positionals;
  const raw = args.has("json") ? undefined : "true";
  const found = await new Client(args).request("GET", pathOf(key, { raw, ...stateOf(args) }));
  if (found.status >= 300) throw keyFailure(found, key);
  if (raw === undefined) return printResult(args, found.bytes, {});
  await write(found.bytes);
  // On a terminal, a value without a newline would run into the prompt.
  if (stdout.isTerminal) print("");
  return 0;
}

export async function put(args: ParsedArgs): Promise<number> {
  const [key = "", given = ""] = args.positionals;
  const parameters = ["flags", "cas", "ttl", "acquire", "release"].map((name) => [name, args.one(name)] as const);
  const path = pathOf(urlKey(key), Object.fromEntries(parameters));
  const stored = await new Client(args).write("PUT", path, valueOf(given));
  if (stored.status >= 300) throw failure(stored);
  const verb = args.has("acquire") ? "Acquired" : args.has("release") ? "Released" : "Stored";
  return printResult(args, stored.bytes, { note: `${verb} ${printable(key)}` });
}

/** @throws UsageError */
export function limitOf(args: ParsedArgs): number {
  const limit = Number(args.one("limit") ?? Infinity);
  if (limit >= 1 && (limit === Infinity || Number.isSafeInteger(limit))) return limit;
  throw new UsageError(`--limit must be a whole number from 1: it is "${args.one("limit") ?? ""}"`);
}

/** Keys are printed as they come, so that memory does not grow with them. JSON is one list. */
export async function list(args: ParsedArgs): Promise<number> {
  const limit = limitOf(args);
  const found: unknown[] = [];
  for await (const items of pages(args, limit)) {
    if (args.has("json")) for (const item of items) found.push(item);
    else if (items.length > 0) await write(`${items.map((key) => onTerminal(String(key))).join("\n")}\n`);
  }
  return args.has("json") ? printResult(args, found, {}) : 0;
}

function pages(args: ParsedArgs, limit: number): AsyncGenerator<readonly unknown[]> {
  const [prefix = ""] = args.positionals;
  const withValues = args.has("json") && !args.has("keys");
  const { at, consistent } = stateOf(args);
  const query = { prefix, ...(!withValues && { keys: "true" }), ...(consistent !== undefined && { consistent }) };
  return new KeyPages(new Client(args), { at }).all(query, limit);
}

function valueOf(given: string): Uint8Array {
  if (given === "-" || given.startsWith("@")) return readBytes(given);
  // The runtime replaces invalid UTF-8 in arguments with this character.
  if (!given.includes("\uFFFD")) return new TextEncoder().encode(given);
  throw new UsageError("VALUE is not UTF-8: pass it in a file (@FILE) or on standard input (-)");
}
