import { hasSmallBody, refusalOf, sizeOfResponse } from "../../../api/http/index.ts";
import { isStreamStatus } from "../../../app/index.ts";
import { EMPTY_BYTES, type Clock } from "../../../base/index.ts";
import { IncomingBody, OutgoingBody, WINDOW_BYTES } from "../../protocol/bodies.ts";
import type { MessageOf, StreamMessage } from "../../protocol/messages.ts";
import type { BodyMeter, RequestLimits } from "./request-limits.ts";

/** Longer responses are sent in parts. */
const WHOLE_BYTES_MAX = 1024 * 1024;

export interface RequestReceiverOptions {
  readonly clock: Pick<Clock, "defer">;
  /** Missing: there are none. */
  readonly limits?: RequestLimits | undefined;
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
  /** Until the body is complete, or the response has begun. */
  meter: BodyMeter | undefined;
  sent: OutgoingBody | undefined;
}

type AnswerHead = Omit<MessageOf<"answer">, "body" | "hasMore">;

/** The server's side of the requests that a client agent forwards. */
export class RequestReceiver {
  readonly #options: RequestReceiverOptions;
  readonly #running = new Map<number, RunningRequest>();

  constructor(options: RequestReceiverOptions) {
    this.#options = options;
  }

  /** Ignores messages of other kinds. */
  onMessage(message: StreamMessage): void {
    if (message.kind === "request") this.#admit(message);
    else if (message.kind === "part") this.#onPart(message);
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

  #admit(message: MessageOf<"request">): void {
    const { limits } = this.#options;
    const { number, method, body, hasMore } = message;
    // The first one could no longer be cancelled.
    if (this.#running.has(number)) return;
    const refuseBody = (reason: string): void => this.#refuseBody(number, reason);
    const claim = limits?.admit(this.#running.size, refuseBody);
    if (typeof claim === "string") return this.#refuse(number, claim);
    const received = hasMore
      ? new IncomingBody({
          onRead: () => void this.#send({ kind: "read", number }),
          onCancel: () => void this.#send({ kind: "cancel", number }),
        })
      : undefined;
    const isRead = method === "GET";
    const running: RunningRequest = {
      isRead,
      abort: new AbortController(),
      received,
      meter: undefined,
      sent: undefined,
    };
    this.#running.set(number, running);
    if (received !== undefined) {
      running.meter = claim && limits?.meterBody(claim, refuseBody);
      this.#onPart({ number, body, hasMore });
    }
    const handle = async (): Promise<void> => {
      if (!running.abort.signal.aborted) await this.#handle(message, running);
      stopMetering(running);
      claim?.release();
      this.#running.delete(number);
    };
    if (isRead && limits !== undefined) limits.reads.run(handle);
    else void handle();
  }

  #refuseBody(number: number, reason: string): void {
    const running = this.#running.get(number);
    if (running === undefined) return;
    stopMetering(running);
    running.received?.refuse(refusalOf({ limit: "buffered_bytes", reason }));
  }

  #onPart({ number, body, hasMore }: Omit<MessageOf<"part">, "kind">): void {
    const running = this.#running.get(number);
    if (running === undefined) return;
    if (hasMore) running.meter?.add(body.length);
    else stopMetering(running);
    running.received?.take(body, hasMore);
  }

  async #handle({ number, method, path, headers, body }: MessageOf<"request">, running: RunningRequest): Promise<void> {
    try {
      const given: [string, string][] = headers.map(([name, value]) => [name, value]);
      const content = running.received?.stream ?? (body.length === 0 ? undefined : body);
      const init = { method, headers: given, signal: running.abort.signal, ...(content && { body: content }) };
      const response = await this.#options.fetch(new Request(`http://machine${path}`, init));
      stopMetering(running);
      await this.#reply(number, running, response);
    } catch (cause) {
      // The application turns its failures into responses, so only a malformed request or a body can fail here.
      this.#send({ kind: "broken", number, ...(isStreamStatus(cause) && { status: cause }) });
    }
  }

  async #reply(number: number, running: RunningRequest, response: Response): Promise<void> {
    const limits = running.isRead ? this.#options.limits : undefined;
    const head = this.#headOf(number, response);
    // A stream would cost a small response more than all else.
    const begun: Beginning = hasSmallBody(response, WHOLE_BYTES_MAX)
      ? { isWhole: true, bytes: await response.bytes() }
      : await beginning(response.body ?? new Blob().stream(), this.#options.clock);
    const refusal = limits?.refusalOfRead(begun.isWhole ? begun.bytes.length : heldBytesOf(response));
    if (refusal !== undefined) {
      this.#refuse(number, refusal);
      return begun.isWhole ? undefined : begun.stream.cancel();
    }
    if (begun.isWhole) return void this.#send({ ...head, body: begun.bytes, hasMore: false });
    this.#send({ ...head, body: EMPTY_BYTES, hasMore: true });
    const sent = new OutgoingBody(begun.stream);
    running.sent = sent;
    if (running.abort.signal.aborted) return sent.cancel();
    const { stateIndex } = this.#options;
    await sent.send(
      (part, hasMore) => void this.#send({ kind: "part", number, body: part, hasMore, stateIndex: stateIndex() }),
    );
  }

  #refuse(number: number, reason: string): void {
    const { code, message, status } = refusalOf({ limit: "buffered_bytes", reason });
    const headers = new Headers({ "Content-Type": "application/json", "Retry-After": "1" });
    const body = Buffer.from(JSON.stringify({ code, message }));
    this.#send({ ...this.#headOf(number, { status, headers }), body, hasMore: false });
  }

  #headOf(number: number, { status, headers }: Pick<Response, "status" | "headers">): AnswerHead {
    const { registryIndex, stateIndex } = this.#options;
    return { kind: "answer", number, status, headers: [...headers], index: registryIndex(), stateIndex: stateIndex() };
  }

  #send(message: StreamMessage): boolean {
    const { limits, send } = this.#options;
    return limits === undefined ? send(message) : limits.counted(() => send(message));
  }

  #end(number: number): void {
    const answered = this.#running.get(number);
    if (answered === undefined) return;
    answered.abort.abort();
    answered.received?.fail("the client disconnected");
    answered.sent?.cancel();
  }
}

function stopMetering(running: RunningRequest): void {
  running.meter?.release();
  running.meter = undefined;
}

/** What a response that is sent in parts needs of the budget. Of a shared one, only the parts in flight are copies. */
function heldBytesOf(response: Response): number {
  const size = sizeOfResponse(response);
  return size === undefined ? 0 : size.isShared ? WINDOW_BYTES : size.retainedBytes();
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
  // A body that fails at once is sent as a stream, which then fails with its status.
  const ended = await Promise.race([second, later]).catch((cause: unknown) => {
    if (!isStreamStatus(cause)) throw cause;
  });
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
