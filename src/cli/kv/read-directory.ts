// Paths are in the text form of keys, which keeps the bytes of a name that is not UTF-8.
import { lstatSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, normalize, relative } from "node:path";
import { setImmediate } from "node:timers/promises";
import { keyBytes, keyText, printable } from "../../base/index.ts";
import { CommandFailed, readOrFail, UsageError } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { directoriesOf, type PathTest } from "./file-keys.ts";

/** No cluster stores a larger value. The agent checks its own, lower limit. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** A few links to directories with further links can stand for billions of files. */
const VISITS_MAX = 1000;
/** So many files are read or written before the progress line gets a turn. */
export const FILES_PER_TURN = 256;

export function pathBytes(path: string): Buffer {
  return Buffer.from(keyBytes(path));
}

/** The real path of DIR. A relative DIR may itself be a repository's link, and has the same rule. @throws CommandFailed */
export function realDirectory(given: string): string {
  if (given === "") throw new UsageError("DIR is empty");
  const [real, here] = readOrFail(given, () => [realPath(given), realPath(".")]);
  const isBelowHere = !isAbsolute(given) && normalize(given).split("/")[0] !== "..";
  if (isBelowHere && relative(join(here, given), real) !== "" && !isAllowedTarget(here, real))
    throw rejected(
      given,
      "leads out of the current directory, or into a dot file. To allow that, give its absolute path",
    );
  return real;
}

/** The names by which patterns may refer to DIR: as it was given, and each beginning of a pattern that leads to it. */
export function directoryNames(given: string, patterns: readonly string[]): readonly string[] {
  const real = realDirectory(given);
  const leadsThere = (path: string): boolean => {
    try {
      return path !== "" && realPath(path) === real;
    } catch {
      return false;
    }
  };
  return [
    normalize(`${given}/`),
    ...patterns.flatMap(directoriesOf).flatMap((one) => (leadsThere(one) ? `${one}/` : [])),
  ];
}

export interface Directory {
  /** The content of each file, by its relative path. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** The directories that have no entry but `.git`. Any other one, such as `.gitkeep`, shows that it was checked out. */
  readonly empty: ReadonlyMap<string, "submodule" | "emptied">;
}

/** Reads all but dot files and excluded ones. @throws CommandFailed unless it has read them all */
export async function readDirectory(given: string, isExcluded: PathTest): Promise<Directory> {
  const root = realDirectory(given);
  const [files, visits] = [new Map<string, Buffer>(), new Map<string, number>()];
  const empty = new Map<string, "submodule" | "emptied">();
  const visit = async (path: string, found: string, above: readonly string[]): Promise<void> => {
    const shown = printable(join(given, path));
    const real = readOrFail(shown, () => (lstatSync(pathBytes(found)).isSymbolicLink() ? realPath(found) : found));
    if (real !== found && !isAllowedTarget(root, real))
      throw rejected(shown, "is a symbolic link out of the directory, or into a dot file");
    const stats = readOrFail(shown, () => statSync(pathBytes(real)));
    if (stats.isFile() && path !== "") {
      if (stats.size > FILE_BYTES_MAX) throw rejected(shown, `has ${stats.size} bytes, which is too large for a value`);
      files.set(
        path,
        readOrFail(shown, () => readFileSync(pathBytes(real))),
      );
      if (files.size % FILES_PER_TURN === 0) await setImmediate();
      return;
    }
    if (!stats.isDirectory()) throw rejected(shown, `is not a ${path === "" ? "directory" : "regular file"}`);
    if (above.includes(real)) throw rejected(shown, "is in a cycle of symbolic links");
    const visitCount = (visits.get(real) ?? 0) + 1;
    if (visitCount > VISITS_MAX) throw rejected(shown, `is reached by more than ${VISITS_MAX} paths of symbolic links`);
    visits.set(real, visitCount);
    const entries = readOrFail(shown, () => readdirSync(pathBytes(real), "buffer")).map(keyText);
    if (entries.every((name) => name === ".git"))
      empty.set(path, entries.length > 0 || isSubmodule(real) ? "submodule" : "emptied");
    const names = entries.filter((name) => !name.startsWith(".") && !isExcluded(join(path, name)));
    for (const name of names.toSorted()) await visit(join(path, name), join(real, name), [...above, real]);
  };
  await withProgress(
    () => `Reading: ${files.size} files`,
    async () => visit("", root, []),
  );
  return { files, empty };
}

/** Whether a `.gitmodules` above this real path names it. The repository's root may be above DIR. */
function isSubmodule(directory: string): boolean {
  for (let above = dirname(directory); ; above = dirname(above)) {
    if (submodulePaths(above).some((path) => join(above, path, ".") === directory)) return true;
    if (above === dirname(above)) return false;
  }
}

function submodulePaths(directory: string): readonly string[] {
  const file = pathBytes(join(directory, ".gitmodules"));
  try {
    // Like Git, this follows no link, which a repository could aim at a device.
    if (!lstatSync(file).isFile()) return [];
    const lines = keyText(readFileSync(file)).matchAll(/^\s*path\s*=[ \t]*(?:"((?:\\.|[^"\\])*)"|([^#;\r\n]*))/gim);
    return Array.from(lines, ([, quoted, plain = ""]) => (quoted ?? plain.trimEnd()).replaceAll(/\\(.)/g, "$1"));
  } catch {
    return [];
  }
}

function realPath(path: string): string {
  return keyText(realpathSync.native(pathBytes(path), "buffer"));
}

/** `.git/config` may hold a CI job's credentials. The files of a mounted ConfigMap are below a name like `..2026_01_31`. */
function isAllowedTarget(root: string, target: string): boolean {
  return relative(root, target)
    .split("/")
    .every((name) => !name.startsWith(".") || /^\.\../.test(name));
}

function rejected(path: string, problem: string): CommandFailed {
  return new CommandFailed(`Nothing was changed, as ${path} ${problem}`);
}
