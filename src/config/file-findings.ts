import { dirname } from "node:path";
import { shellWord } from "../base/index.ts";
import { isFile } from "../disk/index.ts";
import type { Config } from "./config.ts";
import { settingFindings, type Finding } from "./findings.ts";
import { namedFiles, statsOf, type NamedFile } from "./named-files.ts";
import { readerAsOther, type Reader } from "./service-user.ts";

export interface FindingScope {
  readonly isDev: boolean;
  /** The files that the configuration came from. */
  readonly configFiles: readonly string[];
}

/** The one list for the log, the status and the validating commands. It looks at the files as they are now. */
export function securityFindings(config: Config, { isDev, configFiles }: FindingScope): readonly Finding[] {
  const files = new Map(namedFiles(config, configFiles).map((file) => [file.path, file]));
  const ofModes = files.values().flatMap((file) => modeFindings(config, file));
  return [...settingFindings(config, isDev), ...ofModes];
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
