import type { LogIndex } from "../../base/index.ts";
import { OutputGate, type AclNeed } from "../../fsm/index.ts";
import { toKeyValue } from "./responses.ts";
import type { Subscriber } from "./live-events.ts";
import type { ValueOf } from "./message.ts";
import { WatchResponse, type WatchCreate } from "./messages.ts";
import { hasSameKey, PAGE, PAGE_BYTES, sizeOf, type KeyEvent } from "./past-events.ts";
import { encode } from "./protobuf.ts";
import { boundsOf, type Bounds } from "./requests.ts";

const EVENT_TYPES = { put: 0, delete: 1 } as const;

/** All watches share the bytes of a live event. */
const ENCODED = { plain: new WeakMap<KeyEvent, Uint8Array>(), withBefore: new WeakMap<KeyEvent, Uint8Array>() };

export interface WatcherListener {
  /** It has live events now. */
  readonly onPending: (watcher: Watcher) => void;
  readonly onReset: (watcher: Watcher) => void;
}

/** One watch of a stream: which events it wants, and how far it has got. */
export class Watcher implements Subscriber {
  readonly id: number | bigint;
  /** The field with its id, as a part of a response. */
  readonly idBytes: Uint8Array;
  readonly bounds: Bounds;
  readonly wantsBefore: boolean;
  readonly wantsProgress: boolean;
  /** A large revision may be split into several responses. */
  readonly wantsFragments: boolean;
  readonly startRevision: LogIndex;
  /** The index at which it was created. */
  begunAt: LogIndex = 0;
  /** Older events are not wanted, or were sent. */
  from: LogIndex;
  /** It has sent events since the last round of progress notifications. */
  isBusy = false;
  /** It has yet to read past events. */
  isBehind = false;
  /** The permissions that the stream must have as long as this watch exists. */
  needs: readonly AclNeed[] = [];
  /** Missing: it gets no live events. */
  unsubscribe: (() => void) | undefined;
  freeSlot: (() => void) | undefined;
  readonly #filters: readonly number[];
  readonly #listener: WatcherListener;
  /** Undefined: more arrived than a watch that is behind may keep. */
  #pending: KeyEvent[] | undefined = [];
  #pendingBytes = 0;

  constructor(id: number | bigint, request: ValueOf<typeof WatchCreate>, listener: WatcherListener) {
    this.id = id;
    this.idBytes = encode(WatchResponse, { watch_id: id });
    this.bounds = watchedBounds(request);
    this.wantsBefore = request.prev_kv;
    this.wantsProgress = request.progress_notify;
    this.wantsFragments = request.fragment;
    this.startRevision = this.from = request.start_revision;
    this.#filters = request.filters;
    this.#listener = listener;
  }

  wants({ index, row }: KeyEvent): boolean {
    return index >= this.from && !this.#filters.includes(row === undefined ? EVENT_TYPES.delete : EVENT_TYPES.put);
  }

  onEvent(event: KeyEvent): void {
    if (this.#pending === undefined || !this.wants(event)) return;
    const count = this.#pending.push(event);
    this.#pendingBytes += sizeOf(event);
    if (this.isBehind) {
      if (count > PAGE || this.#pendingBytes > PAGE_BYTES) this.#pending = undefined;
    } else if (count === 1) this.#listener.onPending(this);
  }

  onReset(): void {
    this.#pending = undefined;
    this.isBehind = true;
    this.#listener.onReset(this);
  }

  /** The live events since the last call. Undefined: some were dropped. */
  takePending(): readonly KeyEvent[] | undefined {
    const pending = this.#pending;
    this.#pending = [];
    this.#pendingBytes = 0;
    return pending;
  }

  /** The field with this event, as a part of a response. `passed`: the last event of this gate. @throws OutputDenied */
  encode(event: KeyEvent, gate: OutputGate, passed: KeyEvent | undefined): Uint8Array {
    if (!hasSameKey(event, passed)) gate.key(event.key);
    // No other watch has the events of its page.
    if (this.isBehind) return encodeEvent(event, this.wantsBefore);
    const cache = this.wantsBefore ? ENCODED.withBefore : ENCODED.plain;
    let encoded = cache.get(event);
    if (encoded === undefined) {
      encoded = encodeEvent(event, this.wantsBefore);
      cache.set(event, encoded);
    }
    return encoded;
  }
}

function encodeEvent({ key, index, row, before }: KeyEvent, wantsBefore: boolean): Uint8Array {
  const { OPEN } = OutputGate;
  const type = row === undefined ? EVENT_TYPES.delete : EVENT_TYPES.put;
  const kv = row === undefined ? { key, mod_revision: index } : toKeyValue({ key, row }, OPEN);
  if (!wantsBefore || before === undefined) return encode(WatchResponse, { events: [{ type, kv }] });
  return encode(WatchResponse, { events: [{ type, kv, prev_kv: toKeyValue({ key, row: before }, OPEN) }] });
}

/** Without a key, the watch is on the key of one zero byte. */
export function watchedBounds({ key, range_end }: ValueOf<typeof WatchCreate>): Bounds {
  return boundsOf(key.length === 0 ? Uint8Array.of(0) : key, range_end);
}
