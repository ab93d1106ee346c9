/** `[kind, from, to]` in ms since 1970; without an end it goes on. */
export type Stretch<Kind extends string = string> = readonly [kind: Kind, from: number, to: number | null];

/** What something was, from now backwards. Undefined: it was not there, which leaves a gap. */
export class Line<Kind extends string> {
  #kind: Kind | undefined;
  #to: number | null = null;
  readonly #later: Stretch<Kind>[] = [];

  constructor(present: Kind | undefined) {
    this.#kind = present;
  }

  /** What it was before all that was told. */
  get first(): Kind | undefined {
    return this.#kind;
  }

  /** Before this time it was that. */
  back(kind: Kind | undefined, at: number): void {
    if (kind === this.#kind) return;
    this.#end(at);
    [this.#kind, this.#to] = [kind, at];
  }

  /** Since when it is what it is now; undefined: since before all that was told, or it is gone. */
  get since(): number | undefined {
    const [last] = this.#later;
    return last?.[2] === null ? last[1] : undefined;
  }

  /** Oldest first. `from`: where the line begins. */
  stretches(from: number): readonly Stretch<Kind>[] {
    const first: readonly Stretch<Kind>[] = this.#kind === undefined ? [] : [[this.#kind, from, this.#to]];
    return [...first, ...this.#later.toReversed()];
  }

  #end(at: number): void {
    if (this.#kind !== undefined) this.#later.push([this.#kind, at, this.#to]);
  }
}
