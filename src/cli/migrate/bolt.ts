// Reads one bucket of a bbolt file, the format of etcd's snapshots. The file is a B+ tree of pages, whose leaves name the
// root pages of the buckets. Only the pages of that tree and of the wanted bucket are read.

/** Returns exactly these bytes of the file. @throws Error */
export type ReadAt = (position: number, length: number) => Buffer;

type Entry = readonly [key: Buffer, value: Buffer];

const MAGIC = 0xed0c_daed;
const VERSION = 2;
/** The header of a page, each element of a page, and the header of a bucket have this size. */
const HEADER_BYTES = 16;
const BRANCH = 1;
const LEAF = 2;
/** With its overflow. The entries of the wanted bucket are far smaller. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;
const DAMAGED = "the snapshot is damaged";

/** The entries of a bucket at the top level; none if there is no such bucket. @throws Error */
export function* entriesOfBucket(read: ReadAt, name: string): Generator<Entry> {
  // In a snapshot, the first of the two meta pages is the current one.
  const meta = read(HEADER_BYTES, 24);
  if (meta.readUInt32LE(0) !== MAGIC || meta.readUInt32LE(4) !== VERSION)
    throw new Error("the snapshot has an unknown format");
  const pageBytes = meta.readUInt32LE(8);
  const visited = new Set<bigint>();
  const pageAt = (id: bigint): Buffer => {
    const position = Number(id) * pageBytes;
    const length = (read(position, HEADER_BYTES).readUInt32LE(12) + 1) * pageBytes;
    if (length > PAGE_BYTES_MAX || visited.has(id)) throw new Error(DAMAGED);
    visited.add(id);
    return read(position, length);
  };
  for (const [key, bucket] of entriesBelow(pageAt(meta.readBigUInt64LE(16)), pageAt)) {
    if (key.toString() !== name) continue;
    const root = slice(bucket, 0, HEADER_BYTES).readBigUInt64LE();
    // A small bucket has its only page behind its header.
    yield* entriesBelow(root === 0n ? bucket.subarray(HEADER_BYTES) : pageAt(root), pageAt);
  }
}

function* entriesBelow(page: Buffer, pageAt: (id: bigint) => Buffer): Generator<Entry> {
  const header = slice(page, 0, HEADER_BYTES);
  const kind = header.readUInt16LE(8);
  if (kind !== BRANCH && kind !== LEAF) throw new Error(DAMAGED);
  for (let number = 1; number <= header.readUInt16LE(10); number += 1) {
    const at = number * HEADER_BYTES;
    const element = slice(page, at, HEADER_BYTES);
    if (kind === BRANCH) {
      yield* entriesBelow(pageAt(element.readBigUInt64LE(8)), pageAt);
      continue;
    }
    const keyAt = at + element.readUInt32LE(4);
    const key = slice(page, keyAt, element.readUInt32LE(8));
    yield [key, slice(page, keyAt + key.length, element.readUInt32LE(12))];
  }
}

function slice(bytes: Buffer, at: number, length: number): Buffer {
  if (at + length > bytes.length) throw new Error(DAMAGED);
  return bytes.subarray(at, at + length);
}
