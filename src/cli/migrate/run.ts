import type { ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { Datacenter } from "./acl-scope.ts";
import type { CopyRecord } from "./copy-record.ts";

/** The destination, and the state of one run. */
export interface Run {
  readonly to: ConsulClient;
  readonly record: CopyRecord;
  /** The progress line. */
  progress: string;
  /** Differences between the old cluster and Konsul, printed at the end. Each is one sentence. */
  readonly differences: string[];
  /** What could not be copied, with the reasons. */
  readonly failures: string[];
}

/** A migration from Consul. */
export interface Migration extends Run {
  readonly from: ConsulClient;
  readonly datacenter: Datacenter;
}

/** Copies one item. A rejection is recorded, and the run continues. @throws Unreachable */
export async function attempt(migration: Run, what: string, copy: () => Promise<unknown>): Promise<boolean> {
  const outcome = await orRejection(copy());
  if (outcome instanceof CommandFailed) migration.failures.push(`${what} was not copied: ${outcome.message}`);
  return !(outcome instanceof CommandFailed);
}

/** The result, or the rejection with which the run can continue. @throws Unreachable */
export async function orRejection<T>(work: Promise<T>): Promise<T | CommandFailed> {
  try {
    return await work;
  } catch (cause) {
    if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    return cause;
  }
}

export function* groupsOf<T>(items: readonly T[], count: number): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += count) yield items.slice(at, at + count);
}

/** Names all items that were not copied for one reason. */
export function leftOut(names: readonly string[], noun: string, reason: string): string {
  return listed(names, `${noun}{|s} {was|were} not copied (${reason})`);
}

/** The count and the words after it, in which `{one|many}` stands for the form that agrees with the count. */
export function counted(count: number, words: string): string {
  return `${count} ${inflected(count, words)}`;
}

export function inflected(count: number, words: string): string {
  return words.replaceAll(/\{([^{|]*)\|([^}]*)\}/g, count === 1 ? "$1" : "$2");
}

/** Records a difference that several items share, with the first few names. `sentence` is as for `counted`. */
export function addDifference({ differences }: Run, names: readonly string[], sentence: string, shownMax = 3): void {
  if (names.length > 0) differences.push(listed(names, sentence, shownMax));
}

/** The count, the sentence, and the names. */
export function listed(names: readonly string[], sentence: string, shownMax = Infinity): string {
  const some = names
    .toSorted()
    .slice(0, shownMax)
    .map((name) => JSON.stringify(name));
  return `${counted(names.length, sentence)}: ${some.join(", ")}${names.length > shownMax ? ", …" : ""}`;
}
