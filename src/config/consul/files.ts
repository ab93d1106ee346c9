import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf, parseHcl, plainObject, type HclBody, type PlainObject } from "../../base/index.ts";
import { readErrorReason, readTextFile } from "../index.ts";
import { SettingsError } from "./settings-error.ts";

export interface FoundFiles {
  readonly files: readonly string[];
  /** Files in the folders that were not read, and may be meant as settings. */
  readonly skipped: readonly string[];
}

/** Certificates, keys and the variables of a unit often lie beside the settings. */
const OTHERS = /\.(?:pem|crt|cer|key|env)$/;

/**
 * The settings files at these paths, in their order; of a folder, those that end in `.hcl` or `.json`, by name.
 * `isAnyEnding`: all files of a folder. @throws SettingsError
 */
export function settingsFiles(paths: readonly string[], isAnyEnding: boolean): FoundFiles {
  const [files, skipped]: [string[], string[]] = [[], []];
  for (const path of paths) {
    if (!isFolder(path)) {
      files.push(path);
      continue;
    }
    const names = fromSystem(path, () => readdirSync(path)).toSorted();
    for (const file of names.map((name) => join(path, name))) {
      if (isFolder(file)) continue;
      if (isAnyEnding || /\.(?:json|hcl)$/.test(file)) files.push(file);
      else if (!OTHERS.test(file)) skipped.push(file);
    }
  }
  return { files, skipped };
}

function isFolder(path: string): boolean {
  return fromSystem(path, () => statSync(path)).isDirectory();
}

/** What the system gives for a file or folder. @throws SettingsError that names it and the cause */
function fromSystem<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new SettingsError(`Cannot read ${path}: ${readErrorReason(cause)}`);
  }
}

/** @throws SettingsError */
export function readHclFile(file: string): HclBody {
  return parsed(file, textIn(file));
}

/** @throws SettingsError, also for a name that stands twice */
export function readPlainFile(file: string): PlainObject {
  return named(file, () => plainObject(parseHcl(textIn(file))));
}

/** HCL or JSON. @throws SettingsError that names the source */
export function parsed(name: string, text: string): HclBody {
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
