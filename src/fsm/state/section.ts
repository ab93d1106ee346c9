import type { ByteReader, ByteWriter } from "../../base/index.ts";
import type { RowFormat, StoredRowFormat } from "./row-format.ts";
import type { HashSum } from "./row-hash.ts";

/** One table of a snapshot that is being read. */
export interface RestoredSection {
  readonly number: number;
  readonly name: string;
  readonly size: number;
  readonly hashSum: HashSum;
  /** Takes the next row of the snapshot. @throws MalformedBytes, RowsOutOfOrder */
  restoreRow(reader: ByteReader): void;
}

/** A table, as snapshots use it. The type of its rows does not matter. */
export interface Section extends RestoredSection {
  readonly format: StoredRowFormat<unknown> | RowFormat<unknown>;
  readonly sizeBytes: number;
  /** How many rows were written or deleted since the table was created. */
  readonly changeCount: number;
  freeze(): FrozenSection;
  clear(): void;
}

export interface FrozenSection {
  readonly number: number;
  readonly size: number;
  /** The sum over the rows written so far. */
  readonly hashSum: HashSum;
  /** Writes key and fields of the next row; there must be one. */
  writeNext(writer: ByteWriter): void;
  release(): void;
}

/** Keys of a snapshot that do not ascend. */
export class RowsOutOfOrder extends Error {
  override readonly name = "RowsOutOfOrder";

  constructor(table: string, row: number) {
    super(`Cannot restore row ${row} of ${table} as its key is not above the last`);
  }
}
