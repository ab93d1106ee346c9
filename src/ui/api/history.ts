import { KEY_CHANGE } from "./cluster.ts";
import { authored, CHANGE_TIME, flag, list, nullable, number, object, or, text, type Decoder } from "./decode.ts";
import { requestJson, withQuery } from "./request.ts";

export interface TimeRange {
  /** A date, or a duration ago such as `24h`. */
  readonly since: string;
  /** Undefined: now. */
  readonly until: string | undefined;
}

const DIFFERENCES = object({ differences: list(KEY_CHANGE), next: or(text, ""), since: number, until: number });
export type Differences = ReturnType<typeof DIFFERENCES>;

/** Keys that differ between two points in time, starting at the key `from`. @throws RequestError `forgotten` */
export async function readDifferences(
  { since, until, prefix, from }: TimeRange & { readonly prefix: string; readonly from: string | undefined },
  signal: AbortSignal,
): Promise<Differences> {
  const query = { since, until, prefix, from, differences: true, brief: true, limit: 500 } as const;
  return readReadable(withQuery("/changes", query), DIFFERENCES, signal);
}

/** Asks for the keys that the token may read. */
async function readReadable<T>(path: string, decoder: Decoder<T>, signal: AbortSignal): Promise<T> {
  return requestJson(`${path}&readable=true`, decoder, { signal });
}

const OTHERS = object({ differences: list(object({ of: text, name: text, was: text, now: text })) });
export type OtherDifference = ReturnType<typeof OTHERS>["differences"][number];

/** A side of a difference, with the API's `here` and `gone` in the catalog's terms. */
export function presenceText(side: string): string {
  return side === "here" ? "registered" : side === "gone" ? "deregistered" : side;
}

/** Services and machines that differ. */
export async function readOtherDifferences(
  { since, until }: TimeRange,
  signal: AbortSignal,
): Promise<readonly OtherDifference[]> {
  const query = { since, until, differences: true, kind: "services" } as const;
  return (await requestJson(withQuery("/changes", query), OTHERS, { signal })).differences;
}

const EVERY = object({
  changes: list(
    authored({
      of: text,
      name: text,
      instance: or(text, ""),
      kind: text,
      text: or(text, ""),
      was: or(nullable(text), null),
      now: or(nullable(text), null),
      lines: or(number, 1),
      binary: or(flag, false),
      erased: or(flag, false),
      dropped: or(flag, false),
      ...CHANGE_TIME,
      modify_index: number,
    }),
  ),
  next: or(nullable(number), null),
});
export type LoggedChange = ReturnType<typeof EVERY>["changes"][number];

export interface ChangeLogQuery extends TimeRange {
  readonly kind: string;
  /** A substring of the name, the value or the author. */
  readonly filter: string;
}

/** Changes of all kinds, newest first. `next` is the `until` of the next page. */
export async function readChangeLog(
  { since, until, kind, filter }: ChangeLogQuery,
  signal: AbortSignal,
): Promise<ReturnType<typeof EVERY>> {
  const query = { since, until, kind, filter: filter === "" ? undefined : filter, limit: 200 };
  return readReadable(withQuery("/changes", query), EVERY, signal);
}

const count: Decoder<readonly [at: number, kind: string, count: number]> = (value, at) => {
  const parts = Array.isArray(value) ? value : [];
  return [number(parts[0], at), text(parts[1], at), number(parts[2], at)];
};
const COUNTS = object({ counts: list(count), begun: nullable(text) });
export type Counts = ReturnType<typeof COUNTS>;

/** The number of changes per ten minutes. */
export async function readCounts(since: string, signal: AbortSignal): Promise<Counts> {
  return requestJson(withQuery("/changes", { counts: true, since }), COUNTS, { signal });
}

const REVERTED = object({
  reverted: number,
  created: number,
  changed: number,
  deleted: number,
  skipped: list(object({ key: text, reason: text })),
  undo: or(object({ to: number, until: number }), undefined),
  next: or(text, undefined),
});
export type Reverted = ReturnType<typeof REVERTED>;

/** Reverts all keys under a prefix to the index `to`, page by page. Those that changed after `until` are skipped. */
export async function revertPrefix(
  { prefix, to, until }: { readonly prefix: string; readonly to: number; readonly until: number },
  isDryRun = false,
): Promise<Reverted> {
  const read = async (from: string | undefined): Promise<Reverted> => {
    const query = { prefix, revert: to, until, limit: 2000, from, dry_run: isDryRun || undefined };
    return requestJson(withQuery("/kv/", query), REVERTED, { method: "PUT", timeoutMs: 120_000 });
  };
  let all = await read(undefined);
  while (all.next !== undefined) {
    const page = await read(all.next);
    all = {
      reverted: all.reverted + page.reverted,
      created: all.created + page.created,
      changed: all.changed + page.changed,
      deleted: all.deleted + page.deleted,
      skipped: [...all.skipped, ...page.skipped],
      undo: all.undo && page.undo ? { to: all.undo.to, until: page.undo.until } : (all.undo ?? page.undo),
      next: page.next,
    };
  }
  return all;
}
