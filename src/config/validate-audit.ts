import { constants } from "node:fs";
import { dirname, resolve } from "node:path";
import { isDirectory, readCall } from "../disk/index.ts";
import type { Config } from "./config.ts";
import { statsOf } from "./named-files.ts";
import { UNIT_DATA_DIR } from "./service-user.ts";
import { userName } from "./text-file.ts";

type Report = (key: string, message: string) => void;

interface Scope {
  /** The agent may run as another user, and with the unit's data directory. */
  readonly isFileOnly: boolean;
  /** The agent creates no data directory. */
  readonly isDev: boolean;
}

export function checkAudit(config: Config, report: Report, scope: Scope): void {
  const { isAudited, auditFile, auditBytesMax } = config;
  if (auditFile === "") return;
  if (!isAudited) return report("audit.enabled", "is false, but audit.file is set: remove one of the two");
  if (auditBytesMax > 0 && /^\/(?:dev\/(?!shm\/)|proc\/)/.test(auditFile))
    report("audit.max_bytes", `must be 0, because ${auditFile} cannot be rotated`);
  const why = whyUnwritable(config, scope);
  if (why !== undefined) report("audit.file", `cannot be written, because ${why}: correct that, or name another file`);
}

function whyUnwritable({ auditFile: file, dataDir }: Config, { isFileOnly, isDev }: Scope): string | undefined {
  const stats = statsOf(file);
  const directory = dirname(file);
  if (isDirectory(stats)) return `${file} is a directory`;
  if (stats === undefined && !isDirectory(statsOf(directory))) {
    const isCreated =
      (!isDev && resolve(directory) === resolve(dataDir)) || (isFileOnly && directory === UNIT_DATA_DIR);
    return isCreated ? undefined : `the directory ${directory} does not exist`;
  }
  if (isFileOnly) return undefined;
  try {
    readCall("access", stats === undefined ? directory : file, constants.W_OK);
    return undefined;
  } catch {
    return `the user ${userName()} may not write to ${file}`;
  }
}
