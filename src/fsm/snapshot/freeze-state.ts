import { assert, ByteWriter } from "../../base/index.ts";
import type { Moment } from "../moment.ts";
import { HASH_VERSION, HashSum } from "../state/row-hash.ts";
import type { FrozenSection, Section } from "../state/section.ts";
import { FRAME_TAGS, SNAPSHOT_FORMAT } from "./format.ts";

/** Satisfies the port of the same name of the node. */
export interface FrozenState {
  /** Each part has a new buffer, which the caller owns. */
  next(bytesMax: number): Uint8Array | undefined;
  readonly stateHash: string;
  readonly hashVersion: number;
  readonly format: number;
  /** Index and time of the frozen state. */
  readonly moment: Moment;
  release(): void;
}

export interface CancellableState extends FrozenState {
  readonly isHeld: boolean;
  /** Releases it behind its reader's back. */
  cancel(): void;
}

export class BackupCancelled extends Error {
  override readonly name = "BackupCancelled";

  constructor() {
    super("The server ran short of memory, as the state changed faster than its backup was read");
  }
}

/** Tables of the first release are always written. */
const FIRST_SECTIONS = 10;

/**
 * Freezes all tables at one moment, in constant time. `next` encodes them slice by slice. Empty tables of later
 * releases are left out, so that during an upgrade members of the old release can restore the snapshot. `edited`
 * takes the place of the table with its number.
 */
export function freezeState(sections: readonly Section[], moment: Moment, edited?: FrozenSection): CancellableState {
  return new Frozen(
    sections.filter(({ number, size }) => number <= FIRST_SECTIONS || size > 0),
    moment,
    edited,
  );
}

type Phase = "start" | "sections" | "done" | "released" | "cancelled";

class Frozen implements CancellableState {
  readonly hashVersion = HASH_VERSION;
  readonly format = SNAPSHOT_FORMAT;
  readonly moment: Moment;
  readonly #sections: readonly FrozenSection[];
  /** The hashes that apply kept, at the moment of freezing: the rows must add up to them. An edited table has its own. */
  readonly #runningSums: readonly HashSum[];
  #phase: Phase = "start";
  #at = 0;
  /** Rows written of the section at `#at`; undefined before its first frame. */
  #sectionRows: number | undefined;
  #rows = 0;

  constructor(sections: readonly Section[], moment: Moment, edited: FrozenSection | undefined) {
    this.moment = moment;
    this.#sections = sections.map((section) => (section.number === edited?.number ? edited : section.freeze()));
    this.#runningSums = sections.map(({ number, hashSum }) =>
      number === edited?.number ? edited.hashSum : hashSum.copy(),
    );
  }

  get stateHash(): string {
    return HashSum.hex(this.#sections.map((section) => section.hashSum));
  }

  get isHeld(): boolean {
    return this.#phase === "start" || this.#phase === "sections";
  }

  next(bytesMax: number): Uint8Array | undefined {
    if (this.#phase === "cancelled") throw new BackupCancelled();
    assert(bytesMax > 0, "A part of a state must have room for a byte");
    assert(this.#phase !== "released", "A released state must not be read");
    if (this.#phase === "done") return undefined;
    const writer = new ByteWriter(bytesMax + 512);
    if (this.#phase === "start") this.#writeHeader(writer);
    while (this.#phase === "sections" && writer.length < bytesMax) this.#writeFrame(writer);
    return writer.view();
  }

  release(): void {
    this.#phase = "released";
    for (const section of this.#sections) section.release();
  }

  cancel(): void {
    this.release();
    this.#phase = "cancelled";
  }

  #writeHeader(writer: ByteWriter): void {
    writer.u8(this.format);
    frame(writer, FRAME_TAGS.header, () => {
      writer.u53(this.moment.index).u53(this.moment.time).u8(this.hashVersion).u8(this.#sections.length);
    });
    this.#phase = "sections";
  }

  #writeFrame(writer: ByteWriter): void {
    const section = this.#sections[this.#at];
    if (section === undefined) {
      this.#writeTrailer(writer);
    } else if (this.#sectionRows === undefined) {
      frame(writer, FRAME_TAGS.section, () => writer.u8(section.number).u53(section.size));
      this.#sectionRows = 0;
    } else if (this.#sectionRows === section.size) {
      this.#at++;
      this.#sectionRows = undefined;
    } else {
      frame(writer, FRAME_TAGS.row, () => section.writeNext(writer));
      this.#sectionRows++;
      this.#rows++;
    }
  }

  /**
   * Writes the running hash of the tables and not the hash of the written rows. If the two differ, no restore accepts
   * the snapshot.
   */
  #writeTrailer(writer: ByteWriter): void {
    frame(writer, FRAME_TAGS.trailer, () => writer.u53(this.#rows).text(HashSum.hex(this.#runningSums)));
    this.#phase = "done";
  }
}

function frame(writer: ByteWriter, tag: number, payload: () => void): void {
  const start = writer.length;
  writer.u32(0).u8(tag);
  payload();
  writer.patchU32(start, writer.length - start - 4);
}
