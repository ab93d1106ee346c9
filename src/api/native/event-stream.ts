import { ApiError, badRequest, type ApiRequest } from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";

export const WATCH_PATH = "/watch";
export const EVENTS = "text/event-stream; charset=utf-8";

/** nginx buffers responses by default, which would delay the events of a stream. */
export const EVENT_HEADERS = { "X-Accel-Buffering": "no" } as const;

/** How long a browser waits before it reconnects. */
const RETRY_MS = 1000;

/** JSON has no line breaks, so one data line is enough. `id` undefined: the client keeps its last event ID. */
export function event(name: string, id: string | undefined, data: Readonly<Record<string, unknown>>): string {
  return `event: ${name}\n${id === undefined ? "" : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/**
 * For a browser's watch that fails temporarily: a stream that ends at once. An `EventSource` reconnects after the end
 * of a stream, but never after a status other than 200. It is recognized by accepting only events. Undefined: respond
 * with the error itself.
 */
export function errorAsEvent(
  { code, status, message }: Pick<ApiError, "code" | "status" | "message">,
  request: ApiRequest,
  path: string,
): string | undefined {
  const isTemporary = status === 503 || status === 429 || status === 504;
  if (!isTemporary || path !== WATCH_PATH || request.headers.get("accept") !== "text/event-stream") return undefined;
  return `retry: ${RETRY_MS}\n${event("end", undefined, { error: code, message })}`;
}

/** A position in the sequence of all changes. */
export interface Position {
  readonly index: LogIndex;
  /** The last change of this entry that was sent; absent: all of them were. */
  readonly sub?: number;
}

/**
 * The ID of an event, such as `12.0@LINEAGE`. It names its lineage, because indexes of different lineages cannot be
 * compared. An empty `lineage` is left out.
 */
export function eventId({ index, sub }: Position, lineage: string): string {
  const position = sub === undefined ? String(index) : `${index}.${sub}`;
  return lineage === "" ? position : `${position}@${lineage}`;
}

/**
 * Undefined: the ID belongs to another lineage. An ID without a lineage, such as a plain index, matches any.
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
