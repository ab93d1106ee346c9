import type { Command, ParsedArgs } from "../command.ts";

/** A process runs one command, and its errors are worded in places that do not know it. */
let isOffered = false;

/** The flags that do not go with `--stale`, and the flag itself. */
const EXCLUDING = ["stale", "consistent", "cache"];

/** Notes whether the command reads keys, and could still be given `--stale`. */
export function noteStaleFlag({ path, flags }: Command, args: ParsedArgs): void {
  const readsKeys = path[0] === "kv" || path[0] === "watch";
  isOffered = readsKeys && flags.some(({ name }) => name === "stale") && !EXCLUDING.some((name) => args.has(name));
}

/** Ends the message of an error with this code. */
export function staleAdvice(code: string): string {
  return isOffered && code === "no_leader" ? ". To read without a quorum, add --stale" : "";
}
