import { existsSync, readFileSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { isObject, messageOf } from "../../base/index.ts";
import { isValidToken } from "../../client/index.ts";
import { readErrorReason } from "../../config/index.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { listIn, toRecord } from "./json-record.ts";

/** A token that `konsul login` has saved. It is sent only to one of these addresses, and only if this cluster responds there. */
export interface SavedLogin {
  readonly addresses: readonly string[];
  /** Empty: a proxy removes the header that names it. */
  readonly cluster: string;
  readonly secret: string;
  /** ISO 8601; null: never. */
  readonly expires_at: string | null;
  /** Earlier logins at these addresses. A running command may still use one, so they last until the logout. */
  readonly replaced?: readonly LoginToken[];
}

export type LoginToken = Pick<SavedLogin, "secret" | "expires_at">;

/** By the XDG base directory specification. Undefined: the process has no home directory. */
export function loginsFile(): string | undefined {
  const { XDG_STATE_HOME: state = "", HOME: home = "" } = process.env;
  if (isAbsolute(state)) return join(state, "konsul", "logins.json");
  return isAbsolute(home) ? join(home, ".local", "state", "konsul", "logins.json") : undefined;
}

let hasWarned = false;

/** A file that cannot be used is reported, but fails no command: most need no login. */
export function readLogins(): readonly SavedLogin[] {
  const file = loginsFile();
  if (file === undefined || !existsSync(file)) return [];
  try {
    return loginsIn(file);
  } catch (cause) {
    if (!hasWarned) say.warn(`${messageOf(cause)}. Delete the file, or log in again`);
    hasWarned = true;
    return [];
  }
}

/** @throws CommandFailed, also if the file is missing */
export function loginsIn(file: string): readonly SavedLogin[] {
  let problem = "it is damaged";
  try {
    const content = toRecord(readFileSync(file));
    const logins: readonly unknown[] = listIn(content, "logins");
    if (Array.isArray(content["logins"]) && logins.every(isLogin)) return logins;
  } catch (cause) {
    if (cause instanceof Error && "syscall" in cause) problem = readErrorReason(cause);
  }
  throw new CommandFailed(`The saved logins in ${file} are ignored: ${problem}`);
}

/** The ID of the cluster that sent a response. It stays the same after a restore or a recovery. */
export function clusterOf(headers: Headers): string {
  return headers.get("x-konsul-cluster")?.split(".")[0] ?? "";
}

export function hasExpired({ expires_at: expiresAt }: LoginToken): boolean {
  return expiresAt !== null && Date.parse(expiresAt) <= Date.now();
}

function isLogin(value: unknown): value is SavedLogin {
  if (!isObject(value)) return false;
  const { addresses, cluster, replaced = [] } = value;
  return (
    Array.isArray(addresses) &&
    addresses.every((address) => typeof address === "string") &&
    typeof cluster === "string" &&
    Array.isArray(replaced) &&
    replaced.every(isLoginToken) &&
    isLoginToken(value)
  );
}

function isLoginToken(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { secret, expires_at: expiresAt } = value;
  return typeof secret === "string" && isValidToken(secret) && (expiresAt === null || typeof expiresAt === "string");
}
