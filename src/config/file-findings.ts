import { constants } from "node:fs";
import { dirname, resolve } from "node:path";
import { shellWord } from "../base/index.ts";
import { isDirectory, isFile, readCall } from "../disk/index.ts";
import type { Config } from "./config.ts";
import { settingFindings, type Finding } from "./findings.ts";
import { namedFiles, statsOf, type NamedFile } from "./named-files.ts";
import { readerAsOther, UNIT_DATA_DIR, type Reader } from "./service-user.ts";
import { userName } from "./text-file.ts";

export interface FindingScope {
  readonly isDev: boolean;
  /** The files that the configuration came from. */
  readonly configFiles: readonly string[];
}

/** The one list for the log, the status and the validating commands. It looks at the files as they are now. */
export function securityFindings(config: Config, { isDev, configFiles }: FindingScope): readonly Finding[] {
  const files = new Map(namedFiles(config, configFiles).map((file) => [file.path, file]));
  const ofModes = files.values().flatMap((file) => modeFindings(config, file));
  return [...settingFindings(config, isDev), ...ofModes, ...auditFindings(config)];
}

const OTHERS = { read: 0o004, write: 0o002, enter: 0o001 };

function modeFindings(config: Config, { setting, path, hasSecret }: NamedFile): readonly Finding[] {
  const stats = statsOf(path);
  if (stats === undefined || !isFile(stats)) return [];
  // A directory of service files is protected as a whole, as other programs add files to it.
  if (setting === "machine.services" && ((statsOf(dirname(path))?.mode ?? 0) & OTHERS.enter) === 0) return [];
  const isWritable = (stats.mode & OTHERS.write) !== 0;
  const isExposed = hasSecret && (stats.mode & OTHERS.read) !== 0;
  if (!isWritable && !isExposed) return [];
  const file = shellWord(path);
  const remedy = `every user of this host: ${isExposed ? hidingCommand(file, readerAsOther(config, stats)) : `chmod o-w ${file}`}`;
  if (isWritable) return [{ code: "writable_file", setting, message: `is in a file that can be changed by ${remedy}` }];
  return [{ code: "readable_secret", setting, message: `has a secret that can be read by ${remedy}` }];
}

/** The agent must still be able to read the file, or it would not start again. */
function hidingCommand(file: string, reader: Reader | undefined): string {
  if (reader === undefined) return `chmod o-rw ${file}`;
  return `to keep it readable for the user ${reader.name}, run chgrp ${shellWord(reader.group)} ${file} && chmod g=r,o-rw ${file}`;
}

function auditFindings({ auditFile, dataDir }: Config): readonly Finding[] {
  const why = auditFile === "" ? undefined : whyUnwritable(auditFile, dataDir);
  return why === undefined ? [] : [{ code: "no_audit_log", setting: "audit.file", message: `records nothing: ${why}` }];
}

function whyUnwritable(file: string, dataDir: string): string | undefined {
  const [stats, directory] = [statsOf(file), dirname(file)];
  if (file === "/dev/null") return "it is /dev/null";
  if (isDirectory(stats)) return `${file} is a directory`;
  if (stats === undefined && !isDirectory(statsOf(directory)))
    return isCreatedAtStart(directory, dataDir) ? undefined : `the directory ${directory} does not exist`;
  try {
    readCall("access", stats === undefined ? directory : file, constants.W_OK);
    return undefined;
  } catch {
    return `the user ${userName()} may not write to ${file}`;
  }
}

function isCreatedAtStart(directory: string, dataDir: string): boolean {
  return directory === UNIT_DATA_DIR || resolve(directory) === resolve(dataDir);
}
