import type { ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { CopyRecord } from "./copy-record.ts";

/** Konsul, and what is known of the copying. */
export interface Copying {
  readonly to: ConsulClient;
  readonly record: CopyRecord;
  /** Says how far the command is. */
  progress: string;
  /** Differences between the old cluster and Konsul, printed at the end. Each is one sentence. */
  readonly differences: string[];
  /** What could not be copied, with the reasons. */
  readonly failures: string[];
}

/** Both ends of a move away from Consul. */
export interface Move extends Copying {
  readonly from: ConsulClient;
}

/** Copies one thing. A refusal is noted, and the others go on. @throws Unreachable */
export async function attempt(move: Copying, what: string, copy: () => Promise<unknown>): Promise<boolean> {
  try {
    await copy();
    return true;
  } catch (cause) {
    if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    move.failures.push(`${what} was not copied: ${cause.message}`);
    return false;
  }
}

/** Notes a difference that several things share, with the first of their names. */
export function noteAll({ differences }: Copying, names: readonly string[], sentence: string): void {
  if (names.length === 0) return;
  const some = names
    .toSorted()
    .slice(0, 3)
    .map((name) => JSON.stringify(name));
  differences.push(`${names.length} ${sentence}: ${some.join(", ")}${names.length > 3 ? ", …" : ""}`);
}
