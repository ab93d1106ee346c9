import { constants } from "node:fs";
import { dirname, resolve } from "node:path";
import { isDirectory, readCall, standardStreamAt } from "../disk/index.ts";
import type { Config } from "./config.ts";
import { statsOf } from "./named-files.ts";
import { serviceUser, UNIT_DATA_DIR } from "./service-user.ts";
import { userName } from "./text-file.ts";

type Report = (key: string, message: string) => void;

interface Scope {
  /** The file may be for another host or user. `auditFileProblem` checks its audit log. */
  readonly isFileOnly: boolean;
  /** The agent creates no data directory. */
  readonly isDev: boolean;
}

export function checkAudit(config: Config, report: Report, { isFileOnly, isDev }: Scope): void {
  const { isAudited, auditFile, auditBytesMax, dataDir } = config;
  if (auditFile === "") return;
  if (!isAudited) return report("audit.enabled", "is false, but audit.file is set: remove one of the two");
  if (auditBytesMax > 0 && /^\/(?:dev\/(?!shm\/)|proc\/)/.test(auditFile))
    report("audit.max_bytes", `must be 0, because ${auditFile} cannot be rotated`);
  if (isFileOnly || standardStreamAt(auditFile) !== undefined) return;
  const why = whyMisplaced(auditFile, isDev ? [] : [dataDir]) ?? whyDenied(auditFile);
  if (why !== undefined) report("audit.file", unwritable(why));
}

/**
 * Checks `audit.file` for a command that validates a configuration. `isCertain`: the agent would not start, as this is
 * its host. That host has its data directory, or the user that the packages create.
 */
export function auditFileProblem(
  config: Config,
): { readonly message: string; readonly isCertain: boolean } | undefined {
  const { auditFile, dataDir, writtenKeys } = config;
  if (auditFile === "" || standardStreamAt(auditFile) !== undefined) return undefined;
  const user = serviceUser(config);
  const hasDataDir = statsOf(writtenKeys.includes("data_dir") ? dataDir : UNIT_DATA_DIR) !== undefined;
  // `serviceUserFindings` judges the permissions of another user.
  const isOwnUser = user === undefined || user.uid === process.getuid?.();
  const why = whyMisplaced(auditFile, [dataDir, UNIT_DATA_DIR]);
  if (why !== undefined) return { message: unwritable(why), isCertain: hasDataDir || user !== undefined };
  const denial = isOwnUser ? whyDenied(auditFile) : undefined;
  return denial === undefined ? undefined : { message: unwritable(denial), isCertain: user !== undefined };
}

function unwritable(why: string): string {
  return `cannot be written, because ${why}: correct that, or name another file`;
}

/** `created`: the directories that exist once the agent runs. */
function whyMisplaced(file: string, created: readonly string[]): string | undefined {
  const directory = dirname(file);
  if (isDirectory(statsOf(file))) return `${file} is a directory`;
  const exists = isDirectory(statsOf(directory)) || created.some((one) => resolve(one) === resolve(directory));
  return exists ? undefined : `the directory ${directory} does not exist`;
}

function whyDenied(file: string): string | undefined {
  const existing = [file, dirname(file)].find((path) => statsOf(path) !== undefined);
  try {
    if (existing !== undefined) readCall("access", existing, constants.W_OK);
    return undefined;
  } catch {
    return `the user ${userName()} may not write to ${file}`;
  }
}
