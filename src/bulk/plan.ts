// Makes the steps of each kind of change. What a plan leaves out goes to the run or to `onSkipped`.
import { sourceHold, targetHold } from "../base/held-keys.ts";
import { keyBytes } from "../base/key-bytes.ts";
import { printable } from "../base/user-text.ts";
import { isSameEntry, type Found, type Stored } from "./entry.ts";
import { BulkError } from "./error.ts";
import type { Effect, Run, Skipped, Step } from "./run.ts";

export type Many<Item> = AsyncIterable<Item> | Iterable<Item>;

/** A step whose effect is known, and that holds only while its key is unchanged. */
export type PlannedStep = Step & { readonly index: number; readonly effect: "created" | "changed" | "deleted" };

export interface Comparison {
  /** Deletions come last, so that an interruption does not lose a key that was only renamed. */
  readonly steps: readonly PlannedStep[];
  readonly skipped: readonly Skipped[];
  readonly unchanged: number;
}

export interface Transfer {
  /** Two keys, or two prefixes. */
  readonly from: string;
  readonly to: string;
  readonly isPrefix: boolean;
  readonly isMove: boolean;
  readonly mayOverwrite: boolean;
}

/** Why a copy of a key must not be stored: it would outlive its holder or its TTL. Undefined: it is data. */
export function uncarried(found: Found | Stored): Skipped | undefined {
  const { key } = found.entry;
  const hold = sourceHold(found.state);
  if (hold !== undefined) return { key, ...hold };
  return "isExpiring" in found && found.isExpiring ? { key, reason: "unknown_ttl" } : undefined;
}

/** The keys whose values are data. */
export async function* carried<One extends Found>(
  all: Many<One>,
  onSkipped: (skipped: Skipped) => void,
): AsyncGenerator<One> {
  for await (const found of all) {
    const skip = uncarried(found);
    if (skip === undefined) yield found;
    else onSkipped(skip);
  }
}

/** An import has no conditions, as they need the permission to read. */
export async function* importSteps(all: Many<Found & { place: string }>, run: Run): AsyncGenerator<Step> {
  for await (const { entry, place } of carried(all, (one) => run.skip(one)))
    yield { key: entry.key, wanted: entry, place };
}

/**
 * Ties the steps to what a user was shown, so that a key that changes afterwards is not written. `effects`: those of
 * `check`, for each key's first step. `current`: the keys that it found to change.
 */
export async function* asShown(
  steps: Many<Step>,
  effects: ReadonlyMap<string, Effect>,
  current: readonly Stored[],
): AsyncGenerator<Step> {
  const [stored, begun] = [new Map(current.map((one) => [one.entry.key, one])), new Set<string>()];
  for await (const step of steps) {
    const { index = 0, entry: old } = stored.get(step.key) ?? {};
    if (begun.has(step.key)) yield step;
    else yield effects.get(step.key) === "unchanged" ? { ...step, effect: "unchanged" } : { ...step, index, old };
    begun.add(step.key);
  }
}

/** The steps that turn the current keys into the wanted ones. */
export async function compare(current: Many<Stored>, all: Iterable<Found>): Promise<Comparison> {
  const missing = new Map(Array.from(all, (one) => [one.entry.key, one]));
  const [writes, deletions, skipped]: [PlannedStep[], PlannedStep[], Skipped[]] = [[], [], []];
  let unchanged = 0;
  for await (const { entry, state, index, isExpiring } of current) {
    const { key } = entry;
    const found = missing.get(key);
    missing.delete(key);
    const isSame = found !== undefined && !isExpiring && isSameEntry(entry, found.entry);
    const hold = (found && uncarried(found)) ?? (isSame ? undefined : targetHold(state, found?.state));
    if (hold !== undefined) skipped.push({ key, ...hold });
    else if (isSame) unchanged += 1;
    else if (found === undefined) deletions.push({ key, wanted: undefined, effect: "deleted", index });
    else writes.push({ key, wanted: found.entry, effect: "changed", index });
  }
  for await (const { entry } of carried(missing.values(), (one) => skipped.push(one)))
    writes.push({ key: entry.key, wanted: entry, effect: "created", index: 0 });
  return { steps: [...writes, ...deletions], skipped, unchanged };
}

/** An explicit deletion spares no lock. `final` gets the keys that an undo cannot bring back. */
export function deleteSteps(all: readonly Stored[], final: Skipped[]): readonly Step[] {
  return all.map((found) => {
    const [{ entry, index }, skip] = [found, uncarried(found)];
    if (skip !== undefined) final.push(skip);
    return { key: entry.key, wanted: undefined, effect: "deleted", index, old: skip === undefined ? entry : undefined };
  });
}

/** Why the names of a copy or move cannot work. Undefined: they can. */
export function transferProblem({ from, to, isPrefix }: Transfer): string | undefined {
  if (from === to) return "The old and the new name are the same";
  return isPrefix && to.startsWith(from) ? `${to} is inside ${from}` : undefined;
}

/** `sources`: the key or the keys at `from`, in byte order. @throws BulkError */
export async function* transferSteps(
  sources: Many<Stored>,
  { from, to, isPrefix, isMove, mayOverwrite }: Transfer,
  run: Run,
): AsyncGenerator<Step> {
  // In a move from a/b/ to a/, targets under a/b/ that are written before a key of that name is moved.
  const early = new Set<string>();
  for await (const { entry, state, index } of carried(sources, (one) => run.skip(one))) {
    const key = to + entry.key.slice(from.length);
    if (early.has(entry.key))
      throw new BulkError(
        printable(`${entry.key} would be overwritten before it is moved. Move ${from} to an unused prefix first`),
      );
    const hold = isMove ? targetHold(state, undefined) : undefined;
    if (hold !== undefined) {
      run.skip({ key: entry.key, reason: hold.reason, isFailure: state.session !== undefined });
      continue;
    }
    const isOverlap = isMove && isPrefix && key.startsWith(from);
    const isFreed = isOverlap && isBefore(keyBytes(key), keyBytes(entry.key));
    if (isOverlap && !isFreed) early.add(key);
    // If the step that frees a name is skipped, its key must not be overwritten.
    const condition = mayOverwrite && !isFreed ? undefined : 0;
    yield { key, wanted: { ...entry, key }, index: condition, isFreed, source: isMove ? { entry, index } : undefined };
  }
}

function isBefore(a: Uint8Array, b: Uint8Array): boolean {
  const at = a.findIndex((byte, position) => byte !== b[position]);
  return at === -1 ? a.length < b.length : (a[at] ?? 0) < (b[at] ?? -1);
}
