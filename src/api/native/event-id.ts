import { ApiError, badRequest } from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";

/** A place in the order of all changes. */
export interface Position {
  readonly index: LogIndex;
  /** Of the last change that was sent of this entry; without it: all of them were. */
  readonly sub?: number;
}

/**
 * The id of an event, such as `12.0@LINEAGE`. Indexes of another lineage mean nothing here, so the id names its own;
 * empty: it names none.
 */
export function eventId({ index, sub }: Position, lineage: string): string {
  const place = sub === undefined ? String(index) : `${index}.${sub}`;
  return lineage === "" ? place : `${place}@${lineage}`;
}

/**
 * Undefined: the id belongs to another lineage. Ids without one, as release 0.1.0 gives them, belong to every one.
 * @throws ApiError that names the parameter
 */
export function positionOf(name: string, text: string, lineage: string): Position | undefined {
  const match = /^(\d{1,16})(?:\.(\d{1,9}))?(?:@([\w.]{1,64}))?$/.exec(text);
  if (match === null) throw badRequest(name, `must be the id of an event, such as 12.0: it is "${text}"`);
  const [, place, sub, known = lineage] = match;
  const index = Number(place);
  if (!Number.isSafeInteger(index)) throw new ApiError("bad_request", `${name} is out of range`);
  if (known !== lineage) return undefined;
  return sub === undefined ? { index } : { index, sub: Number(sub) };
}
