import { utf8 } from "../../../base/index.ts";

/** The size of a tar header, and the unit of padding. */
const BLOCK = 512;
/** Offsets and sizes of the header fields in use. */
const FIELDS = { name: [0, 100], mode: [100, 8], size: [124, 12], time: [136, 12], sum: [148, 8] } as const;
/** They pad the end of an archive, and any number of them compresses to almost nothing. */
const EMPTY_BLOCKS_MAX = 2048;
const KIND_AT = 156;
const MAGIC_AT = 257;

export interface TarFile {
  readonly name: string;
  readonly parts: readonly Uint8Array[];
}

/** The chunks of a tar entry: the header, the file's own parts, and the padding. */
export function tarEntry({ name, parts }: TarFile, timeSeconds: number): readonly Uint8Array[] {
  const size = parts.reduce((total, { length }) => total + length, 0);
  return [tarHeader(name, size, timeSeconds), ...parts, tarPadding(size)].filter(({ length }) => length > 0);
}

export function tarHeader(name: string, size: number, timeSeconds: number): Uint8Array {
  const header = new Uint8Array(BLOCK);
  const put = (at: number, text: string): void => header.set(utf8(text), at);
  put(FIELDS.name[0], name);
  put(FIELDS.mode[0], "0000600\0");
  put(108, "0000000\0");
  put(116, "0000000\0");
  put(FIELDS.size[0], `${size.toString(8).padStart(11, "0")}\0`);
  put(FIELDS.time[0], `${Math.floor(timeSeconds).toString(8).padStart(11, "0")}\0`);
  put(KIND_AT, "0");
  put(MAGIC_AT, "ustar\x0000");
  // The checksum is computed with spaces in its own field.
  put(FIELDS.sum[0], " ".repeat(8));
  const sum = header.reduce((total, byte) => total + byte, 0);
  put(FIELDS.sum[0], `${sum.toString(8).padStart(6, "0")}\0 `);
  return header;
}

export function tarPadding(size: number): Uint8Array {
  return new Uint8Array((BLOCK - (size % BLOCK)) % BLOCK);
}

/** The end of an archive. */
export const TAR_END = new Uint8Array(2 * BLOCK);

export interface TarPart {
  /** The name of the file that the bytes belong to. */
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Streams the files of an archive in chunks. @throws RangeError if the input is not a tar archive */
export async function* readTar(archive: AsyncIterable<Uint8Array>): AsyncGenerator<TarPart> {
  let held: Uint8Array = new Uint8Array(0);
  let name = "";
  let [left, padding, emptyBlocks] = [0, 0, 0];
  for await (const chunk of archive) {
    held = held.length === 0 ? chunk : new Uint8Array(Buffer.concat([held, chunk]));
    for (;;) {
      const take = Math.min(left, held.length);
      if (take > 0) yield { name, bytes: held.subarray(0, take) };
      left -= take;
      held = held.subarray(take);
      if (left > 0 || held.length < padding) break;
      held = held.subarray(padding);
      padding = 0;
      if (held.length < BLOCK) break;
      const header = held.subarray(0, BLOCK);
      held = held.subarray(BLOCK);
      if (header.every((byte) => byte === 0)) {
        if ((emptyBlocks += 1) > EMPTY_BLOCKS_MAX) throw new RangeError("it has too many empty blocks");
        continue;
      }
      [name, left] = [fieldOf(header, "name"), sizeOf(header)];
      padding = (BLOCK - (left % BLOCK)) % BLOCK;
    }
  }
  if (left > 0 || held.length > 0) throw new RangeError("the archive is truncated");
}

function sizeOf(header: Uint8Array): number {
  const text = fieldOf(header, "size").trim();
  if (new TextDecoder().decode(header.subarray(MAGIC_AT, MAGIC_AT + 5)) !== "ustar" || !/^[0-7]+$/.test(text)) {
    throw new RangeError("it is not a tar archive");
  }
  return Number.parseInt(text, 8);
}

function fieldOf(header: Uint8Array, field: keyof typeof FIELDS): string {
  const [at, size] = FIELDS[field];
  const text = new TextDecoder().decode(header.subarray(at, at + size));
  return text.split("\0")[0] ?? "";
}
