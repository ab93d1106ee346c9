import { constants, tmpdir } from "node:os";
import { codeOf } from "../base/index.ts";
import { CommandFailed } from "./errors.ts";

/** The error of a system call, or of SQLite's access to a file. Its cause is on the host, and is no bug. */
export function isSystemError(cause: unknown): cause is Error {
  if (!(cause instanceof Error)) return false;
  // An error from another thread has only its code.
  const code = codeOf(cause);
  return "syscall" in cause || code in constants.errno || /^SQLITE_(?:CANTOPEN|FULL|IOERR|READONLY)/.test(code);
}

/** Explains a system error of a file in the temporary directory. Any other error is returned as it is. */
export function temporaryFileError(cause: unknown): unknown {
  if (!isSystemError(cause)) return cause;
  // The rest of the message names the call and a random path.
  const [reason] = cause.message.split(",");
  return new CommandFailed(
    `Cannot write a temporary file in ${tmpdir()} (${reason}): set TMPDIR to a writable directory with enough space`,
  );
}
