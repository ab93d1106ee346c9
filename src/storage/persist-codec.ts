import type { ByteReader, ByteWriter, LogIndex } from "../base/index.ts";
import type { EntryPoint, HardState, Persist } from "../raft/index.ts";
import { bytesOf } from "./entry-codec.ts";
import { readRun, runsOf, writeRun, type EntryRun } from "./entry-run.ts";
import { readEntryPoint, writeEntryPoint } from "./head-record.ts";

/**
 * The part of a `Persist` that goes to disk: entries in their stored form, and of a snapshot only its last index and
 * term.
 */
export interface LogOperation {
  readonly hard: HardState | undefined;
  readonly truncateFrom: LogIndex | undefined;
  readonly append: readonly EntryRun[];
  readonly compactTo: EntryPoint | undefined;
  readonly reset: EntryPoint | undefined;
}

const HARD = 1;
const TRUNCATE = 2;
const COMPACT = 4;
const RESET = 8;

/** By hand, as every write goes this way. Only the stored entries outlive the process, so the rest has no version. */
export function writeOperations(writer: ByteWriter, operations: readonly Persist[]): void {
  writer.u32(operations.length);
  for (const operation of operations) writeOperation(writer, operation);
}

function writeOperation(writer: ByteWriter, operation: Persist): void {
  const { hard, truncateFrom, append, compactTo, reset } = operation;
  writer.u8(
    (hard === undefined ? 0 : HARD) |
      (truncateFrom === undefined ? 0 : TRUNCATE) |
      (compactTo === undefined ? 0 : COMPACT) |
      (reset === undefined ? 0 : RESET),
  );
  if (reset !== undefined) writeEntryPoint(writer, reset);
  if (truncateFrom !== undefined) writer.u53(truncateFrom);
  if (append !== undefined) writer.expect(bytesOf(append));
  for (const run of runsOf(append ?? [])) writeRun(writer.u8(1), run);
  writer.u8(0);
  if (compactTo !== undefined) writeEntryPoint(writer, compactTo);
  if (hard !== undefined) writer.u53(hard.term).text(hard.vote ?? "");
}

export function readOperations(reader: ByteReader): readonly LogOperation[] {
  const operations: LogOperation[] = [];
  for (let count = reader.u32(); count > 0; count--) operations.push(readOperation(reader));
  return operations;
}

function readOperation(reader: ByteReader): LogOperation {
  const flags = reader.u8();
  const reset = (flags & RESET) === 0 ? undefined : readEntryPoint(reader);
  const truncateFrom = (flags & TRUNCATE) === 0 ? undefined : reader.u53();
  const append: EntryRun[] = [];
  while (reader.u8() === 1) append.push(readRun(reader));
  const compactTo = (flags & COMPACT) === 0 ? undefined : readEntryPoint(reader);
  const hard = (flags & HARD) === 0 ? undefined : readHard(reader);
  return { hard, truncateFrom, append, compactTo, reset };
}

function readHard(reader: ByteReader): HardState {
  const term = reader.u53();
  const vote = reader.text();
  return { term, vote: vote === "" ? undefined : vote };
}
