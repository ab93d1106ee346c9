import { isAborted, type WatchSettings } from "./blocking-query.ts";
import { isTransient, KonsulError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { parseObject, withQuery } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";
import type { Transport } from "./transport.ts";

/** An idle stream carries a comment this often. */
const KEEP_ALIVE_MS = 15_000;

export interface ServerEvent {
  /** `put`, `delete`, `reset` or `end`. Empty: there were no events up to `id`. */
  readonly name: string;
  readonly id: string;
  readonly data: Readonly<Record<string, unknown>>;
}

export interface EventQuery extends WatchSettings {
  readonly scope: { readonly key: string } | { readonly prefix: string };
  /** The ID of the last event that the caller has seen. Default: the stream begins at the present. */
  readonly after?: string | undefined;
}

/** The events of `/watch`. A broken stream is resumed after its last event. @throws KonsulError that is not transient */
export async function* followEvents(transport: Transport, query: EventQuery): AsyncGenerator<ServerEvent> {
  const { scope, signal, onError } = query;
  const silenceMs = KEEP_ALIVE_MS + transport.options.attemptMs;
  let last = query.after;
  const failures = new Failures(onError, query.onFailure);
  while (!isAborted(signal)) {
    let failure = new KonsulError("unreachable", "The agent ended the event stream");
    let isTokenGone = false;
    try {
      const path = withQuery("/watch", { ...scope, last_event_id: last });
      for await (const event of parseEvents(transport.stream({ path, signal }, silenceMs))) {
        if (isAborted(signal)) return;
        if (event.name !== "") yield event;
        last = event.id;
        isTokenGone = event.name === "end" && event.data["error"] === "unauthenticated";
        failures.reset();
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (!isTransient(error)) throw error;
      failure = error;
    }
    // The next request has a new token, or throws.
    if (!isTokenGone) failures.add(failure);
    await sleep(backoffMs(failures.count), signal);
  }
}

/** Server-sent events with one data line each, as the agent sends them. */
async function* parseEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder();
  let pending = "";
  for await (const chunk of body) {
    const blocks = (pending + decoder.decode(chunk, { stream: true })).split("\n\n");
    pending = blocks.pop() ?? "";
    for (const block of blocks) {
      const fields = new Map(
        block.split("\n").map((line) => [line.split(": ", 1)[0], line.slice(line.indexOf(": ") + 2)]),
      );
      const id = fields.get("id");
      if (id === undefined) continue;
      yield { name: fields.get("event") ?? "", id, data: parseObject(fields.get("data") ?? "{}") ?? {} };
    }
  }
}
