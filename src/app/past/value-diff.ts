import { characterStart, isSameBytes, withoutEqualEnds } from "../../base/index.ts";
import { CHARACTERS_BEFORE_MATCH, TEXT_MAX, textOf } from "../keys/value-text.ts";
import type { PastRow } from "./past-row.ts";

/** A one-line diff of a value: the first removed line and the first added one. */
export interface ValueDiff {
  /** Null: the key did not exist. */
  readonly was: string | null;
  /** Null: the key was deleted. */
  readonly now: string | null;
  /** How many lines differ. 0: the text is the same. */
  readonly lines: number;
  /** One of the values is not text. */
  readonly binary?: true;
  /** One of the values is missing, and its side is empty. */
  readonly erased?: true;
  /** It is missing because the history had no room for it. */
  readonly dropped?: true;
  /** What else differs, if both versions are known. Missing: nothing. */
  readonly attributes?: readonly Attribute[];
}

type Attribute = "flags" | "ttl_set" | "ttl_removed";

export function diffValues(before: PastRow, after: PastRow): ValueDiff {
  const [old, young] = [textIn(before), textIn(after)];
  const binary = old === undefined || young === undefined;
  const [gone, come] = binary ? [[], []] : changedLines(old.split("\n"), young.split("\n"));
  const [was = "", now = ""] = [gone[0], come[0]].map((line = "") => line.replaceAll(/\s+/g, " "));
  const from = excerptStart(was, now);
  return {
    was: before === undefined ? null : excerpt(was, from),
    now: after === undefined ? null : excerpt(now, from),
    lines: binary ? 1 : Math.max(gone.length, come.length, Number(old !== young)),
    ...(binary ? { binary } : {}),
    ...(typeof before === "string" || typeof after === "string" ? { erased: true } : {}),
    ...(before === "dropped" || after === "dropped" ? { dropped: true } : {}),
    ...changedAttributes(before, after),
  };
}

function changedAttributes(before: PastRow, after: PastRow): Pick<ValueDiff, "attributes"> {
  if (typeof before !== "object" || typeof after !== "object") return {};
  const attributes: Attribute[] = [];
  if (before.flags !== after.flags) attributes.push("flags");
  if (before.lease !== after.lease) attributes.push(after.lease === undefined ? "ttl_removed" : "ttl_set");
  return attributes.length === 0 ? {} : { attributes };
}

/** Whether the diff of an overwritten key omits nothing: its texts are the whole values, and only the value differs. */
export function isWholeDiff({ was, now, lines }: ValueDiff, before: PastRow, after: PastRow): boolean {
  if (typeof before !== "object" || typeof after !== "object") return false;
  const isPlain =
    before.flags === after.flags && (before.lock ?? after.lock ?? before.lease ?? after.lease) === undefined;
  // Equal texts may differ in a byte order mark.
  const isSame = lines === 0 && isSameBytes(before.value, after.value);
  return isPlain && (isSame || (isAllOf(before.value, was) && isAllOf(after.value, now)));
}

function isAllOf(value: Uint8Array, text: string | null): boolean {
  return text !== null && Buffer.byteLength(text) === value.length && text === textOf(value);
}

/** Where the excerpts of two lines begin, so that they show the first difference. */
function excerptStart(was: string, now: string): number {
  let same = 0;
  while (same < was.length && was[same] === now[same]) same += 1;
  const isHidden = Math.max(was.length, now.length) > TEXT_MAX && same > TEXT_MAX - CHARACTERS_BEFORE_MATCH;
  return isHidden ? characterStart(was, same - CHARACTERS_BEFORE_MATCH) : 0;
}

/** An ellipsis marks each omission. */
function excerpt(line: string, from: number): string {
  const rest = from === 0 ? line : `…${line.slice(from)}`;
  return rest.length <= TEXT_MAX ? rest : `${rest.slice(0, characterStart(rest, TEXT_MAX - 1))}…`;
}

/** Undefined: it is not text. */
function textIn(row: PastRow): string | undefined {
  return typeof row === "object" ? textOf(row.value) : "";
}

type Lines = readonly string[];

/** The lines that only the old text has, and those that only the new one has. */
function changedLines(old: Lines, young: Lines): readonly [Lines, Lines] {
  const { was, now } = withoutEqualEnds(old, young);
  return [without(was, now), without(now, was)];
}

function without(lines: Lines, others: Lines): Lines {
  const left = new Map<string, number>();
  for (const line of others) left.set(line, (left.get(line) ?? 0) + 1);
  return lines.flatMap((line) => {
    const rest = left.get(line) ?? 0;
    left.set(line, rest - 1);
    return rest > 0 ? [] : [line.trim()];
  });
}
