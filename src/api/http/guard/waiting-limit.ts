/** Limits how many reads of one client address may wait for a change at the same time. */
export class WaitingLimit {
  readonly #limits: { readonly addressWatchersMax: number };
  readonly #waiting = new Map<string, number>();

  constructor(limits: { readonly addressWatchersMax: number }) {
    this.#limits = limits;
  }

  get isOff(): boolean {
    return this.#limits.addressWatchersMax === 0;
  }

  /** The answer to a read that may wait; undefined: the client has reached its limit. */
  answer(client: string, read: () => Response | Promise<Response>): Response | Promise<Response> | undefined {
    const count = this.#waiting.get(client) ?? 0;
    if (count >= this.#limits.addressWatchersMax) return undefined;
    const answer = read();
    if (answer instanceof Response) return answer;
    this.#waiting.set(client, count + 1);
    const end = (): void => this.#end(client);
    return answer.then(
      (response) => {
        const { body } = response;
        if (body !== null && response.headers.get("content-type") === EVENTS)
          return new Response(untilEnded(body, end), response);
        end();
        return response;
      },
      (cause: unknown) => {
        end();
        throw cause;
      },
    );
  }

  #end(client: string): void {
    const count = this.#waiting.get(client) ?? 0;
    if (count > 1) this.#waiting.set(client, count - 1);
    else this.#waiting.delete(client);
  }
}

/** The same stream. `end` is called once, when it is over or when the client goes away. */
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

/**
 * Whether a request may wait for a change: a watch does, and in both APIs a read that names the index or the hash that
 * its client knows.
 */
export function mayWait({ pathname, search }: { readonly pathname: string; readonly search: string }): boolean {
  return pathname === WATCH_PATH || /[?&](?:index|hash)=/.test(search);
}

/** The route whose answers are events. */
export const WATCH_PATH = "/watch";

export const EVENTS = "text/event-stream; charset=utf-8";
