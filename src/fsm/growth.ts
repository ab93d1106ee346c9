import type { AclSubject, Authored } from "./authored.ts";
import type { BareCommand } from "./commands.ts";

/** To whom a change of the state's size is attributed. Without both fields, no token has made it. */
export interface Writer {
  /** The accessor ID of the token, which may have been deleted since. */
  readonly by?: string | undefined;
  /** Of a login, or of the token that one made. */
  readonly subject?: AclSubject | undefined;
  /** The token has written nothing: results of its idempotency keys have expired. */
  readonly isExpiry?: true;
}

/** `bytes` is the change of `stateBytes()`. */
export type GrowthListener = (writer: Writer, bytes: number) => void;

const NOBODY: Writer = {};

export function writerOf({
  command,
  author,
}: {
  readonly command: BareCommand;
  readonly author: Authored | undefined;
}): Writer {
  if (command.kind === "acl-login") return { subject: { method: command.method, name: command.subject } };
  return author ?? NOBODY;
}
