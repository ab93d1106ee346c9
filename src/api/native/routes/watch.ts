import {
  ApiError,
  badRequest,
  checkKey,
  checkPrefix,
  readFailure,
  replaysExcluded,
  type Context,
  type ApiRequest,
} from "../../../app/index.ts";
import { EMPTY_BYTES, keyText, utf8, type LogIndex } from "../../../base/index.ts";
import type { ChangesSince, CoveredKeys, OutputGate, StateScope } from "../../../fsm/index.ts";
import { tooManyWatchers, type ReadFailure, type WatchHolder } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import { event, EVENT_HEADERS, eventId, EVENTS, positionOf, WATCH_PATH, type Position } from "../event-stream.ts";
import { keyFields } from "../keys/key-fields.ts";
import { toWatch } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Responder } from "../respond.ts";
import type { Router } from "../router.ts";
import { WATCH_EVENT } from "../schemas/watch.ts";

export interface WatchCall {
  readonly request: ApiRequest;
  readonly respond: Responder;
  readonly caller: {
    readonly application: WatchHolder | undefined;
    readonly denial: () => ApiError | undefined;
    readonly gate: OutputGate;
  };
}

export function watchRoute(router: Router): void {
  router.get(WATCH_PATH, watch, {
    needs: toWatch,
    waits: true,
    lastEvent: ({ code, message }) => event("end", undefined, { error: code, message }),
    summary: "Streams every change of a key or prefix as server-sent events",
    query: [
      parameter("prefix", "string", "only keys with this prefix"),
      parameter("key", "string", "only this key"),
      parameter("last_event_id", "string", "resumes after this event, like the header `Last-Event-ID`"),
    ],
    responses: {
      200: { description: "an endless stream of events", content: { "text/event-stream": { schema: WATCH_EVENT } } },
    },
  });
}

/** The position of a client whose last event is from another cluster: ahead of this one, so it gets a `reset`. */
const OTHER_CLUSTER: Position = { index: Infinity };

type RowChange = Extract<ChangesSince, { kind: "changes" }>["changes"][number];

/** A comment after this time keeps proxies from closing an idle stream. */
const KEEPALIVE_MS = 15_000;
const CHANGES_AT_ONCE = 500;

/**
 * Every change under a prefix (or of one key), in order, as server-sent events. The client pulls them: a slow one uses
 * no memory here, and gets one `reset` if the changes that it missed are no longer retained. There is never a silent
 * gap.
 */
export async function watch(context: Context, call: WatchCall, query: Query): Promise<Response> {
  const { request, respond, caller } = call;
  if (query.has("key") && query.has("prefix")) throw badRequest("key", "does not go with prefix");
  const key = query.key("key");
  const scope =
    key === undefined ? { prefix: checkPrefix(query.key("prefix") ?? EMPTY_BYTES) } : { key: checkKey(key) };
  const last = request.headers.get("last-event-id") ?? query.raw("last_event_id");
  const { lineage } = context.replica.freshness();
  const resumed = last === undefined ? undefined : (positionOf("last_event_id", last, lineage) ?? OTHER_CLUSTER);
  const stale = staleError(context);
  if (stale !== undefined) throw stale;
  const failure = await catchUp(
    context,
    resumed === undefined || resumed === OTHER_CLUSTER ? 0 : resumed.index,
    request.signal,
  );
  if (failure !== undefined) throw readFailure(failure);
  // For HEAD, the server reads the body to its end before it sends the headers, and a watch never ends.
  if (request.method === "HEAD") return respond.bytes(new Uint8Array(0), { type: EVENTS, headers: EVENT_HEADERS });
  if (!context.replica.querySlots.admit(caller.application)) throw readFailure(tooManyWatchers(caller.application));
  const stream = new WatchStream(context, scope, {
    caller,
    position: resumed ?? { index: context.replica.fsm.stateIndex },
  });
  return respond.bytes(stream.open(request.signal), { type: EVENTS, headers: EVENT_HEADERS });
}

function staleError({ replica }: Context): ApiError | undefined {
  if (replica.lag.state !== "cut-off") return undefined;
  const message = "This node has lost contact with the leader, so it cannot report changes: use another one";
  return new ApiError("stale", message, { headers: { "Retry-After": "1" } });
}

/**
 * Catches up if the stream began on a node that is ahead of this one. If the client's position is still ahead after
 * that, it belongs to data that were lost.
 */
async function catchUp({ replica }: Context, index: LogIndex, signal: AbortSignal): Promise<ReadFailure | undefined> {
  const failure = await replica.prepareRead({ isConsistent: index > replica.fsm.stateIndex, signal });
  return failure?.kind === "no-leader"
    ? replica.prepareRead({ isConsistent: false, minIndex: index, signal })
    : failure;
}

type KeyScope = Extract<StateScope, { key: Uint8Array } | { prefix: Uint8Array }>;

class WatchStream {
  readonly #context: Context;
  readonly #scope: KeyScope;
  readonly #covered: CoveredKeys;
  readonly #caller: WatchCall["caller"];
  readonly #closed = new AbortController();
  readonly #begunAt: LogIndex;
  #hasSlot = false;
  #position: Position;

  constructor(
    context: Context,
    scope: KeyScope,
    { caller, position }: { readonly caller: WatchCall["caller"]; readonly position: Position },
  ) {
    this.#context = context;
    this.#scope = scope;
    this.#covered =
      "key" in scope ? { table: "kv", prefix: scope.key, isWhole: true } : { table: "kv", prefix: scope.prefix };
    this.#caller = caller;
    this.#begunAt = context.replica.fsm.stateIndex;
    this.#position = position;
  }

