import type { LogIndex } from "../../base/index.ts";
import type { OutputGate } from "../../fsm/index.ts";
import { toKeyValue } from "./answers.ts";
import { MESSAGE_BYTES_MAX } from "./body.ts";
import type { KeyEvent } from "./event-source.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import { Event, WatchResponse, type WatchCreate } from "./messages.ts";
import { encode } from "./protobuf.ts";
import { boundsOf, isWithin, type Bounds } from "./requests.ts";

export type WatchAnswer = GivenOf<typeof WatchResponse>;

const EVENTS = { put: 0, delete: 1 } as const;

/** One watch of a stream: which events it wants, and up to where it has got them. */
export class Watcher {
  readonly id: number | bigint;
  readonly bounds: Bounds;
  readonly wantsBefore: boolean;
  readonly wantsProgress: boolean;
  /** Older events are not wanted, or were sent. */
  from: LogIndex;
  /** Its id, in an answer that is encoded already. */
  readonly idBytes: Uint8Array;
  /** Something was sent since the last look. */
  isBusy = true;
  /** Events that another watch of the stream has encoded already. */
  readonly #encoded: WeakMap<KeyEvent, Uint8Array>;
  /** Large answers must come in parts. */
  readonly isFragmented: boolean;
  readonly #filters: readonly number[];

  constructor(id: number | bigint, request: ValueOf<typeof WatchCreate>, encoded: WeakMap<KeyEvent, Uint8Array>) {
    this.#encoded = encoded;
    this.id = id;
    this.idBytes = encode(WatchResponse, { watch_id: id });
    this.bounds = watchedBounds(request);
    this.wantsBefore = request.prev_kv;
    this.wantsProgress = request.progress_notify;
    this.isFragmented = request.fragment;
    this.#filters = request.filters;
    this.from = request.start_revision;
  }

  wants({ key, index, row }: KeyEvent): boolean {
    const type = row === undefined ? EVENTS.delete : EVENTS.put;
    return index >= this.from && isWithin(key, this.bounds) && !this.#filters.includes(type);
  }

  /** The messages with these events, which it wants. */
  *answers(events: readonly KeyEvent[], header: WatchAnswer["header"], gate: OutputGate): Generator<WatchAnswer> {
    let [part, size]: [Uint8Array[], number] = [[], 0];
    const message = (fragment: boolean): WatchAnswer => {
      return { ...(header === undefined ? {} : { header }), watch_id: this.id, events: part, fragment };
    };
    for (const event of events) {
      const encoded = this.#encode(event, gate);
      if (this.isFragmented && part.length > 0 && size + encoded.length > MESSAGE_BYTES_MAX) {
        yield message(true);
        [part, size] = [[], 0];
      }
      part.push(encoded);
      size += encoded.length;
    }
    if (part.length > 0) yield message(false);
  }

  /** One answer with these events, but for the id. */
  encodeAll(events: readonly KeyEvent[], header: Uint8Array, gate: OutputGate): Uint8Array {
    return encode(WatchResponse, { header, events: events.map((event) => this.#encode(event, gate)) });
  }

  #encode(event: KeyEvent, gate: OutputGate): Uint8Array {
    const encoded = this.#encoded.get(event) ?? this.#encodeAnew(event, gate);
    this.#encoded.set(event, encoded);
    return encoded;
  }

  #encodeAnew({ key, index, row, before }: KeyEvent, gate: OutputGate): Uint8Array {
    const prev_kv = this.wantsBefore && before !== undefined ? { prev_kv: toKeyValue({ key, row: before }, gate) } : {};
    if (row === undefined)
      return encode(Event, { type: EVENTS.delete, kv: { key: gate.key(key), mod_revision: index }, ...prev_kv });
    return encode(Event, { kv: toKeyValue({ key, row }, gate), ...prev_kv });
  }
}

/** Without a key, the watch is on the key of one zero byte. */
export function watchedBounds({ key, range_end }: ValueOf<typeof WatchCreate>): Bounds {
  return boundsOf(key.length === 0 ? Uint8Array.of(0) : key, range_end);
}
