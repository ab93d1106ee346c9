import { SerialTask } from "./serial-task.ts";

export interface LineQueueOptions {
  /** The total length of the lines that may wait. Further lines are dropped. */
  readonly lengthMax: number;
  /** Must not throw. */
  readonly write: (lines: string[]) => Promise<void>;
  /** Called once the queue has room again. */
  readonly onDropped: (count: number) => void;
}

/** The lines of a log that wait for their destination, which gets them in order and in batches. */
export class LineQueue {
  readonly #options: LineQueueOptions;
  readonly #writes = new SerialTask(async () => this.#write());
  #lines: string[] = [];
  #length = 0;
  #droppedCount = 0;

  constructor(options: LineQueueOptions) {
    this.#options = options;
  }

  /** Whether a new line would be dropped. */
  get isFull(): boolean {
    return this.#length >= this.#options.lengthMax;
  }

  add(line: string): void {
    if (this.isFull) return void (this.#droppedCount += 1);
    this.#lines.push(line);
    this.#length += line.length;
    void this.#writes.run();
  }

  /** Removes the waiting lines. */
  take(): string[] {
    const lines = this.#lines;
    [this.#lines, this.#length] = [[], 0];
    return lines;
  }

  /** Resolves when all lines so far have been written or dropped. */
  async settle(): Promise<void> {
    await this.#writes.settle();
  }

  async #write(): Promise<void> {
    // The writes of a Raft batch end in one turn of the event loop. One append for all their lines wakes a thread once.
    await new Promise((resolve) => setImmediate(resolve));
    const [lines, droppedCount] = [this.take(), this.#droppedCount];
    this.#droppedCount = 0;
    if (droppedCount > 0) this.#options.onDropped(droppedCount);
    if (lines.length > 0) await this.#options.write(lines);
  }
}
