import { jsonProblem } from "../../base/syntax-problem.ts";
import type { Skipped } from "../text/skipped.ts";
import { changeKeys, type Change, type Content, type UndoFunction } from "./key-transactions.ts";
import { flag, list, map, nullable, number, object, or, text } from "./decode.ts";
import { RequestError, send, withQuery } from "./request.ts";

/** A key in the JSON Lines format of `konsul kv export` and `konsul kv import`. */
export interface Entry extends Content {
  readonly key: string;
}

const PAGE = 1000;
const LIFETIME = {
  ttl: or(text, undefined),
  expires: or(nullable(text), undefined),
  session: or(text, ""),
  leased: or(flag, false),
};
type Lifetime = { readonly key: string } & {
  readonly [Name in keyof typeof LIFETIME]: ReturnType<(typeof LIFETIME)[Name]>;
};

/** Lists the key as skipped if a copy of it would outlive its session, lease or TTL. */
function skippedOf({ key, ttl, expires, session, leased }: Lifetime): Skipped[] {
  if (session !== "" || leased) return [{ key, reason: session === "" ? "leased" : "locked" }];
  return expires !== undefined && ttl === undefined ? [{ key, reason: "unknown_ttl" }] : [];
}

function isPortable(one: Lifetime): boolean {
  return skippedOf(one).length === 0;
}

/** A result with the keys that were skipped. */
type WithSkipped<Result> = Result & { readonly skipped: readonly Skipped[] };

const ENTRIES = object({
  entries: list(
    object({
      key: text,
      value: or(nullable(text), null),
      value_base64: or(text, ""),
      flags: text,
      modify_index: number,
      ...LIFETIME,
    }),
  ),
  next: or(text, ""),
  at: or(number, 0),
});
type Read = ReturnType<typeof ENTRIES>["entries"][number];

/** Parses JSON with `flags` as strings. Quotation marks inside a JSON string are escaped, so only the fields match. */
function withTextFlags(json: string): unknown {
  return JSON.parse(json.replaceAll(/"flags": ?(\d+)/g, '"flags":"$1"'));
}

/** All keys under the prefix, at one index. */
async function readAll(prefix: string): Promise<readonly Read[]> {
  const all: Read[] = [];
  let at = 0;
  for (let after: string | undefined; after !== "";) {
    const response = await send(withQuery("/kv/", { prefix, limit: PAGE, after, at }));
    const page = ENTRIES(withTextFlags(await response.text()), "the keys");
    all.push(...page.entries);
    [after, at] = [page.next, page.at];
  }
  return all;
}

/** The named keys, or all under the prefix, in the format of `konsul kv export`. */
export async function exportKeys(
  prefix: string,
  names: ReadonlySet<string> | undefined,
): Promise<WithSkipped<{ readonly file: Blob }>> {
  const all = names === undefined ? await readAll(prefix) : (await Promise.all([...names].map(readExactly))).flat();
  const lines = all.filter(isPortable).map(({ key, value, value_base64: encoded, flags, ttl }) => {
    const content = value === null ? { key, value_base64: encoded } : { key, value };
    return `${JSON.stringify(content).slice(0, -1)},"flags":${flags}${ttl === undefined ? "" : `,"ttl":"${ttl}"`}}\n`;
  });
  return { file: new Blob(lines, { type: "application/x-ndjson" }), skipped: all.flatMap(skippedOf) };
}

async function readExactly(name: string): Promise<readonly Read[]> {
  const response = await send(withQuery("/kv", { key: name }));
  return ENTRIES({ entries: [withTextFlags(await response.text())] }, name).entries;
}

/** Deletes keys with compare-and-set. The undo does not restore locks and leased keys. */
export async function deleteKeys(names: ReadonlySet<string>): Promise<UndoFunction> {
  const found = await readExisting([...names]);
  const changes = [...found.values()].map((was) => ({
    key: was.key,
    index: was.modify_index,
    was,
    now: undefined,
    isFinal: !isPortable(was),
  }));
  return changeKeys(changes, "deleted");
}

export interface Transfer {
  /** Two keys, or two prefixes that end with a slash. */
  readonly from: string;
  readonly to: string;
  readonly keepsOld: boolean;
}

/** Moves or copies a key or a prefix. Never overwrites an existing key. */
export async function transferKeys({
  from,
  to,
  keepsOld,
}: Transfer): Promise<WithSkipped<{ readonly undo: UndoFunction }>> {
  const isPrefix = from.endsWith("/");
  if (isPrefix !== to.endsWith("/"))
    throw new Error(`The new name ${isPrefix ? "must end with /" : "must not end with /"}`);
  if (isPrefix && to.startsWith(from))
    throw new Error(
      to === from ? "The new name is the same as the old one" : `The new prefix must not be under ${from}`,
    );
  const found = isPrefix ? await readAll(from) : await readExactly(from);
  const skipped = found.flatMap(skippedOf);
  if (skipped.length > 0 && skipped.length === found.length)
    throw new Error("Locks and keys attached to a lease cannot be moved or copied");
  const changes = found.filter(isPortable).flatMap((one): Change[] => {
    const created = { key: to + one.key.slice(from.length), index: 0, was: undefined, now: one };
    const deleted = { key: one.key, index: one.modify_index, was: one, now: undefined };
    return keepsOld ? [created] : [created, deleted];
  });
  return { undo: await changeKeys(changes, keepsOld ? "copied" : "moved"), skipped };
}

/** The current keys by name, without those that do not exist. */
async function readExisting(names: readonly string[]): Promise<ReadonlyMap<string, Read>> {
  const found = await Promise.all(
    names.map(async (name) =>
      readExactly(name).catch((cause: unknown) => {
        if (cause instanceof RequestError && cause.status === 404) return [];
        throw cause;
      }),
    ),
  );
  return new Map(found.flat().map((one) => [one.key, one]));
}