  open(signal: AbortSignal): ReadableStream<Uint8Array> {
    signal.addEventListener("abort", () => this.#closed.abort());
    return new ReadableStream<Uint8Array>(
      {
        start: (controller) => controller.enqueue(utf8(this.#opening())),
        pull: async (controller) =>
          this.#pull(controller).catch((cause: unknown) => {
            this.#closed.abort();
            throw cause;
          }),
        cancel: () => this.#closed.abort(),
      },
      { highWaterMark: 0 },
    );
  }

  async #pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    // A client that is far behind pulls again at once. Without yielding, it would starve all other requests
    // until it has caught up.
    await new Promise<void>((resolve) => this.#context.clock.defer(resolve));
    if (this.#closed.signal.aborted) return;
    const rejection = this.#holdSlot();
    const from = this.#position;
    let text = rejection === undefined ? (this.#take() ?? (await this.#wait())) : this.#end(rejection);
    if (this.#closed.signal.aborted) return;
    // Checked last, because permissions may have been revoked during the wait.
    const denial = this.#caller.denial();
    if (denial !== undefined) {
      // The events are not sent: a client that regains permission must resume before them.
      this.#position = from;
      text = this.#end(denial);
    }
    controller.enqueue(utf8(text.events));
    if (!text.isLast) return;
    controller.close();
    this.#closed.abort();
  }

  /** The slot is taken when the stream is first read, as a response that is never sent would not free it. */
  #holdSlot(): ApiError | undefined {
    if (this.#hasSlot) return undefined;
    const free = this.#context.replica.querySlots.take(this.#caller.application);
    if (free === undefined) return readFailure(tooManyWatchers(this.#caller.application));
    this.#hasSlot = true;
    this.#closed.signal.addEventListener("abort", free);
    return undefined;
  }

  /** The client can be ahead after data loss, such as a restart with `--dev`. */
  #opening(): string {
    return this.#position.index > this.#context.replica.fsm.stateIndex ? this.#reset() : this.#comment("watching");
  }

  /** The events to send now; undefined: there are none. */
  #take(): { readonly events: string; readonly isLast: boolean } | undefined {
    const { fsm } = this.#context.replica;
    // A snapshot is being installed. Continuing now would resend all changes repeatedly until it is done.
    if (fsm.stateIndex === 0) return undefined;
    const found = fsm.changes.changesSince(this.#position, CHANGES_AT_ONCE, this.#covered);
    if (found.kind === "compacted" || replaysExcluded(this.#context, found.changes, this.#begunAt))
      return { events: this.#reset(), isLast: false };
    const end = found.changes.at(-1);
    if (found.isComplete) this.#position = { index: fsm.stateIndex };
    else if (end !== undefined) this.#position = { index: end.index, sub: end.sub };
    if (end === undefined) return undefined;
    const { gate } = this.#caller;
    return { events: found.changes.map((change) => eventOf(change, this.#lineage(), gate)).join(""), isLast: false };
  }

  /** The event `reset`: the client must read its keys again. Later events follow from this index. */
  #reset(): string {
    const { stateIndex: index } = this.#context.replica.fsm;
    this.#position = { index };
    return event("reset", this.#id(), { index });
  }

  async #wait(): Promise<{ readonly events: string; readonly isLast: boolean }> {
    const { index } = this.#position;
    const { replica } = this.#context;
    const revoked = new AbortController();
    // Thousands of streams may wait, so only those that lost their permission are woken.
    const unsubscribe = replica.retractions.onRevocation(() => {
      if (this.#caller.denial() !== undefined) revoked.abort();
    });
    // The permission may have been revoked between the last event and the subscription.
    if (this.#caller.denial() !== undefined) revoked.abort();
    const failure = await replica.prepareRead({
      isConsistent: false,
      blocking: {
        scope: this.#scope,
        index,
        waitMs: KEEPALIVE_MS,
        // Without this, the position of a quiet scope would fall behind, and its client would get a `reset` once the
        // changes since then are compacted.
        onUnchanged: (upTo) => (this.#position = { index: upTo }),
      },
      holder: "has-slot",
      signal: AbortSignal.any([this.#closed.signal, revoked.signal]),
    });
    unsubscribe();
    const end = failure === undefined ? staleError(this.#context) : readFailure(failure);
    if (end !== undefined) return this.#end(end);
    return this.#take() ?? { events: this.#comment("nothing new"), isLast: false };
  }

  /** A comment with the current position, so that a client without events can also resume here. */
  #comment(text: string): string {
    return `: ${text}\nid: ${this.#id()}\n\n`;
  }

  #end({ code, message }: ApiError): { readonly events: string; readonly isLast: boolean } {
    return { events: event("end", this.#id(), { error: code, message }), isLast: true };
  }

  #id(): string {
    return eventId(this.#position, this.#lineage());
  }

  #lineage(): string {
    return this.#context.replica.freshness().lineage;
  }
}

function eventOf(change: RowChange, lineage: string, gate: OutputGate): string {
  const id = eventId(change, lineage);
  const key = keyText(change.key);
  if (change.kind === "delete" || change.table !== "kv")
    return event("delete", id, { key: gate.keyName(key), modify_index: change.index });
  const { row } = change;
  return event("put", id, keyFields(key, row, gate));
}
