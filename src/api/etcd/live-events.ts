import type { Change, KonsulFsm } from "../../fsm/index.ts";
import type { KeyEvent } from "./past-events.ts";
import { perServer } from "./per-server.ts";
import { RangeIndex } from "./range-index.ts";
import type { Bounds } from "./requests.ts";

/** Its methods run while an entry is applied. They must not throw, subscribe or unsubscribe. */
export interface Subscriber {
  readonly bounds: Bounds;
  /** Its events need the rows that they replace, which costs every write a copy. */
  readonly wantsBefore: boolean;
  onEvent(event: KeyEvent): void;
  /** A restore or a snapshot has replaced the whole state. */
  onReset(): void;
}

/** The one listener to the change feed for all watches of a server. A change costs only the watches that cover it. */
class LiveEvents {
  readonly #changes: KonsulFsm["changes"];
  readonly #index = new RangeIndex<Subscriber>();
  #wantingBefore = 0;
  #listening: { readonly wantsBefore: boolean; readonly stop: () => void } | undefined;

  constructor(changes: KonsulFsm["changes"]) {
    this.#changes = changes;
  }

  /** Returns the function that unsubscribes, to be called once. */
  subscribe(subscriber: Subscriber): () => void {
    const remove = this.#index.add(subscriber.bounds, subscriber);
    this.#wantingBefore += Number(subscriber.wantsBefore);
    this.#listen();
    return () => {
      remove();
      this.#wantingBefore -= Number(subscriber.wantsBefore);
      this.#listen();
    };
  }

  #listen(): void {
    const wantsBefore = this.#wantingBefore > 0;
    if (!this.#index.isEmpty && this.#listening?.wantsBefore === wantsBefore) return;
    this.#listening?.stop();
    this.#listening = this.#index.isEmpty
      ? undefined
      : { wantsBefore, stop: this.#changes.onChange((change) => this.#onChange(change), wantsBefore) };
  }

  #onChange(change: Change): void {
    if (change.kind === "reset") this.#index.forEach((subscriber) => subscriber.onReset());
    else this.#index.forEachContaining(change.key, (subscriber) => subscriber.onEvent(change));
  }
}

export const liveEventsOf = perServer(({ replica }) => new LiveEvents(replica.fsm.changes));
