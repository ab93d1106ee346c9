// Which keys correspond to files. Export and sync share this rule, so a sync never prunes what an export left out.
import { canonicalKey, keyBytes, LOCK_LABEL, printable, targetHold, urlKey } from "../../base/index.ts";
import { toFields, toStored } from "../../bulk/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { withProgress } from "../terminal/progress.ts";
import type { Skipped } from "./bulk-change.ts";
import { KeyPages } from "./key-pages.ts";
import { pathOf } from "./keys.ts";

type Fields = Readonly<Record<string, unknown>>;

const PAGE_ROWS = 1000;
const NAME_BYTES_MAX = 255;
/** Linux allows 4,096, and the rest is for the directory's own path. */
const PATH_BYTES_MAX = 3072;
const ANCHOR = /^\.?\//;

/** Takes a path relative to the directory or the prefix. */
export type PathTest = (path: string) => boolean;

export interface FileKeys {
  /** As the API lists them, by key. */
  readonly keys: ReadonlyMap<string, Fields>;
  readonly skipped: readonly Skipped[];
  /** The keys of `skipped`, in the form of `keys`. */
  readonly leftAlone: ReadonlyMap<string, Fields>;
  /** Those of `keys` that are also the directory of another one, such as `a` beside `a/b`. */
  readonly parents: ReadonlySet<string>;
}

interface ReadOptions {
  readonly isExcluded?: PathTest;
  /** The parameter `consistent` of the list. */
  readonly consistent?: "true" | "false";
}

/** `app` means `app/`, which does not match `app2/`. */
export function directoryPrefix(given: string): string {
  return canonicalKey(given === "" || given.endsWith("/") ? given : `${given}/`);
}

/** @throws CommandFailed */
export async function readFileKeys(
  client: Client,
  prefix: string,
  { isExcluded, consistent = "true" }: ReadOptions,
): Promise<FileKeys> {
  const [keys, leftAlone] = [new Map<string, Fields>(), new Map<string, Fields>()];
  const skipped: Skipped[] = [];
  const firstKeyPath = pathOf(undefined, { prefix, limit: "1" });
  const read = async (): Promise<void> => {
    const isPartial = isExcluded !== undefined && (await client.request("GET", firstKeyPath)).status === 403;
    for await (const fields of isPartial ? readableKeys(client, prefix) : listedKeys(client, { prefix, consistent })) {
      const key = String(fields["key"]);
      const skip =
        isExcluded?.(key.slice(prefix.length)) === true
          ? { reason: "exclude_flag", sharedWarning: "because of --exclude" }
          : skipOf(key, prefix, fields);
      (skip === undefined ? keys : leftAlone).set(key, fields);
      if (skip !== undefined) skipped.push({ key, ...skip });
    }
  };
  await withProgress(() => `Reading: ${keys.size} keys`, read);
  return {
    keys,
    skipped,
    leftAlone,
    parents: new Set([...keys.keys()].flatMap(directoriesOf).filter((one) => keys.has(one))),
  };
}

async function* listedKeys(client: Client, parameters: Readonly<Record<string, string>>): AsyncGenerator<Fields> {
  for await (const page of new KeyPages(client).all(parameters)) yield* page.map(toFields);
}

/** A list with values is denied as a whole if any key is, so the readable keys are read one by one. */
async function* readableKeys(client: Client, prefix: string): AsyncGenerator<Fields> {
  const query = { prefix, rows: "true", readable: "true", consistent: "true", limit: String(PAGE_ROWS) };
  for (let offset = 0; ; offset += PAGE_ROWS) {
    const rows = listIn(await client.json("GET", pathOf(undefined, { ...query, offset: String(offset) })), "rows");
    if (offset === 0)
      say.warn(
        printable(`This token cannot read all keys under "${prefix}". The others stay, and it cannot undo a sync`),
      );
    for (const { key } of rows) {
      const response = await client.request("GET", pathOf(urlKey(String(key)), { consistent: "true" }));
      if (response.status < 300) yield toRecord(response.bytes);
      else if (response.status !== 404) throw failure(response);
    }
    if (rows.length < PAGE_ROWS) return;
  }
}

function skipOf(key: string, prefix: string, fields: Fields): Omit<Skipped, "key"> | undefined {
  const { state } = toStored(fields);
  // `konsul lock` leaves its label in a key that no session holds.
  const holder =
    targetHold(state, undefined)?.reason ?? (LOCK_LABEL.test(state.value ?? "") ? "lock_record" : undefined);
  const reason = holder ?? ("expires" in fields ? "ttl" : pathProblem(key.slice(prefix.length)));
  const isFolder = reason === "file_name" && key.endsWith("/") && fields["value"] === "";
  if (isFolder)
    return { reason, sharedWarning: "with a trailing slash and no value, as Consul's web UI creates for folders" };
  return reason === undefined ? undefined : { reason };
}

/**
 * Whether a path, or a directory in it, matches a pattern of `--exclude`. A leading slash anchors a pattern, and a
 * trailing one limits it to directories. `roots` are the prefixes and directories below which the paths lie, each with
 * its final slash: a pattern may also be a full name under one of them. @throws UsageError
 */
export function exclusionOf(patterns: readonly string[], roots: readonly string[] = []): PathTest {
  const tests = patterns.map((pattern): PathTest => {
    const core = withoutAnchor(pattern).replace(/\/$/, "");
    if (core === "" || core.startsWith("!"))
      throw new UsageError(`--exclude needs a pattern that is not empty and does not begin with "!"`);
    if (/\p{Cc}/u.test(pattern))
      throw new UsageError(printable(`--exclude "${pattern}" has a control character. Remove it, or write ? for it`));
    const matchers = [
      matcherOf(ANCHOR.test(pattern) ? core : `**/${core}`),
      ...roots.flatMap((root) => fullNameMatcher(core, withoutAnchor(root)) ?? []),
    ];
    return (path) =>
      [...directoriesOf(path), ...(pattern.endsWith("/") ? [] : [path])].some((one) =>
        matchers.some((matches) => matches(one)),
      );
  });
  return (path) => tests.some((matches) => matches(path));
}

/**
 * Reads a pattern as a full name under `root`. Undefined: it is none. The first segment must be spelled out, or a
 * pattern for a subdirectory would also match one level higher.
 */
function fullNameMatcher(core: string, root: string): PathTest | undefined {
  if (root === "") return undefined;
  // The root is no glob, although its name may have brackets.
  if (core.startsWith(root)) return matcherOf(core.slice(root.length).replace(/^\/+/, ""));
  if (!core.startsWith(root.slice(0, root.indexOf("/") + 1))) return undefined;
  const matches = matcherOf(core);
  return (path) => matches(root + path);
}

function matcherOf(pattern: string): PathTest {
  const glob = new Bun.Glob(pattern);
  return (path) => glob.match(path);
}

function withoutAnchor(name: string): string {
  return name.replace(ANCHOR, "");
}

/** `a` and `a/b` for `a/b/c`. */
export function directoriesOf(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

export function pathProblem(path: string): "file_name" | "dot_file" | undefined {
  const [bytes, names] = [keyBytes(path), path.split("/")];
  const hasBadName = names.some((name) => ["", ".", ".."].includes(name) || keyBytes(name).length > NAME_BYTES_MAX);
  if (hasBadName || bytes.includes(0) || bytes.length > PATH_BYTES_MAX) return "file_name";
  return names.some((name) => name.startsWith(".")) ? "dot_file" : undefined;
}
