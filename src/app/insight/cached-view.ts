import type { Clock } from "../../base/index.ts";

/** Caches an expensive view for the callers that accept a slightly older one. */
export class CachedView<View> {
  readonly #clock: Pick<Clock, "now">;
  #last: { readonly at: number; readonly view: Promise<View> } | undefined;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** A view that was started at most `ageMsMax` ago. A failed one is not cached. */
  async get(ageMsMax: number, load: () => Promise<View>): Promise<View> {
    const now = this.#clock.now();
    if (this.#last !== undefined && now - this.#last.at < ageMsMax) return this.#last.view;
    const last = { at: now, view: load() };
    this.#last = last;
    last.view.catch(() => {
      if (this.#last === last) this.#last = undefined;
    });
    return last.view;
  }
}
