import { ApiError, badRequest, checkKey, checkPrefix, readFailure, type Context } from "../../../app/index.ts";
import { CLUSTER_VERSION_MIN, fromUtf8, utf8, type LogIndex } from "../../../base/index.ts";
import type { ChangesSince, CoveredKeys, OutputGate, StateScope } from "../../../fsm/index.ts";
import type { ReadFailure } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import { eventId, positionOf, type Position } from "../event-id.ts";
import { event, EVENT_HEADERS, EVENTS, WATCH_PATH } from "../event-stream.ts";
import { keyFields } from "../keys/key-fields.ts";
import type { Query } from "../query.ts";
import type { Responder } from "../respond.ts";
import { toWatch } from "../rights.ts";
import type { Router } from "../router.ts";
import { WATCH_EVENT } from "../schemas/watch.ts";

export interface WatchCall {
  readonly request: Request;
  readonly respond: Responder;
  readonly caller: { readonly denial: () => ApiError | undefined; readonly gate: OutputGate };
}

export function watchRoute(router: Router): void {
  router.get(WATCH_PATH, watch, {
    needs: toWatch,
    waits: true,
    summary: "Streams every change of a key or prefix as server-sent events",
    query: [
      parameter("prefix", "string", "only keys that start with it"),
      parameter("key", "string", "only this key"),
      parameter("last_event_id", "string", "goes on behind this event, as the header Last-Event-ID does"),
    ],
    responses: {
      200: { description: "an endless stream of events", content: { "text/event-stream": { schema: WATCH_EVENT } } },
    },
  });
}

/** The place of a client whose last event belongs to another cluster: ahead of this one, so it gets a `reset`. */
const ELSEWHERE: Position = { index: Infinity };

type RowChange = Extract<ChangesSince, { kind: "changes" }>["changes"][number];

/**
 * A comment keeps proxies from closing a stream on which nothing happens. A node that has not heard a leader for as
 * long has nothing to tell: its streams end, so that their readers go to another node.
 */
const SILENCE_MS_MAX = 15_000;
const CHANGES_AT_ONCE = 500;

/**
 * Every change under a prefix (or of one key), in order, as server-sent events. Pulled by the reader: one that is slow
 * holds no memory here, and gets one `reset` when the changes it has not seen are gone. Never a silent gap.
 */
export async function watch(context: Context, call: WatchCall, query: Query): Promise<Response> {
  const { request, respond, caller } = call;
  if (query.has("key") && query.has("prefix")) throw badRequest("key", "does not go with prefix");
  const key = query.text("key");
  const scope = key === undefined ? { prefix: checkPrefix(query.text("prefix") ?? utf8("")) } : { key: checkKey(key) };
  const last = request.headers.get("last-event-id") ?? query.raw("last_event_id");
  const { lineage } = context.replica.freshness();
  const resumed = last === undefined ? undefined : (positionOf("last_event_id", last, lineage) ?? ELSEWHERE);
  const cut = cutOff(context);
  if (cut !== undefined) throw cut;
  const failure = await reach(
    context,
    resumed === undefined || resumed === ELSEWHERE ? 0 : resumed.index,
    request.signal,
  );
  if (failure !== undefined) throw readFailure(failure);
  // The server reads an answer to its end before it sends the head alone, and a watch has none.
  if (request.method === "HEAD") return respond.bytes(new Uint8Array(0), { type: EVENTS, headers: EVENT_HEADERS });
  if (context.replica.watcherCount >= context.limits.watchersMax) throw readFailure({ kind: "too-many-watchers" });
  const stream = new WatchStream(context, scope, {
    caller,
    position: resumed ?? { index: context.replica.fsm.stateIndex },
  });
  return respond.bytes(stream.open(request.signal), { type: EVENTS, headers: EVENT_HEADERS });
}

function cutOff({ replica }: Context): ApiError | undefined {
  const { hasLeader, lastContactMs } = replica.freshness();
  if (hasLeader || lastContactMs <= SILENCE_MS_MAX) return undefined;
  const message = "This node has not heard a leader for long, so it cannot know of changes: use another one";
  return new ApiError("stale", message, { headers: { "Retry-After": "1" } });
}

/**
 * Catches up if the stream began on a node that is ahead of this one. If the client's position is still ahead after
 * that, it belongs to data that were lost.
 */
