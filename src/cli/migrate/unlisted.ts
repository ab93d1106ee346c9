import { inflected, type Run } from "./run.ts";

/** The kinds of data that are not copied, and of which the source gave no complete list. */
export class Unlisted {
  readonly #byReason = new Map<string, readonly string[]>();

  /** `noun` is as for `counted`. */
  add(noun: string, reason: string): void {
    this.#byReason.set(reason, [...(this.#byReason.get(reason) ?? []), inflected(2, noun)]);
  }

  report({ differences }: Run): void {
    for (const [reason, kinds] of this.#byReason)
      differences.push(
        `These are not copied, and could not be listed completely: ${kinds.join(", ")}. The cause: ${reason}`,
      );
  }
}
