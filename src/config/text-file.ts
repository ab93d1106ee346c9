import { constants } from "node:fs";
import { userInfo } from "node:os";
import { codeOf, err, messageOf, ok, type Result } from "../base/index.ts";
import { readCall } from "../disk/index.ts";
import { pastedError } from "./raw-value.ts";

type Read = (file: string | number) => Uint8Array;

const JWT = /^\s*eyJ[\w-]+\.[\w-]+\.[\w-]*\s*$/;

/**
 * Reads a text file in UTF-8, with or without a byte order mark. Line ends become line feeds.
 * The error is a sentence that names the file and its `source`, the flag or variable that referred to it.
 */
export function readTextFile(path: string, source?: string, read: Read = readWhole): Result<string, string> {
  const bytes = readBytes(path, read);
  // The usual message would put it in the log of a CI job.
  if (!bytes.ok && JWT.test(path)) return err(`${source ?? "The argument"} must name a file: it holds the JWT itself`);
  const text = bytes.ok ? decodeText(bytes.value) : bytes;
  return text.ok ? text : err(`Cannot read ${named(path, source)}: ${text.error}`);
}

export function named(path: string, source: string | undefined): string {
  return source === undefined ? path : `${path} (${source})`;
}

/** Like `readTextFile`, for bytes that have been read already. The error completes "Cannot read FILE: …". */
export function decodeText(bytes: Uint8Array): Result<string, string> {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    const line = new TextDecoder().decode(bytes).split("\uFFFD", 1).join("").split("\n").length;
    return err(`it is not UTF-8: save it as UTF-8 (line ${line})`);
  }
  if (text.includes("\0")) return err("it contains NUL bytes: save it as UTF-8 text");
  return ok(text.replaceAll(/\r\n?/g, "\n"));
}

/** Reads one token per line, and skips blank lines. The error names the file. */
export function readTokenFile(path: string, source?: string): Result<readonly string[], string> {
  const text = readTextFile(path, source);
  if (!text.ok) return text;
  const file = named(path, source);
  const tokens = text.value.split("\n").flatMap((line) => line.trim() || []);
  // A token may begin with #, so a comment cannot be skipped.
  const comment = tokens.find((token) => /^#.*\s/.test(token));
  if (comment !== undefined)
    return err(`${file} must contain only tokens, one per line: remove the comment "${comment}"`);
  const pasted = tokens.map((token) => pastedError(token, true)).find((error) => error !== undefined);
  if (pasted !== undefined) return err(`A token in ${file} ${pasted}`);
  return tokens.length === 0 ? err(`${file} contains no token`) : ok(tokens);
}

/** Reads a file with exactly one token. The error names the file. */
export function readSingleToken(path: string, source?: string): Result<string, string> {
  const tokens = readTokenFile(path, source);
  if (!tokens.ok) return tokens;
  const file = named(path, source);
  const [token = "", ...more] = tokens.value;
  if (more.length > 0) return err(`${file} must contain one token: it has ${tokens.value.length}`);
  // An HTTP header cannot carry other characters.
  return /^[\x21-\x7e]+$/.test(token) ? ok(token) : err(`${file} must contain a token of visible ASCII characters`);
}

const REASONS: ReadonlyMap<string, () => string> = new Map([
  ["ENOENT", () => "there is no such file"],
  ["ENOTDIR", () => "there is no such file"],
  ["EISDIR", () => "it is a directory"],
  ["EACCES", () => `permission denied for user ${userName()}`],
]);

function readWhole(file: string | number): Uint8Array {
  return readCall("readFile", file);
}

function readBytes(file: string | number, read: Read): Result<Uint8Array, string> {
  try {
    return ok(read(file));
  } catch (cause) {
    // A socket cannot be opened by its path, and Node.js and Bun give one to a child process as standard input.
    if (file === "/dev/stdin" && codeOf(cause) === "ENXIO") return readBytes(0, read);
    return err(readErrorReason(cause));
  }
}

/** Why this process could not open the file; undefined: it could. */
export function whyUnreadable(path: string): string | undefined {
  try {
    readCall("access", path, constants.R_OK);
    return undefined;
  } catch (cause) {
    return readErrorReason(cause);
  }
}

/** Why a file or directory could not be read, for an error message. */
export function readErrorReason(cause: unknown): string {
  return REASONS.get(codeOf(cause))?.() ?? messageOf(cause);
}

/** The name of this process's user, or its number if the system has no name for it, as in containers. */
export function userName(): string {
  const id = String(process.getuid?.() ?? "");
  try {
    const { username } = userInfo();
    // The runtime reports "unknown" if USER is unset, as in many systemd units. The ID works too, also for chown.
    return username === "unknown" ? id : username;
  } catch {
    return id;
  }
}
