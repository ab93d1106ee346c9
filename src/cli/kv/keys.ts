import { printable } from "../../base/index.ts";
import { Client, failure, type Answer } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { Call } from "../command.ts";
import { CommandFailed, UsageError } from "../failures.ts";
import { readBytes } from "../given.ts";
import { answer, print } from "../terminal/output.ts";
import { write } from "../terminal/standard-output.ts";
import type { Scope } from "./command-text.ts";
import { KeyPages } from "./key-pages.ts";
import { timeFlag } from "./time-flag.ts";

/** The path of a key; without one, of the routes for many keys. */
export function pathOf(key: string | undefined, parameters: Readonly<Record<string, string | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ key, ...parameters })) if (value !== undefined) query.set(name, value);
  return `/kv${key === undefined ? "/" : ""}?${query.toString()}`;
}

/** KEY or --prefix. @throws UsageError */
export function scopeOf(call: Call): Scope {
  const [[key], prefix] = [call.positions, call.one("prefix")];
  if (key !== undefined && prefix === undefined) return { key };
  if (key === undefined && prefix !== undefined) return { prefix };
  throw new UsageError("Name a KEY or a --prefix, and not both");
}

/** The agent's message for a missing key does not name it. */
export function keyFailure(response: Answer, key: string): CommandFailed {
  const { error, message } = toRecord(response.bytes);
  const isMissing = error === "not_found" && message === "There is no such key";
  return isMissing ? new CommandFailed(`There is no such key: ${printable(key)} (not_found)`) : failure(response);
}

export async function get(call: Call): Promise<number> {
  const [key = ""] = call.positions;
  const raw = call.has("json") ? undefined : "true";
  const found = await new Client(call).request(
    "GET",
    pathOf(key, { raw, consistent: call.one("consistent"), at: timeFlag(call, "at")?.parameter() }),
  );
  if (found.status >= 300) throw keyFailure(found, key);
  if (raw === undefined) return answer(call, found.bytes, {});
  await write(found.bytes);
  // On a terminal a value without line end would glue itself to the prompt.
  if (process.stdout.isTTY) print("");
  return 0;
}

export async function put(call: Call): Promise<number> {
  const [key = "", given = ""] = call.positions;
  const parameters = ["flags", "cas", "ttl", "acquire", "release"].map((name) => [name, call.one(name)] as const);
  const path = pathOf(key, Object.fromEntries(parameters));
  const stored = await new Client(call).write("PUT", path, valueOf(given));
  if (stored.status >= 300) throw failure(stored);
  const verb = call.has("acquire") ? "Acquired" : call.has("release") ? "Released" : "Stored";
  return answer(call, stored.bytes, { note: `${verb} ${key}` });
}

/** @throws UsageError */
export function limitOf(call: Call): number {
  const limit = Number(call.one("limit") ?? Infinity);
  if (limit >= 1 && (limit === Infinity || Number.isSafeInteger(limit))) return limit;
  throw new UsageError(`--limit must be a whole number from 1: it is "${call.one("limit") ?? ""}"`);
}

/** Keys are printed as they come, so that memory does not grow with them. JSON is one list. */
export async function list(call: Call): Promise<number> {
  const limit = limitOf(call);
  const found: unknown[] = [];
  for await (const items of pages(call, limit)) {
    if (call.has("json")) for (const item of items) found.push(item);
    else if (items.length > 0) await write(`${items.map(String).join("\n")}\n`);
  }
  return call.has("json") ? answer(call, found, {}) : 0;
}

function pages(call: Call, limit: number): AsyncGenerator<readonly unknown[]> {
  const [prefix = ""] = call.positions;
  const withValues = call.has("json") && !call.has("keys");
  const query = { prefix, ...(!withValues && { keys: "true" }), ...(call.has("consistent") && { consistent: "true" }) };
  return new KeyPages(new Client(call), { at: timeFlag(call, "at")?.parameter() }).all(query, limit);
}

function valueOf(given: string): Uint8Array {
  if (given === "-" || given.startsWith("@")) return readBytes(given);
  // The runtime puts this character in the place of bytes that it cannot read.
  if (!given.includes("\uFFFD")) return new TextEncoder().encode(given);
  throw new UsageError("VALUE is not UTF-8: hand it over in a file (@FILE) or on standard input (-)");
}
