import { ByteReader, InvariantViolation, type ByteWriter } from "../../base/index.ts";
import { scanRow } from "../state/row-format.ts";
import { HashSum, RowHasher } from "../state/row-hash.ts";
import type { FrozenSection } from "../state/section.ts";
import type { StateTable } from "../state/state-table.ts";

/** The rows of a table at one moment, each as `edit` returns it. */
export class EditedRows<Row> implements FrozenSection {
  readonly number: number;
  readonly size: number;
  readonly hashSum = new HashSum();
  readonly #format: StateTable<Row>["format"];
  readonly #hasher = new RowHasher();
  /** The rows that are still to be written; undefined after `release`. */
  #rows: Iterator<readonly [Uint8Array, Row], void> | undefined;

  constructor(table: StateTable<Row>, edit: (key: Uint8Array, row: Row) => Row) {
    this.number = table.number;
    this.size = table.size;
    this.#format = table.format;
    const rows = table.moment().range({});
    this.#rows = rows.map(([key, row]) => [key, edit(key, row)] as const);
  }

  writeNext(writer: ByteWriter): void {
    const next = this.#rows?.next();
    if (next === undefined || next.done === true)
      throw new InvariantViolation(`A frozen table must have all its ${this.size} rows`);
    const [key, row] = next.value;
    const from = writer.length;
    this.#format.write(writer.bytes(key), row);
    scanRow(this.#format, new ByteReader(writer.view().subarray(from)), this.#hasher);
    this.hashSum.add(this.#hasher);
  }

  release(): void {
    this.#rows = undefined;
  }
}
