import { join } from "node:path";
import { messageOf, parseHcl, plainObject, type HclBody, type PlainObject } from "../../base/index.ts";
import { isDirectory, readCall } from "../../disk/index.ts";
import { readErrorReason, readTextFile } from "../index.ts";
import { SettingsError } from "./settings-error.ts";

export interface FoundFiles {
  readonly files: readonly string[];
  /** Files in the directories that were not read, but may be meant as configuration. */
  readonly skipped: readonly string[];
  /** Directories in the directories, which are not read. */
  readonly subdirectories: readonly string[];
}

/** Certificates, keys and systemd environment files are often next to the configuration. */
const OTHERS = /\.(?:pem|crt|cer|key|env)$/;

/**
 * The configuration files at these paths, in order. Of a directory, those that end in `.hcl` or `.json`, sorted by
 * name, or all with `isAnyEnding`, if their name `isWanted`.
 * @throws SettingsError for an unreadable path, unless `onUnreadable` takes that
 */
export function findConfigFiles(
  paths: readonly string[],
  isAnyEnding: boolean,
  onUnreadable?: (why: string) => void,
  isWanted: (name: string) => boolean = () => true,
): FoundFiles {
  const files: string[] = [];
  const skipped: string[] = [];
  const subdirectories: string[] = [];
  const attempt = (find: () => void): void => {
    try {
      find();
    } catch (cause) {
      if (onUnreadable === undefined || !(cause instanceof SettingsError)) throw cause;
      onUnreadable(cause.message);
    }
  };
  const addEntry = (file: string): void => {
    if (isDirectoryAt(file)) subdirectories.push(file);
    else if (isAnyEnding || /\.(?:json|hcl)$/.test(file)) files.push(file);
    else if (!OTHERS.test(file)) skipped.push(file);
  };
  for (const path of paths)
    attempt(() => {
      if (!isDirectoryAt(path)) files.push(path);
      else
        for (const name of fromSystem(path, () => readCall("readdir", path))
          .filter(isWanted)
          .toSorted())
          attempt(() => addEntry(join(path, name)));
    });
  return { files, skipped, subdirectories };
}

function isDirectoryAt(path: string): boolean {
  return isDirectory(fromSystem(path, () => readCall("stat", path)));
}

/** Runs a file system call. @throws SettingsError that names the path and the cause */
function fromSystem<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new SettingsError(`Cannot read ${path}: ${readErrorReason(cause)}`);
  }
}

/** @throws SettingsError */
export function readHclFile(file: string): HclBody {
  return parseConfig(file, textIn(file));
}

/** @throws SettingsError, also for a duplicate key */
export function readPlainFile(file: string): PlainObject {
  return named(file, () => plainObject(parseHcl(textIn(file))));
}

/** HCL or JSON. @throws SettingsError that names the source */
export function parseConfig(name: string, text: string): HclBody {
  return named(name, () => parseHcl(text));
}

function textIn(file: string): string {
  const text = readTextFile(file);
  if (text.ok) return text.value;
  throw new SettingsError(text.error);
}

function named<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof SettingsError) throw cause;
    throw new SettingsError(`Error parsing ${name}: ${messageOf(cause)}`);
  }
}
