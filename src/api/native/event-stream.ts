import type { ApiRequest, ApiError } from "../../app/index.ts";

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

/** For a browser's watch that fails temporarily: a stream that ends at once. An `EventSource` reconnects after the end of
 * a stream, but never after a status other than 200. It is recognized by accepting only events. Undefined: respond with
 * the error itself.
 */
export function endInsteadOf(
  { code, status, message }: Pick<ApiError, "code" | "status" | "message">,
  request: ApiRequest,
  path: string,
): string | undefined {
  const isTemporary = status === 503 || status === 429 || status === 504;
  if (!isTemporary || path !== WATCH_PATH || request.headers.get("accept") !== "text/event-stream") return undefined;
  return `retry: ${RETRY_MS}\n${event("end", undefined, { error: code, message })}`;
}
