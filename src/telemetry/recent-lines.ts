const LINES_MAX = 1000;
/** Longer lines are truncated, to bound the memory. */
const LINE_CHARACTERS_MAX = 2000;

/** Keeps the last lines of the log for a support bundle. The logger has already removed secrets. */
export class RecentLines {
  readonly #lines: string[] = [];
  /** Position of the next line in the ring buffer. */
  #next = 0;

  add(line: string): void {
    this.#lines[this.#next] = line.slice(0, LINE_CHARACTERS_MAX);
    this.#next = (this.#next + 1) % LINES_MAX;
  }

  /** Oldest first. */
  all(): readonly string[] {
    return [...this.#lines.slice(this.#next), ...this.#lines.slice(0, this.#next)];
  }
}
