import { EMPTY_BYTES, PROGRESS_BYTES, type Clock, type PortBudget } from "../../../base/index.ts";
import type { Connection } from "../../../transport/index.ts";
import { IncomingBody, OutgoingBody } from "../../protocol/bodies.ts";
import type { MessageOf, StreamMessage } from "../../protocol/messages.ts";

/** Longer responses are sent in parts. */
const WHOLE_BYTES_MAX = 1024 * 1024;
/** While a client agent has this much to read, its large reads are refused. */
const UNREAD_BYTES_MAX = 24 * 1024 * 1024;

export interface RequestReceiverOptions {
  readonly clock: Pick<Clock, "defer">;
  /** Missing: there are none. */
  readonly limits?:
    | { readonly budget: PortBudget; readonly connection: Pick<Connection, "remote" | "queuedBytes"> }
    | undefined;
  readonly send: (message: StreamMessage) => boolean;
  /** Handles a request of the client agent's clients. */
  readonly fetch: (request: Request) => Response | Promise<Response>;
  /** The index of the catalog's last change. */
  readonly registryIndex: () => number;
  readonly stateIndex: () => number;
}

interface RunningRequest {
  readonly isRead: boolean;
  readonly abort: AbortController;
  readonly received: IncomingBody | undefined;
  sent: OutgoingBody | undefined;
}

/** The server's side of the requests that a client agent forwards. */
export class RequestReceiver {
  readonly #options: RequestReceiverOptions;
  readonly #running = new Map<number, RunningRequest>();

  constructor(options: RequestReceiverOptions) {
    this.#options = options;
  }

  /** Ignores messages of other kinds. */
  onMessage(message: StreamMessage): void {
    if (message.kind === "request") void this.#handle(message);
    else if (message.kind === "part") this.#running.get(message.number)?.received?.take(message.body, message.hasMore);
    else if (message.kind === "read") this.#running.get(message.number)?.sent?.onRead();
    else if (message.kind === "cancel") this.#end(message.number);
  }

  /** A request that may write has no response yet. */
  get hasPendingWrite(): boolean {
    return this.#running.values().some(({ isRead, sent }) => !isRead && sent === undefined);
  }

  /** Aborts all requests, since the connection has closed. */
  endAll(): void {
    for (const number of this.#running.keys()) this.#end(number);
  }

  async #handle({ number, method, path, headers, body, hasMore }: MessageOf<"request">): Promise<void> {
    const { send, fetch, limits } = this.#options;
    const abort = new AbortController();
    const received = hasMore
      ? new IncomingBody({
          onRead: () => void send({ kind: "read", number }),
          onCancel: () => void send({ kind: "cancel", number }),
        })
      : undefined;
    received?.take(body, true);
    const answered: RunningRequest = { isRead: method === "GET", abort, received, sent: undefined };
    this.#running.set(number, answered);
    const given: [string, string][] = headers.map(([name, value]) => [name, value]);
    const content = received?.stream ?? (body.length === 0 ? undefined : Buffer.from(body));
    const sent = content === undefined ? {} : { body: content };
    const request = new Request(`http://machine${path}`, { method, headers: given, signal: abort.signal, ...sent });
    const streams = limits?.budget.streams;
    const claim = streams?.take({ address: limits?.connection.remote ?? "", evict: () => undefined });
    try {
      const isRefused = streams !== undefined && claim === undefined;
      await this.#reply(number, answered, isRefused ? refusal(streams.refusal) : await fetch(request));
    } catch {
      // The application turns its failures into responses, so only a body can fail here.
      send({ kind: "broken", number });
    }
    claim?.release();
    this.#running.delete(number);
  }

  async #reply(number: number, answered: RunningRequest, response: Response): Promise<void> {
    const { send, clock, registryIndex, stateIndex } = this.#options;
    const { status, headers } = response;
    const indexes = { index: registryIndex(), stateIndex: stateIndex() };
    const head = { kind: "answer", number, status, headers: [...headers], ...indexes } as const;
    const body: ReadableStream<Uint8Array> = response.body ?? new Response("").body ?? new ReadableStream();
    const begun = await beginning(body, clock);
    const { limits } = this.#options;
    const isLargeRead = answered.isRead && begun.isWhole && begun.bytes.length > PROGRESS_BYTES;
    if (isLargeRead && limits !== undefined && limits.connection.queuedBytes > UNREAD_BYTES_MAX) {
      const reason = "the client agent has not read the server's earlier responses";
      limits.budget.buffered_bytes.report("buffered_bytes", limits.connection.remote, reason);
      return this.#reply(number, answered, refusal(reason));
    }
    if (begun.isWhole) return void send({ ...head, body: begun.bytes, hasMore: false });
    send({ ...head, body: EMPTY_BYTES, hasMore: true });
    const sent = new OutgoingBody(begun.stream);
    answered.sent = sent;
    if (answered.abort.signal.aborted) return sent.cancel();
    await sent.send((part, hasMore) => void send({ kind: "part", number, body: part, hasMore }));
  }

  #end(number: number): void {
    const answered = this.#running.get(number);
    if (answered === undefined) return;
    answered.abort.abort();
    answered.received?.fail("the client disconnected");
    answered.sent?.cancel();
  }
}

function refusal(reason: string): Response {
  const message = `Nothing was done, because ${reason}: try again later`;
  return Response.json({ code: "overloaded", message }, { status: 429, headers: { "Retry-After": "1" } });
}

type Beginning =
  | { readonly isWhole: true; readonly bytes: Uint8Array }
  | { readonly isWhole: false; readonly stream: ReadableStream<Uint8Array> };

/** Most bodies are available at once, in one small chunk. The client then gets a Content-Length. */
async function beginning(body: ReadableStream<Uint8Array>, clock: Pick<Clock, "defer">): Promise<Beginning> {
  const reader = body.getReader();
  const later = new Promise<undefined>((resolve) => clock.defer(() => resolve(undefined)));
  const first = reader.read();
  const second = first.then(async (read) => (read.done ? read : reader.read()));
  const ended = await Promise.race([second, later]);
  if (ended?.done === true) {
    const { value = EMPTY_BYTES } = await first;
    if (value.length <= WHOLE_BYTES_MAX) return { isWhole: true, bytes: value };
  }
  const begun = [first, second];
  const stream = new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      const { done, value } = await (begun.shift() ?? reader.read());
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: async (reason) => reader.cancel(reason),
  });
  return { isWhole: false, stream };
}
