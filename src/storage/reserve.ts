import { diskCall } from "../disk/index.ts";
import type { StorageFailure } from "../node/index.ts";
import { EMPTY_ENTRY_BYTES } from "./entry-codec.ts";
import { freeIn } from "./failures.ts";
import type { LogOperation } from "./persist-codec.ts";

/**
 * The free space is read again after this time, or after a number of written bytes, because reading it costs as much as
 * writing a small entry.
 */
const LOOK_AGAIN_MS = 50;
const LOOK_AGAIN_BYTES = 4 * 1024 * 1024;

/** Part of the reserve below which no entry is accepted. The rest of it is for deletes, and for the snapshot after them. */
const LEAST_PART = 1 / 4;

/** The space for the log. `little`: for deletes, and for no more data. `none`: every entry is refused. */
export type Room = "enough" | "little" | "none";

/** `freeInLog`: bytes inside of the log's file, which never shrinks. */
export async function roomIn(folder: string, reserveBytes: number, freeInLog: number): Promise<Room> {
  if (reserveBytes === 0) return "enough";
  const free = freeIn(await diskCall("statfs", folder));
  if (free < freeBytesMin(reserveBytes)) return "none";
  return free + freeInLog < reserveBytes ? "little" : "enough";
}

/** The bytes that the log can take before it reaches the reserve. */
export async function spareBytesIn(folder: string, reserveBytes: number, freeInLog: number): Promise<number> {
  return Math.max(0, freeIn(await diskCall("statfs", folder)) + freeInLog - reserveBytes);
}

/** The free space below which not even deletes are accepted. */
export function freeBytesMin(reserveBytes: number): number {
  return Math.ceil(reserveBytes * LEAST_PART);
}

export interface ReserveOptions {
  /** 0: no reserve. */
  readonly reserveBytes: number;
  readonly free: () => number;
  /** Monotonic, in ms. */
  readonly now: () => number;
}

/** Refuses entries before a transaction meets a full disk. */
export class Reserve {
  readonly #options: ReserveOptions;
  #isEnoughUntil = -Infinity;
  #bytesLeft = 0;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  /**
   * Refuses entries if the disk is nearly full; undefined: allowed. Votes, the entry with which a leader begins, and
   * operations that free space are always allowed: without that entry a server answers no reads after its start.
   */
  refusal(operations: readonly LogOperation[]): StorageFailure | undefined {
    const { reserveBytes, free, now } = this.#options;
    if (reserveBytes === 0 || operations.some(makesRoom)) return undefined;
    const bytes = operations.flatMap(({ append }) => append).reduce((sum, { entries }) => sum + entries.length, 0);
    if (bytes === 0 || bytes === EMPTY_ENTRY_BYTES) return undefined;
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft > 0 && now() < this.#isEnoughUntil) return undefined;
    const found = free();
    if (found < freeBytesMin(reserveBytes)) {
      this.#bytesLeft = 0;
      return { kind: "full", message: `${found} bytes are free, of a reserve of ${reserveBytes}` };
    }
    this.#isEnoughUntil = now() + LOOK_AGAIN_MS;
    this.#bytesLeft = LOOK_AGAIN_BYTES;
    return undefined;
  }
}

/** Whether space in the file becomes free. */
export function makesRoom({ compactTo, reset }: LogOperation): boolean {
  return compactTo !== undefined || reset !== undefined;
}