async function reach({ replica }: Context, index: LogIndex, signal: AbortSignal): Promise<ReadFailure | undefined> {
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
  readonly #left = new AbortController();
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
    this.#position = position;
  }

  open(signal: AbortSignal): ReadableStream<Uint8Array> {
    signal.addEventListener("abort", () => this.#left.abort());
    return new ReadableStream<Uint8Array>(
      {
        start: (controller) => controller.enqueue(utf8(this.#opening())),
        pull: async (controller) => {
          // A reader that is far behind asks for more at once. Without this, no other request would have a turn until
          // it has everything.
          await new Promise<void>((resolve) => this.#context.clock.defer(resolve));
          const from = this.#position;
          let text = this.#take() ?? (await this.#wait());
          if (this.#left.signal.aborted) return;
          // Last of all, as rights may have been taken away while it waited.
          const denial = this.#caller.denial();
          if (denial !== undefined) {
            // The events are not sent: a client that comes back with rights again has not seen them.
            this.#position = from;
            text = this.#end(denial);
          }
          controller.enqueue(utf8(text.events));
          if (text.isLast) controller.close();
        },
        cancel: () => this.#left.abort(),
      },
      { highWaterMark: 0 },
    );
  }

  /** Data are lost with the process of an agent with `--dev`, for example. */
  #opening(): string {
    return this.#position.index > this.#context.replica.fsm.stateIndex ? this.#reset() : this.#comment("watching");
  }

  /** The events to send now; undefined: there are none. */
  #take(): { readonly events: string; readonly isLast: boolean } | undefined {
    const { fsm } = this.#context.replica;
    // A snapshot is taking the place of the state: to go on from here would send all changes again and again until it
    // has.
    if (fsm.stateIndex === 0) return undefined;
    const found = fsm.changes.changesSince(this.#position, CHANGES_AT_ONCE, this.#covered);
    if (found.kind === "compacted") return { events: this.#reset(), isLast: false };
    const end = found.changes.at(-1);
    if (found.isComplete) this.#position = { index: fsm.stateIndex };
    else if (end !== undefined) this.#position = { index: end.index, sub: end.sub };
    if (end === undefined) return undefined;
    const { gate } = this.#caller;
    return { events: found.changes.map((change) => eventOf(change, this.#lineage(), gate)).join(""), isLast: false };
  }

  /** The event `reset`: the client must read its keys again. Later events follow from this moment. */
  #reset(): string {
    const { stateIndex: index } = this.#context.replica.fsm;
    this.#position = { index };
    return event("reset", this.#id(), { index });
  }

  async #wait(): Promise<{ readonly events: string; readonly isLast: boolean }> {
    const { index } = this.#position;
    const { replica, clock } = this.#context;
    const rights = new AbortController();
    let isAsked = false;
    // Thousands of streams may wait. So only those that lost their rights are woken, and changes of rights that come
    // together are looked at once.
    const forget = replica.fsm.acl.onChange(() => {
      if (isAsked) return;
      isAsked = true;
      clock.defer(() => {
        isAsked = false;
        if (this.#caller.denial() !== undefined) rights.abort();
      });
    });
    // The rights may have gone since the last answer, before this listened.
    if (this.#caller.denial() !== undefined) rights.abort();
    const failure = await replica.prepareRead({
      isConsistent: false,
      blocking: {
        scope: this.#scope,
        index,
        waitMs: SILENCE_MS_MAX,
        // Without this, the position of a quiet scope would fall behind, and its client would get a `reset` once the
        // changes since then are forgotten.
        onUnchanged: (upTo) => (this.#position = { index: upTo }),
      },
      signal: AbortSignal.any([this.#left.signal, rights.signal]),
    });
    forget();
    const end = failure === undefined ? cutOff(this.#context) : readFailure(failure);
    if (end !== undefined) return this.#end(end);
    return this.#take() ?? { events: this.#comment("nothing new"), isLast: false };
  }

  /** A comment with the present position, so that a client without events can also resume here. */
  #comment(text: string): string {
    return `: ${text}\nid: ${this.#id()}\n\n`;
  }

  #end({ code, message }: ApiError): { readonly events: string; readonly isLast: boolean } {
    return { events: event("end", this.#id(), { error: code, message }), isLast: true };
  }

  #id(): string {
    return eventId(this.#position, this.#lineage());
  }

  /** Empty while nodes of release 0.1.0 may be members: they refuse ids that name a lineage. */
  #lineage(): string {
    const { replica } = this.#context;
    return replica.clusterVersion() === CLUSTER_VERSION_MIN ? "" : replica.freshness().lineage;
  }
}

function eventOf(change: RowChange, lineage: string, gate: OutputGate): string {
  const id = eventId(change, lineage);
  const key = fromUtf8(change.key);
  if (change.kind === "delete" || change.table !== "kv")
    return event("delete", id, { key: gate.keyName(key), modify_index: change.index });
  const { row } = change;
  return event("put", id, keyFields(key, row, gate));
}
