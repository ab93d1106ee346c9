import type { Clock } from "../../base/index.ts";

/** A view that takes some work, for all who accept one of a moment ago. */
export class SharedView<View> {
  readonly #clock: Pick<Clock, "now">;
  #last: { readonly at: number; readonly view: Promise<View> } | undefined;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** A view that was begun at most so long ago. One that failed is not kept. */
  async get(ageMsMax: number, see: () => Promise<View>): Promise<View> {
    const now = this.#clock.now();
    if (this.#last !== undefined && now - this.#last.at < ageMsMax) return this.#last.view;
    const last = { at: now, view: see() };
    this.#last = last;
    last.view.catch(() => {
      if (this.#last === last) this.#last = undefined;
    });
    return last.view;
  }
}
