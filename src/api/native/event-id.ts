import { ApiError, badRequest } from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";

/** A position in the sequence of all changes. */
export interface Position {
  readonly index: LogIndex;
  /** The last change of this entry that was sent; absent: all of them were. */
  readonly sub?: number;
}

/** The ID of an event, such as `12.0@LINEAGE`. It names its lineage, because indexes of different lineages cannot be
 * compared. An empty `lineage` is left out.
 */
export function eventId({ index, sub }: Position, lineage: string): string {
  const position = sub === undefined ? String(index) : `${index}.${sub}`;
  return lineage === "" ? position : `${position}@${lineage}`;
}

/**
 * Undefined: the ID belongs to another lineage. An ID without a lineage, as release 0.1.0 issues them, matches any.
 * @throws ApiError that names the parameter
 */
export function positionOf(name: string, text: string, lineage: string): Position | undefined {
  const match = /^(\d{1,16})(?:\.(\d{1,9}))?(?:@([\w.]{1,64}))?$/.exec(text);
  if (match === null) throw badRequest(name, `must be an event ID, such as 12.0: it is "${text}"`);
  const [, digits, sub, known = lineage] = match;
  const index = Number(digits);
  if (!Number.isSafeInteger(index)) throw new ApiError("bad_request", `${name} is out of range`);
  if (known !== lineage) return undefined;
  return sub === undefined ? { index } : { index, sub: Number(sub) };
}
