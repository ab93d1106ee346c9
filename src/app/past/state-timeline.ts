/** `[kind, from, to]` as Unix time in ms; null: it is ongoing. */
export type Period<Kind extends string = string> = readonly [kind: Kind, from: number, to: number | null];

/** The states of something over time, built backwards from now. Undefined: it did not exist, which leaves a gap. */
export class StateTimeline<Kind extends string> {
  #kind: Kind | undefined;
  #to: number | null = null;
  readonly #later: Period<Kind>[] = [];

  constructor(present: Kind | undefined) {
    this.#kind = present;
  }

  /** The state before the oldest recorded change. */
  get first(): Kind | undefined {
    return this.#kind;
  }

  /** Records that this was the state before this time. */
  back(kind: Kind | undefined, at: number): void {
    if (kind === this.#kind) return;
    this.#end(at);
    [this.#kind, this.#to] = [kind, at];
  }

  /** Replaces the state before the oldest recorded change. */
  correct(kind: Kind): void {
    this.#kind = kind;
  }

  /** The start of the current state; undefined: it precedes all recorded changes, or the thing no longer exists. */
  get since(): number | undefined {
    const [last] = this.#later;
    return last?.[2] === null ? last[1] : undefined;
  }

  /** Oldest first. `from`: the start of the first one. */
  stretches(from: number): readonly Period<Kind>[] {
    const first: readonly Period<Kind>[] = this.#kind === undefined ? [] : [[this.#kind, from, this.#to]];
    return [...first, ...this.#later.toReversed()];
  }

  #end(at: number): void {
    if (this.#kind !== undefined) this.#later.push([this.#kind, at, this.#to]);
  }
}
