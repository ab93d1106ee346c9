/** A vote counts for at most this many, so that a change of behaviour soon shows. */
const LEAD_MAX = 32;

/** The value that most of the recent votes were for, in constant memory (Boyer and Moore's majority vote). */
export class Majority {
  value = "";
  /** Belongs to `value`, as a method does to its path. */
  detail = "";
  #lead = 0;

  vote(value: string, detail = ""): void {
    if (value === this.value && detail === this.detail) this.#lead = Math.min(this.#lead + 1, LEAD_MAX);
    else if (this.#lead > 0) this.#lead -= 1;
    else {
      this.value = value;
      this.detail = detail;
      this.#lead = 1;
    }
  }
}

export interface Counts {
  requests: number;
  sentBytes: number;
  writtenBytes: number;
  rejected: number;
  addedBytes: number;
}

const NOTHING: Readonly<Counts> = { requests: 0, sentBytes: 0, writtenBytes: 0, rejected: 0, addedBytes: 0 };

/** Copies of running totals at regular times. The oldest copy is where the window begins. */
export class Window {
  readonly #marks: Readonly<Counts>[] = [];
  readonly #length: number;

  constructor(length: number) {
    this.#length = length;
  }

  /** The totals at the start of the window. They were 0 if counting began later. */
  get start(): Readonly<Counts> {
    return (this.#marks.length === this.#length ? this.#marks[0] : undefined) ?? NOTHING;
  }

  mark(totals: Counts): void {
    if (this.#marks.push({ ...totals }) > this.#length) this.#marks.shift();
  }
}

export const RECENT_MARKS = 4;
const HOURS = 24;

/** What one application, or one host, has used of this server. */
export class Tally {
  readonly totals: Counts = { ...NOTHING };
  readonly recent = new Window(RECENT_MARKS);
  readonly day = new Window(HOURS);
  readonly route = new Majority();
  readonly host = new Majority();
  readonly accessor = new Majority();
}
