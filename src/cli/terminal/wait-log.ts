import { say } from "./messages.ts";

/** A cause that passes sooner is not logged. Most elections are over before. */
const SILENT_MS = 2000;

/** Says why a command waits: once for each cause that lasts, in each series of failures. */
export class WaitLog {
  /** When each cause is logged if it occurs again. */
  readonly #dueAt = new Map<string, number>();
  readonly #write: (line: string) => void;

  constructor(write: (line: string) => void = say.warn) {
    this.#write = write;
  }

  /** Call it for every failed attempt, with the line to log. A cause that `isLasting` is logged at once. */
  add(message: string, { isLasting = false } = {}): void {
    const now = performance.now();
    // Sizes and durations in a message change between attempts.
    const cause = message.replaceAll(/\d+/g, "");
    if (now < this.#dueAt.getOrInsert(cause, isLasting ? now : now + SILENT_MS)) return;
    this.#dueAt.set(cause, Infinity);
    this.#write(message);
  }

  /** Ends a series of failures. */
  reset(): void {
    this.#dueAt.clear();
  }
}
