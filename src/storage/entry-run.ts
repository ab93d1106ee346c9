import { assert, ByteReader, MalformedBytes, type ByteWriter, type LogIndex } from "../base/index.ts";
import { chainAfter, entrySize, type Entry, type EntryPoint } from "../raft/index.ts";
import { readEntry, skipEntry, writeEntry } from "./entry-codec.ts";
import { readEntryPoint, writeEntryPoint } from "./head-record.ts";

/**
 * Longer runs would save no time for each entry, and reading one entry means reading all entries before it in its run.
 */
const RUN_BYTES_MAX = 64 * 1024;

/** Consecutive entries that are stored as one row. A row for each entry would cost more than all other work on it. */
export interface EntryRun {
  /** Encoded, one behind the other; at least one. */
  readonly entries: Uint8Array;
  readonly last: EntryPoint;
}

/** A row of the table `runs` as SQLite returns it. After a flipped bit, any column may have any value. */
export interface RunRow {
  /** Index of the first entry. */
  readonly first: unknown;
  /** The chain value before it. */
  readonly chain: unknown;
  readonly entries: unknown;
}

/** Divides entries into runs. An entry that is larger than a run gets one of its own. */
export function* runsOf(entries: Iterable<Entry>): Generator<readonly Entry[]> {
  let run: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    bytes += entrySize(entry);
    if (bytes > RUN_BYTES_MAX && run.length > 0) {
      yield run;
      run = [];
      bytes = entrySize(entry);
    }
    run.push(entry);
  }
  if (run.length > 0) yield run;
}

export function writeRun(writer: ByteWriter, run: readonly Entry[]): void {
  const at = writer.u32(0).length;
  let last: Entry | undefined;
  for (const entry of run) {
    assert(last === undefined || entry.index === last.index + 1, "Entries must be appended without a gap");
    assert(last === undefined || entry.term >= last.term, "Terms must not decrease along the log");
    writeEntry(writer, entry);
    last = entry;
  }
  assert(last !== undefined, "A run must have an entry");
  writer.patchU32(at - 4, writer.length - at);
  writeEntryPoint(writer, last);
}

/** The entries are valid until the message is answered. */
export function readRun(reader: ByteReader): EntryRun {
  return { entries: reader.bytesInPlace(), last: readEntryPoint(reader) };
}

/**
 * The entries of these rows, beginning with index `from`. Each entry is checked by its chain value. The first row must
 * begin at `from` or earlier.
 * @throws MalformedBytes instead of the first damaged entry
 */
export function* entriesFrom(rows: Iterable<RunRow>, from: LogIndex): Generator<Entry> {
  let next = from;
  for (const row of rows) {
    const first = whole(row.first, `the first index of the run with entry ${next}`);
    let chain = whole(row.chain, `the chain value before the run with entry ${next}`);
    if (first > next) throw new MalformedBytes(`Entry ${next} is missing`);
    if (!(row.entries instanceof Uint8Array)) throw new MalformedBytes(`Entry ${next} has no data`);
    const reader = new ByteReader(row.entries);
    for (let index = first; reader.remaining > 0; index += 1) {
      if (index < next) chain = skip(reader, index);
      else {
        const entry = readProved(reader, index, chain);
        ({ chain } = entry);
        next = index + 1;
        yield entry;
      }
    }
  }
}

/** The bytes of a run's entries below that index. @throws MalformedBytes */
export function bytesBelow({ first, entries }: RunRow, index: LogIndex): Uint8Array {
  const from = whole(first, `the first index of the run before entry ${index}`);
  if (!(entries instanceof Uint8Array)) throw new MalformedBytes(`Entry ${from} has no data`);
  const reader = new ByteReader(entries);
  for (let at = from; at < index && reader.remaining > 0; at += 1) skip(reader, at);
  return entries.subarray(0, reader.at);
}

function readProved(reader: ByteReader, index: LogIndex, chain: number): Entry {
  const entry = attempt(() => readEntry(reader), index);
  if (entry.index === index && entry.chain === chainAfter(chain, entry)) return entry;
  throw new MalformedBytes(`The checksum of entry ${index} is wrong`);
}

function skip(reader: ByteReader, index: LogIndex): number {
  return attempt(() => skipEntry(reader), index);
}

/** Adds the index of the entry to the message of any error. */
function attempt<T>(read: () => T, index: LogIndex): T {
  try {
    return read();
  } catch (cause) {
    if (!(cause instanceof MalformedBytes)) throw cause;
    throw new MalformedBytes(`Entry ${index} is damaged: ${cause.message}`, { cause });
  }
}

/** bun:sqlite rounds integers above 2^53 without a word. */
export function whole(value: unknown, what: string): number {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new MalformedBytes(`The column for ${what} holds no whole number from 0 to 2^53-1`);
}
