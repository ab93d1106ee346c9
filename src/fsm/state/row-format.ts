import type { ByteReader, format, TableCell } from "../../base/index.ts";
import type { RowHasher } from "./row-hash.ts";

/** A format whose hash and size are computed from the stored bytes. Rows never share memory with them. */
export interface StoredRowFormat<Row> extends format.Format<Row> {
  /** Number of the table in snapshots and hashes. Below 100, and never reused. */
  readonly section: number;
  /** Of the table that takes the rows over later: rows hash the same in both. By default the own number. */
  readonly hashedAs?: number;
  readonly name: string;
}

/** Rows of the first release, which hash their fields. */
export interface RowFormat<Row> extends StoredRowFormat<Row> {
  /** The logical fields in canonical order. The hash of a release never changes, as its nodes compare it. */
  hash(hasher: RowHasher, row: Row): void;
  /** Approximate memory of the row, without its key. Missing: the size of its bytes. */
  sizeBytes?(row: Row): number;
  /**
   * For a table of many rows that have one encoding each: reads, hashes and measures a row as the three above do
   * together, but without making it. @throws MalformedBytes where `read` does
   */
  scan?(reader: ByteReader, hasher: RowHasher): number;
}

/** The same rows in a table that takes the place of the first one later. */
export function staged<Format extends { readonly section: number }>(format: Format): Format {
  return { ...format, section: format.section + 100, hashedAs: format.section };
}

/** A row inside of a snapshot's bytes. */
interface ScannedRow extends TableCell {
  /** Its memory, without its key. */
  readonly rowBytes: number;
}

/** Checks the next row of a snapshot, and leaves its hash in the hasher. @throws MalformedBytes */
export function scanRow<Row>(
  format: StoredRowFormat<Row> | RowFormat<Row>,
  reader: ByteReader,
  hasher: RowHasher,
): ScannedRow {
  const keySize = reader.u32();
  const keyFrom = reader.skip(keySize);
  const rowFrom = reader.at;
  hasher.start(hashNumber(format)).span(reader.source, keyFrom, rowFrom);
  const rowBytes = scan(format, reader, hasher);
  hasher.finish();
  return { bytes: reader.source, keyFrom, rowFrom, to: reader.at, rowBytes };
}

/** Of the table in hashes. */
export function hashNumber({
  section,
  hashedAs = section,
}: Pick<StoredRowFormat<unknown>, "section" | "hashedAs">): number {
  return hashedAs;
}

/** Hashes an encoded row that is all there is to read. Returns its memory, without its key. */
export function scanWhole<Row>(
  format: StoredRowFormat<Row> | RowFormat<Row>,
  reader: ByteReader,
  hasher: RowHasher,
): number {
  if ("hash" in format) return scan(format, reader, hasher);
  const size = reader.remaining;
  hasher.span(reader.source, reader.at, reader.at + size);
  return size;
}

/** Checks and hashes an encoded row. Returns its memory, without its key. @throws MalformedBytes */
function scan<Row>(format: StoredRowFormat<Row> | RowFormat<Row>, reader: ByteReader, hasher: RowHasher): number {
  const from = reader.at;
  if (!("hash" in format)) {
    format.read(reader);
    hasher.span(reader.source, from, reader.at);
    return reader.at - from;
  }
  if (format.scan !== undefined) return format.scan(reader, hasher);
  const row = format.read(reader);
  format.hash(hasher, row);
  return format.sizeBytes?.(row) ?? reader.at - from;
}
