import { format } from "../../base/index.ts";
import type { CopiedRow } from "../../fsm/index.ts";

const { bytes, decode, encode, flag, list, optional, record, u32, u8 } = format;

/** Each row is length-prefixed, so an older release reads the fields that it knows and skips the rest. */
const rowsFormat = list(record({ section: u8, key: bytes(), row: optional(bytes()) }), 0xffff_ffff, u32);
const packedFormat = record({ isCompressed: flag, rows: bytes() });

/** Compression gains nothing below this size. */
const COMPRESSED_BYTES_MIN = 1024;

export function packRows(rows: readonly CopiedRow[]): Uint8Array {
  const plain = encode(
    rowsFormat,
    rows.map(({ section, key, row }) => ({ section, key, ...(row === undefined ? {} : { row }) })),
  );
  const isCompressed = plain.length >= COMPRESSED_BYTES_MIN;
  const packed = isCompressed ? new Uint8Array(Bun.zstdCompressSync(plain, { level: 1 })) : plain;
  return encode(packedFormat, { isCompressed, rows: packed });
}

/** @throws MalformedBytes */
export function unpackRows(packed: Uint8Array): readonly CopiedRow[] {
  const { isCompressed, rows } = decode(packedFormat, packed);
  const plain = isCompressed ? new Uint8Array(Bun.zstdDecompressSync(rows)) : rows;
  return decode(rowsFormat, plain).map(({ section, key, row }) => ({ section, key, row }));
}
