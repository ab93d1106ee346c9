import { lstatSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { messageOf, plural, printable } from "../../base/index.ts";
import { toEntry, toStored, uncarried, valueBytes } from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { printResult } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { replaceFile } from "../watch/replace-file.ts";
import { failureLines, keysText, skippedFields, warnAllSkipped, type Skipped } from "./bulk-change.ts";
import { directoriesOf, directoryPrefix, pathProblem, readFileKeys } from "./file-keys.ts";
import { consistencyOf } from "./keys.ts";
import { FILES_PER_TURN, pathBytes, realDirectory } from "./read-directory.ts";

/** Writes a file for each key under a prefix, for `kv sync`. */
export async function exportDirectory(args: ParsedArgs, directory: string): Promise<number> {
  const prefix = directoryPrefix(args.positionals[0] ?? "");
  const found = await readFileKeys(new Client(args), prefix, { consistent: consistencyOf(args) });
  const [keys, { parents }] = [new Map(found.keys), found];
  // A sync leaves a held key alone, but its value is data.
  const unfit = found.skipped.flatMap((skip): Skipped | readonly Skipped[] => {
    const fields = found.leftAlone.get(skip.key) ?? {};
    if (skip.reason === "file_name" || skip.reason === "dot_file") return { ...skip, isFailure: hasValue(fields) };
    if (skip.reason !== "locked" || "expires" in fields) return skip;
    const hold = uncarried(toStored(fields));
    if (hold !== undefined) return hold;
    const reason = pathProblem(skip.key.slice(prefix.length));
    if (reason !== undefined) return { key: skip.key, reason, isFailure: hasValue(fields) };
    keys.set(skip.key, fields);
    return [];
  });
  for (const key of parents) unfit.push({ key, reason: "file_and_directory", isFailure: hasValue(keys.get(key)) });
  if (keys.size + unfit.length === 0) say.warn(printable(`There are no keys under "${prefix}"`));
  writeOrFail(directory, () => mkdirSync(directory, { recursive: true }));
  const root = realDirectory(directory);
  const blocked: Skipped[] = [];
  let exported = 0;
  const writeAll = async (): Promise<void> => {
    for (const [key, fields] of keys) {
      if (parents.has(key)) continue;
      const [path, value] = [key.slice(prefix.length), valueBytes(toEntry(fields))];
      const outcome = writeOrFail(join(directory, path), () => writeFile(root, path, value, args.has("overwrite")));
      if (outcome !== "written") blocked.push({ key, reason: outcome });
      else if ((exported += 1) % FILES_PER_TURN === 0) await setImmediate();
    }
  };
  await withProgress(() => `Exporting: ${exported} of ${keys.size} keys`, writeAll);
  const skipped = [...unfit, ...blocked];
  if (!args.has("json")) warnAllSkipped(skipped);
  const files = [...new Bun.Glob("**/*").scanSync({ cwd: root })].toSorted();
  const leftover = files.filter((path) => !keys.has(prefix + path) && !found.leftAlone.has(prefix + path));
  if (leftover.length > 0)
    say.warn(printable(`These files have no key, which a sync would create: ${keysText(leftover)}`));
  printResult(
    args,
    { prefix, exported, skipped: skippedFields(skipped) },
    { note: `Exported ${plural(exported, "key")} to ${directory}` },
  );
  const [incomplete] = failureLines(unfit);
  if (incomplete !== undefined) throw new CommandFailed(incomplete);
  if (blocked.length === 0) return 0;
  throw new CommandFailed(`The export lacks ${plural(blocked.length, "key")}, as existing files are in the way`);
}

function hasValue(listed: unknown): boolean {
  return toEntry(listed).value !== "";
}

/** Follows no symbolic link, so that nothing is written outside `root`. */
function writeFile(
  root: string,
  path: string,
  value: Uint8Array,
  mayOverwrite: boolean,
): "written" | "file_differs" | "path_taken" {
  for (const directory of directoriesOf(path).map((one) => pathBytes(join(root, one)))) {
    const found = lstatSync(directory, { throwIfNoEntry: false });
    if (found === undefined) mkdirSync(directory);
    else if (!found.isDirectory()) return "path_taken";
  }
  const file = pathBytes(join(root, path));
  const old = lstatSync(file, { throwIfNoEntry: false });
  if (old !== undefined) {
    if (!old.isFile()) return "path_taken";
    if (old.size === value.length && readFileSync(file).equals(value)) return "written";
    if (!mayOverwrite) return "file_differs";
  }
  // A sync would upload a file that a full disk has cut short, but skips a dot file.
  const part = pathBytes(join(root, dirname(path), `.konsul-${crypto.randomUUID()}`));
  replaceFile(file, { bytes: value, now: old, part });
  return "written";
}

function writeOrFail<T>(path: string, write: () => T): T {
  try {
    return write();
  } catch (cause) {
    throw new CommandFailed(printable(`Cannot write ${path}, so the export is incomplete: ${messageOf(cause)}`));
  }
}
