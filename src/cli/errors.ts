import type { Result } from "../base/index.ts";
import { readErrorReason } from "../config/index.ts";

/** The command line itself was wrong: exit code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** The command failed. The exit code is 1, and the message is one line with a remedy. */
export class CommandFailed extends Error {
  override readonly name = "CommandFailed";
  /** The HTTP response that caused the failure. Set only by the clients of Consul's and etcd's APIs. */
  readonly response: FailedResponse | undefined;

  constructor(message: string, response?: FailedResponse) {
    super(message);
    this.response = response;
  }
}

export interface FailedResponse {
  readonly status: number;
  readonly body: string;
}

export function failedResponseOf(cause: unknown): FailedResponse | undefined {
  return cause instanceof CommandFailed ? cause.response : undefined;
}

/** The agent did not respond. A retry may succeed. */
export class Unreachable extends CommandFailed {}

/** The token is invalid, or lacks a permission. */
export class Denied extends CommandFailed {}

export function unreadable(file: string, cause: unknown): CommandFailed {
  return new CommandFailed(`Cannot read ${file}: ${readErrorReason(cause)}`);
}

/** Runs a file system read. @throws CommandFailed that names the path and the cause */
export function readOrFail<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw unreadable(file, cause);
  }
}

/** Unwraps the result of a file reader of `src/config`. @throws CommandFailed */
export function valueOrFail<T>(read: Result<T, string>): T {
  if (read.ok) return read.value;
  throw new CommandFailed(read.error);
}
