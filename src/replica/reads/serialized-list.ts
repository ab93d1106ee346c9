import { retaining, type LogIndex } from "../../base/index.ts";
import type { StepQueue } from "./step-queue.ts";

/** The metadata of a list response. */
export interface ListMetadata {
  /** When its part of the state last changed. */
  readonly index?: LogIndex;
  readonly isEmpty?: boolean;
  /** Rows were left out that the client may not see. */
  readonly isFiltered?: boolean;
  /** The HTTP status that the rows lead to. Missing: 200. */
  readonly status?: number;
}

/** A list as JSON, shared by any number of readers. A slow reader retains the chunks, not the state. */
export class SerializedList {
  /** The state index at which the list was read. */
  readonly stateIndex: LogIndex;
  readonly note: ListMetadata;
  readonly sizeBytes: number;
  readonly #pieces: readonly Uint8Array[];
  readonly #queue: Pick<StepQueue, "pass">;
  #readerCount = 0;
  #zipped: Promise<readonly Uint8Array[]> | undefined;

  constructor(
    { stateIndex, note }: Pick<SerializedList, "stateIndex" | "note">,
    pieces: readonly Uint8Array[],
    queue: Pick<StepQueue, "pass">,
  ) {
    this.stateIndex = stateIndex;
    this.note = note;
    this.sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    this.#pieces = pieces;
    this.#queue = queue;
  }

  /** The body of one response. */
  body(): Uint8Array | ReadableStream<Uint8Array> {
    return this.#bodyOf(this.#pieces);
  }

  /** The gzipped body. It is compressed once for all readers. */
  async zippedBody(): Promise<Uint8Array | ReadableStream<Uint8Array>> {
    this.#zipped ??= zip(this.#pieces);
    return this.#bodyOf(await this.#zipped);
  }

  /**
   * One change wakes many readers. Only a few chunks are sent in each turn of the event loop, or heartbeats would wait.
   */
  #bodyOf(pieces: readonly Uint8Array[]): Uint8Array | ReadableStream<Uint8Array> {
    const [only] = pieces;
    if (only !== undefined && pieces.length === 1) return only;
    const rest = pieces.values();
    this.#readerCount += 1;
    const stream = new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        await this.#queue.pass();
        const { value } = rest.next();
        if (value === undefined) controller.close();
        else controller.enqueue(value);
      },
    });
    return retaining(stream, () => Math.ceil(this.sizeBytes / this.#readerCount));
  }
}

/** A long text is compressed by another thread. */
async function zip(pieces: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
  const [only] = pieces;
  if (only !== undefined && pieces.length === 1) return [Bun.gzipSync(new Uint8Array(only), { level: 1 })];
  // Loaded on first use, to save memory.
  const [{ pipeline }, { createGzip }] = await Promise.all([import("node:stream/promises"), import("node:zlib")]);
  const zipped: Uint8Array[] = [];
  await pipeline(pieces, createGzip({ level: 1 }), async (source: AsyncIterable<Uint8Array>) => {
    for await (const piece of source) zipped.push(piece);
  });
  return zipped;
}
