// Which keys correspond to files. Export and sync share this rule, so a sync never prunes what an export left out.
import { canonicalKey, keyBytes, LOCK_LABEL, printable, targetHold } from "../../base/index.ts";
import { toFields, toStored } from "../../bulk/index.ts";
import type { Client } from "../agent-api/client.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { withProgress } from "../terminal/progress.ts";
import type { Skipped } from "./bulk-change.ts";
import { KeyPages } from "./key-pages.ts";
import { isReadInPart, readableKey, readableNames } from "./readable-keys.ts";

type Fields = Readonly<Record<string, unknown>>;

export const EXCLUDED = { reason: "exclude_flag", sharedWarning: "because of --exclude" };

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
  /** Whether a key whose name no file can have is skipped, which is the default. */
  readonly areFiles?: boolean;
}

/** `app` means `app/`, which does not match `app2/`. */
export function directoryPrefix(given: string): string {
  return canonicalKey(given === "" || given.endsWith("/") ? given : `${given}/`);
}

/** @throws CommandFailed */
export async function readFileKeys(
  client: Client,
  prefix: string,
  { isExcluded, consistent = "true", areFiles = true }: ReadOptions,
): Promise<FileKeys> {
  const [keys, leftAlone] = [new Map<string, Fields>(), new Map<string, Fields>()];
  const skipped: Skipped[] = [];
  const read = async (): Promise<void> => {
    const isPartial = isExcluded !== undefined && (await isReadInPart(client, prefix));
    for await (const fields of isPartial ? readableKeys(client, prefix) : listedKeys(client, { prefix, consistent })) {
      const key = String(fields["key"]);
      const path = key.slice(prefix.length);
      const hold = isExcluded?.(path) === true ? EXCLUDED : holdOf(fields);
      const skip = hold ?? (areFiles ? unfitName(path, fields) : undefined);
      (skip === undefined ? keys : leftAlone).set(key, fields);
      if (skip !== undefined) skipped.push({ key, ...skip });
    }
  };
  await withProgress(() => `Reading: ${keys.size} keys`, read);
  return {
    keys,
    skipped,
    leftAlone,
    parents: new Set((areFiles ? [...keys.keys()] : []).flatMap(directoriesOf).filter((one) => keys.has(one))),
  };
}

async function* listedKeys(client: Client, parameters: Readonly<Record<string, string>>): AsyncGenerator<Fields> {
  for await (const page of new KeyPages(client).all(parameters)) yield* page.map(toFields);
}

async function* readableKeys(client: Client, prefix: string): AsyncGenerator<Fields> {
  const names = await readableNames(client, prefix);
  say.warn(printable(`This token cannot read all keys under "${prefix}". The others stay, and it cannot undo a sync`));
  for (const key of names) {
    const fields = await readableKey(client, key);
    if (fields !== undefined) yield fields;
  }
}

/** Why a listed key is no configuration: it belongs to a lock, or expires. Undefined: it is data. */
export function holdOf(fields: Fields): Omit<Skipped, "key"> | undefined {
  const { state } = toStored(fields);
  // `konsul lock` leaves its label in a key that no session holds.
  const holder =
    targetHold(state, undefined)?.reason ?? (LOCK_LABEL.test(state.value ?? "") ? "lock_record" : undefined);
  const reason = holder ?? ("expires" in fields || "ttl" in fields ? "ttl" : undefined);
  return reason === undefined ? undefined : { reason };
}

function unfitName(path: string, fields: Fields): Omit<Skipped, "key"> | undefined {
  const reason = pathProblem(path);
  const isFolder = reason === "file_name" && String(fields["key"]).endsWith("/") && fields["value"] === "";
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
