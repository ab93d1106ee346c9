import type { Command } from "./command.ts";
import { COMMANDS } from "./commands.ts";

// The `consul` commands are too slow to load for their flags' names. A test compares these lists with them.
const OTHER_FLAGS = `help version no-color dc base64 ca-file ca-path modify-index namespace partition session stale
  accessor-id append-filename child-exit-code config-format detailed expanded filter format kind kvdepth kvdetails
  kvfilter monitor-retry n near pass-stdin passingonly policy-id policy-name prune role-id role-name rules secret self
  separator shell socket state tagged-address tags try verbose wan`.split(/\s+/);

/** Whether the positional argument at `position` is really a flag of `konsul` or `consul`, written with one dash. */
export function isOneDashFlag(command: Command, word: string, position: number): boolean {
  const name = /^-([a-z][^=]*)/.exec(word)?.[1];
  if (name === undefined) return false;
  const { positionals } = command;
  // These are another program's flags, as in `konsul lock job find . -name core`.
  if (position >= positionals.length && positionals.at(-1)?.name === "-- COMMAND") return false;
  // A script stores any value, and must not fail by its data.
  if (positionals[position]?.name === "VALUE") return false;
  return OTHER_FLAGS.includes(name) || COMMANDS.some(({ flags }) => flags.some((flag) => flag.name === name));
}
