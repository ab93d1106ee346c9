import type { ApiError } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import type { RouteTraits } from "./endpoint.ts";

const NEWLINE = 0x0a;

/**
 * Ends a forwarded stream of server-sent events that breaks off as its route would. `cause` gives the error for the
 * last event; without one, the stream stays broken.
 */
export function withLastEvent(
  response: Response,
  { lastEvent }: RouteTraits,
  cause: () => ApiError | undefined,
): Response {
  if (lastEvent === undefined || !response.ok || response.body === null) return response;
  const body: ReadableStream<Uint8Array> = response.body;
  const reader = body.getReader();
  let isBetweenEvents = true;
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    try {
      const { value } = await reader.read();
      if (value === undefined) return controller.close();
      isBetweenEvents = value.at(-1) === NEWLINE && value.at(-2) === NEWLINE;
      controller.enqueue(value);
    } catch {
      const error = cause();
      // The runtime would print a reason to stderr.
      if (error === undefined) return controller.error();
      if (isBetweenEvents) controller.enqueue(utf8(lastEvent(error)));
      controller.close();
    }
  };
  return new Response(
    new ReadableStream({ pull, cancel: async () => reader.cancel() }, { highWaterMark: 0 }),
    response,
  );
}