export interface ImportPlan {
  readonly added: number;
  readonly changed: number;
  readonly same: number;
  readonly skipped: readonly Skipped[];
  readonly run: () => Promise<UndoFunction>;
}

/** Compares the entries of an import with the current keys. Nothing is written before `run`. */
export async function planImport(file: ImportFile): Promise<ImportPlan> {
  const now = await currentOf(file.entries);
  const held = file.entries.flatMap(({ key }) => [now.get(key) ?? []].flat().flatMap(skippedOf));
  const heldKeys = new Set(held.map(({ key }) => key));
  const entries = file.entries.filter(({ key }) => !heldKeys.has(key));
  const isSame = ({ key, value, value_base64: encoded = "", flags, ttl }: Entry): boolean => {
    const there = now.get(key);
    if (there === undefined || there.flags !== flags || (ttl ?? there.ttl) !== undefined) return false;
    return value === undefined ? there.value_base64 === encoded : there.value === value;
  };
  const different = entries.filter((entry) => !isSame(entry));
  const changed = different.filter(({ key }) => now.has(key)).length;
  return {
    added: different.length - changed,
    changed,
    same: entries.length - different.length,
    skipped: [...file.skipped, ...held],
    run: async () =>
      changeKeys(
        different.map((entry) => {
          const was = now.get(entry.key);
          return { key: entry.key, index: was?.modify_index ?? 0, was, now: entry };
        }),
        "imported",
      ),
  };
}

/** Reads a few keys one by one, and many by their common prefix. */
async function currentOf(entries: readonly Entry[]): Promise<ReadonlyMap<string, Read>> {
  const names = entries.map(({ key }) => key);
  if (names.length <= 20) return readExisting(names);
  const [first = "", last = ""] = [names.toSorted()[0], names.toSorted().at(-1)];
  let common = 0;
  while (common < first.length && first[common] === last[common]) common += 1;
  // The common prefix may end inside a surrogate pair or an escape.
  return new Map(
    (
      await readAll(
        first
          .slice(0, common)
          .toWellFormed()
          .replace(/\uFFFD.?$/, ""),
      )
    ).map((one) => [one.key, one]),
  );
}

const ENTRY = object({
  key: text,
  value: or(nullable(text), null),
  value_base64: or(text, ""),
  flags: or(text, "0"),
  ...LIFETIME,
});

export interface ImportFile {
  readonly entries: readonly Entry[];
  /** Written by `consul kv export`: its values are in base64. */
  readonly isConsul: boolean;
  readonly skipped: readonly Skipped[];
}

/**
 * Parses a file of `konsul kv export` or `consul kv export`, or a JSON object of names and values. @throws Error that
 * names the cause
 */
export function readImport(content: string): ImportFile {
  const file = content.replace(/^\uFEFF/, "").trim();
  if (file === "") throw new Error("The file is empty");
  const isList = file.startsWith("[");
  const found = explained(content, () => (isList ? withTextFlags(file) : linesOf(file)));
  const given = list(ENTRY)(found, "the file");
  if (given.some(({ key }) => key === "")) throw new Error("A key in the file has no name");
  // `jq -c '.[]'` turns Consul's list into lines, which keep the order of its fields.
  const mayBeConsul = isList || /^[^\n]*"flags":\s*\d+,[^\n]*"value":/.test(file);
  const isConsul =
    mayBeConsul && given.every(({ value, ttl }) => ttl === undefined && (value === null || isBase64(value)));
  const entries = given
    .filter(isPortable)
    .map(({ key, value, value_base64: encoded, flags, ttl }) =>
      isConsul || value === null ? { key, flags, ttl, value_base64: value ?? encoded } : { key, flags, ttl, value },
    );
  return { entries, isConsul, skipped: given.flatMap(skippedOf) };
}

/** Replaces the browser's syntax error by the line and the cause. */
function explained(content: string, parse: () => unknown): unknown {
  try {
    return parse();
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    const lines = content.replace(/^\uFEFF/, "").split("\n");
    const values = isJson(lines[0] ?? "") ? lines : [lines.join("\n")];
    const problems = values.map((value, at) => (value.trim() === "" ? undefined : jsonProblem(value, at + 1)));
    throw new Error(problems.find((problem) => problem !== undefined) ?? cause.message, { cause });
  }
}

function isBase64(value: string): boolean {
  return value.length % 4 === 0 && /^[\w+/]*={0,2}$/.test(value) && !value.includes("_");
}

/** JSON Lines, or a single object: one entry, or a map of names to values. */
function linesOf(file: string): unknown {
  const lines = file.split(/\r?\n/).filter((line) => line.trim() !== "");
  const isOne = lines.length === 1 || !lines.every(isJson);
  if (!isOne) return lines.map(withTextFlags);
  const one = withTextFlags(file);
  const names = typeof one === "object" && one !== null ? Object.keys(one) : [];
  if (names.includes("key") && names.some((name) => name.startsWith("value"))) return [one];
  return [...map(text)(one, "the file")].map(([key, value]) => ({ key, value }));
}

function isJson(line: string): boolean {
  try {
    JSON.parse(line);
    return true;
  } catch {
    return false;
  }
}

/** Decodes UTF-8, or UTF-16 with a byte order mark, as Windows editors save it. @throws Error */
export function textIn(file: ArrayBuffer): string {
  const [first, second] = new Uint8Array(file);
  const isLittle = first === 0xff && second === 0xfe;
  const isBig = first === 0xfe && second === 0xff;
  try {
    return new TextDecoder(isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8", { fatal: true }).decode(file);
  } catch (cause) {
    throw new Error("The file is not UTF-8: convert it first", { cause });
  }
}
