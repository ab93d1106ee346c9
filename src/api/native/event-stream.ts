import type { ApiError } from "../../app/index.ts";

export const WATCH_PATH = "/watch";
export const EVENTS = "text/event-stream; charset=utf-8";

/** nginx gathers answers before it sends them on, and would hold back the events of a stream. */
export const EVENT_HEADERS = { "X-Accel-Buffering": "no" } as const;

/** A browser that is to come back waits for this long. */
const RETRY_MS = 1000;

/** JSON holds no line break, so one data line is enough. `id` undefined: the reader keeps the one it has. */
export function event(name: string, id: string | undefined, data: Readonly<Record<string, unknown>>): string {
  return `event: ${name}\n${id === undefined ? "" : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/**
 * For a browser's watch that is refused only for now: a stream that ends at once. An `EventSource` comes back after the
 * end of a stream, but never after another status than 200. It alone accepts nothing but events. Undefined: the refusal
 * itself is the answer.
 */
export function endInsteadOf(
  { code, status, message }: Pick<ApiError, "code" | "status" | "message">,
  request: Request,
  path: string,
): string | undefined {
  const isForNow = status === 503 || status === 429 || status === 504;
  if (!isForNow || path !== WATCH_PATH || request.headers.get("accept") !== "text/event-stream") return undefined;
  return `retry: ${RETRY_MS}\n${event("end", undefined, { error: code, message })}`;
}
