import type { Routed, Stage } from "../api.ts";
import { fullResponse, type ApiResponse } from "../light.ts";

const EVENT_STREAM = "text/event-stream";

/** Limits the blocking queries and watches that one client address has open at the same time. */
export class BlockingRequestLimit {
  readonly #limits: { readonly addressWatchersMax: number };
  readonly #waiting = new Map<string, number>();

  constructor(limits: { readonly addressWatchersMax: number }) {
    this.#limits = limits;
  }

  get isOff(): boolean {
    return this.#limits.addressWatchersMax === 0;
  }

  /** Counts the request until its response has ended. Undefined: the client has reached its limit. */
  run(client: string, next: Stage, routed: Routed): Response | Promise<Response> | undefined {
    const count = this.#waiting.get(client) ?? 0;
    if (count >= this.#limits.addressWatchersMax) return undefined;
    this.#waiting.set(client, count + 1);
    const end = (): void => this.#end(client);
    const finish = (given: ApiResponse): Response => {
      const response = fullResponse(given);
      const isStream =
        routed.endpoint?.isStream === true || response.headers.get("content-type")?.startsWith(EVENT_STREAM) === true;
      const body = isStream && response.ok ? response.body : null;
      if (body !== null) return new Response(untilEnded(body, end), response);
      end();
      return response;
    };
    // The stages behind this one turn every failure into a response.
    const response = next(routed);
    return response instanceof Promise ? response.then(finish) : finish(response);
  }

  #end(client: string): void {
    const count = this.#waiting.get(client) ?? 0;
    if (count > 1) this.#waiting.set(client, count - 1);
    else this.#waiting.delete(client);
  }
}

/** The same stream. `end` is called once, when it is over or when the client disconnects. */
function untilEnded(stream: ReadableStream<Uint8Array>, end: () => void): ReadableStream<Uint8Array> {
  const reader = stream.getReader();
  reader.closed.then(end, end);
  return new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        const { value } = await reader.read();
        if (value === undefined) controller.close();
        else controller.enqueue(value);
      },
      cancel: async (reason) => reader.cancel(reason),
    },
    { highWaterMark: 0 },
  );
}
