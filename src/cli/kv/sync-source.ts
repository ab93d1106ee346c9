// What a sync makes its prefix equal to: the files of a directory, or with `--from-keys` the keys under another prefix.
import { isUtf8 } from "node:buffer";
import { printable } from "../../base/index.ts";
import { toEntry, type Entry } from "../../bulk/index.ts";
import type { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { withProgress } from "../terminal/progress.ts";
import { keysText, type Skipped } from "./bulk-change.ts";
import { directoryPrefix, exclusionOf, EXCLUDED, holdOf, type PathTest } from "./file-keys.ts";
import { keysAt, readableKeysAt, requirePastLeases } from "./keys-at.ts";
import { directoryNames, readDirectory, type Directory } from "./read-directory.ts";
import { isReadInPart } from "./readable-keys.ts";
import { valueFields } from "./sync-differences.ts";
import { timeFlag, type TimeFlag } from "./time-flag.ts";

/** A file has no flags, so its key keeps those that it has. */
type Value = Pick<Entry, "value" | "value_base64"> & { readonly flags?: string };

export interface SourceContent {
  /** The values to sync, by relative path. */
  readonly values: ReadonlyMap<string, Value>;
  /** The source's keys that are left alone, by relative path. The target's keys with these paths stay too. */
  readonly skipped: ReadonlyMap<string, Skipped>;
  readonly empty: Directory["empty"];
  /** Of a prefix: the point in time that was read. */
  readonly index?: number;
}

export interface SyncSource {
  /** The directory as it was given, or the prefix. */
  readonly name: string;
  readonly isExcluded: PathTest;
  /** @throws CommandFailed */
  read(client: Client): Promise<SourceContent>;
}

/** Checks the arguments that concern the source. `target`: the prefix that is written. @throws UsageError, CommandFailed */
export function syncSourceOf(args: ParsedArgs, target: string): SyncSource {
  const [given = ""] = args.positionals;
  return args.has("from-keys") ? prefixSource(args, directoryPrefix(given), target) : fileSource(args, given, target);
}

function fileSource(args: ParsedArgs, name: string, target: string): SyncSource {
  if (args.has("source-at")) throw new UsageError("--source-at needs --from-keys");
  const patterns = args.all("exclude");
  const isExcluded = exclusionOf(patterns, [target, ...directoryNames(name, patterns)]);
  const valueOf = (content: Buffer): Value =>
    valueFields(args.has("trim-newline") ? withoutFinalNewline(content) : content);
  const read = async (): Promise<SourceContent> => {
    const { files, empty } = await readDirectory(name, isExcluded);
    const values = new Map(files.entries().map(([path, content]) => [path, valueOf(content)]));
    return { values, skipped: new Map(), empty };
  };
  return { name, isExcluded, read };
}

/** The last byte of a binary file is no newline. */
function withoutFinalNewline(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a || content.includes(0) || !isUtf8(content)) return content;
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1);
}

function prefixSource(args: ParsedArgs, name: string, target: string): SyncSource {
  if (args.has("trim-newline"))
    throw new UsageError("--trim-newline is for files, and cannot be used with --from-keys");
  if (name.startsWith(target) || target.startsWith(name))
    throw new UsageError(printable(`The prefixes "${name}" and "${target}" overlap. Neither may contain the other`));
  const at = timeFlag(args, "source-at");
  // For the API, the index 0 means now.
  if (at?.parameter() === "0") throw new UsageError("--source-at must be an index from 1 on, or a time");
  const source = { name, isExcluded: exclusionOf(args.all("exclude"), [name, target]) };
  return { ...source, read: async (client) => readPrefix(args, client, source, at) };
}

async function readPrefix(
  args: ParsedArgs,
  client: Client,
  { name: prefix, isExcluded }: Omit<SyncSource, "read">,
  at: TimeFlag | undefined,
): Promise<SourceContent> {
  if (at !== undefined) await requirePastLeases(client);
  const isPartial = args.has("exclude") && (await isReadInPart(client, prefix));
  const partial = printable(`This token cannot read all keys under "${prefix}"`);
  if (isPartial && args.has("prune"))
    throw new CommandFailed(`${partial}, so it cannot tell which to prune. Nothing was changed. Leave out --prune`);
  if (isPartial) say.warn(`${partial}. The others are not synced`);
  const content = { values: new Map<string, Value>(), skipped: new Map<string, Skipped>(), empty: new Map(), index: 0 };
  const lost: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { index, entries } of (isPartial ? readableKeysAt : keysAt)(client, prefix, at?.parameter())) {
      content.index = index;
      for (const fields of entries) {
        const key = String(fields["key"]);
        const path = key.slice(prefix.length);
        const skip = isExcluded(path) ? EXCLUDED : holdOf(fields);
        if (skip !== undefined) content.skipped.set(path, { key, ...skip });
        else if ("erased" in fields) lost.push(key);
        else content.values.set(path, toEntry(fields));
      }
    }
  };
  await withProgress(() => `Reading the source: ${content.values.size} keys`, read);
  const fail = (why: string): CommandFailed =>
    new CommandFailed(printable(`Nothing was changed, as at index ${content.index} ${why}`));
  if (lost.length > 0)
    throw fail(
      `the history has no value of ${keysText(lost)}: it was erased, dropped or never recorded. Use a later state, or --exclude`,
    );
  if (content.values.size + content.skipped.size === 0) throw fail(`there is no key under "${prefix}"`);
  return content;
}
