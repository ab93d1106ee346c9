import { copyFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { Database } from "bun:sqlite";
import { isSameBytes, MalformedBytes } from "../base/index.ts";
import type { Identity } from "../node/index.ts";
import { LogSurvey, type EntryPoint, type RecoveredLog } from "../raft/index.ts";
import { classifyFailure, errnoOf, sizeOf } from "./failures.ts";
import { removeDatabase, type StorePaths } from "./files.ts";
import { encodeHead, LOG_FORMAT, NewerFormat, type HeadRecord } from "./head-record.ts";
import { readHeadRecord } from "./log-database.ts";
import { verifyEntries } from "./log-verification.ts";
import { runTable } from "./run-table.ts";
import { scanWal } from "./wal-scan.ts";
import { Witness, type WitnessFound } from "./witness.ts";

/** The result of an inspection. It changes nothing in the folder. */
export type Inspection =
  | { readonly kind: "pristine"; readonly hasWitness: boolean }
  | {
      readonly kind: "good";
      readonly head: HeadRecord;
      readonly log: RecoveredLog;
      readonly notes: readonly string[];
      /** Entries at and below are damaged, but a whole snapshot contains them: they are to be removed. */
      readonly purgeTo: EntryPoint | undefined;
    }
  /**
   * `isLogOnly`: identity and hard state are fine, entries are not; a whole snapshot that contains them would do.
   * `isMarked`: an earlier process has given the folder up.
   */
  | { readonly kind: "untrusted"; readonly reason: string; readonly isLogOnly: boolean; readonly isMarked?: boolean }
  | { readonly kind: "full" | "environment" | "newer-format"; readonly message: string };

export interface InspectionOptions {
  readonly paths: StorePaths;
  /** Ends of whole snapshots, newest first: entries at and below need no log. */
  readonly snapshots: readonly EntryPoint[];
  /** The operator accepts that the newest transactions may be lost. */
  readonly acceptLoss: boolean;
  /** All files were written anew since an earlier process gave the folder up. */
  readonly isMarkIgnored?: boolean;
  /** The newest entries up to this size are loaded with their data. */
  readonly tailBytesMax: number;
}

/**
 * Decides whether the log of this folder keeps every promise that was made. Reads only: a damaged file that SQLite
 * opens for writing is checkpointed and deleted, and the evidence with it.
 */
export function inspectLog(options: InspectionOptions): Inspection {
  const { paths } = options;
  const witness = Witness.read(paths.witness, options.isMarkIgnored);
  if (witness.kind === "newer-format") return witness;
  if (witness.kind === "marked")
    return { ...untrusted(`this data directory was marked as untrusted: ${witness.reason}`), isMarked: true };
  if (sizeOf(paths.database) === 0) return withoutDatabase(options, witness);
  if (witness.kind !== "found" && !options.acceptLoss) {
    const why = witness.kind === "missing" ? "is missing" : `is damaged: ${witness.reason}`;
    return untrusted(`the witness file ${paths.witness} ${why}; the newest transactions may be lost`);
  }
  const scan = scanWal(readWal(paths.wal));
  if (scan.kind === "corrupt" && !options.acceptLoss) {
    return untrusted(`frame ${scan.badFrame} of ${paths.wal} is damaged, and acknowledged transactions follow it`);
  }
  const notes: string[] = [];
  if (scan.kind === "corrupt") notes.push(`Everything from frame ${scan.badFrame} of ${paths.wal} on is lost`);
  if (scan.kind === "bad-header") notes.push(`The WAL of ${paths.database} has no valid header and counts as empty`);
  if (witness.kind !== "found")
    notes.push(`The witness file was ${witness.kind}; accepted as an operator asked for it`);
  return inspectDatabase(options, witness, notes);
}

function untrusted(reason: string, isLogOnly = false): Extract<Inspection, { kind: "untrusted" }> {
  return { kind: "untrusted", reason, isLogOnly };
}

function withoutDatabase({ paths, snapshots }: InspectionOptions, witness: WitnessFound): Inspection {
  if (witness.kind === "found" && witness.head.seq > 0) {
    return untrusted(`the database ${paths.database} is missing although ${witness.head.seq} transactions were made`);
  }
  if (witness.kind === "damaged") return untrusted(`the database is missing and the witness is damaged`);
  if (sizeOf(paths.wal) > 0) return untrusted(`${paths.wal} exists without its database`);
  if (snapshots.length > 0) return untrusted("there are snapshots, but the log is missing");
  return { kind: "pristine", hasWitness: witness.kind === "found" };
}

function readWal(path: string): Uint8Array {
  return sizeOf(path) === 0 ? new Uint8Array(0) : readFileSync(path);
}

function inspectDatabase(options: InspectionOptions, witness: WitnessFound, notes: string[]): Inspection {
  const { paths } = options;
  const inspect = (database: Database): Inspection => inspectOpen(options, database, { witness, notes });
  try {
    return withDatabase(paths, inspect) ?? withCopy(paths, inspect);
  } catch (cause) {
    if (cause instanceof NewerFormat) return { kind: "newer-format", message: cause.message };
    if (cause instanceof MalformedBytes) return untrusted(cause.message);
    const failure = classifyFailure(cause, paths.folder);
    return failure.kind === "untrusted" ? untrusted(failure.message) : failure;
  }
}

/**
 * Undefined: the file system has no memory that processes share, as some of networks and virtual machines. SQLite reads
 * a WAL by it.
 */
function withDatabase(paths: StorePaths, inspect: (database: Database) => Inspection): Inspection | undefined {
  const database = new Database(paths.database, { readonly: true });
  try {
    return inspect(database);
  } catch (cause) {
    if (errnoOf(cause)?.startsWith("SQLITE_IOERR_SHM") === true) return undefined;
    throw cause;
  } finally {
    database.close();
    // The reader's index of the WAL. SQLite always rebuilds it.
    rmSync(`${paths.database}-shm`, { force: true });
  }
}

/** Only a connection that may write can do without shared memory, so it gets a copy. */
function withCopy(paths: StorePaths, inspect: (database: Database) => Inspection): Inspection {
  const copy = `${paths.database}.copy`;
  removeDatabase(copy);
  try {
    copyFileSync(paths.database, copy);
    if (existsSync(paths.wal)) copyFileSync(paths.wal, `${copy}-wal`);
    const database = new Database(copy, { readwrite: true, create: false });
    try {
      database.run("PRAGMA locking_mode = EXCLUSIVE");
      return inspect(database);
    } finally {
      database.close();
    }
  } finally {
    removeDatabase(copy);
  }
}

function inspectOpen(
  options: InspectionOptions,
  database: Database,
  found: { readonly witness: WitnessFound; readonly notes: string[] },
): Inspection {
  const format = pragma(database, "user_version");
  const check = pragma(database, "quick_check(1)");
  if (check !== "ok") return untrusted(`the database file is damaged: ${String(check)}`);
  // SQLite has no checksum over its header. A release with a newer format writes it into the head record as well.
  if (typeof format === "number" && format > LOG_FORMAT && !hasHeadRecord(database)) {
    return { kind: "newer-format", message: `Format ${format} is newer than ${LOG_FORMAT}` };
  }
  if (format !== LOG_FORMAT) {
    return untrusted(`the database is not of format ${LOG_FORMAT}: found ${String(format)}`);
  }
  const head = readHeadRecord(database);
  if (found.witness.kind === "found") {
    const problem = compare(head, found.witness.head);
    if (problem !== undefined) return untrusted(problem);
  }
  const survey = new LogSurvey(options.tailBytesMax);
  const table = runTable(database);
  const verify = (from: EntryPoint, into: LogSurvey): string | undefined =>
    verifyEntries(table.entriesFrom(from.index + 1), from, head.last, (entry) => into.push(entry));
  const damage = verify(head.base, survey);
  const outside = table.countBefore(head.base.index + 1);
  if (damage === undefined && outside === 0) {
    return { kind: "good", head, log: survey.finish(head.base), notes: found.notes, purgeTo: undefined };
  }
  const reason = damage ?? `there are ${outside} entries below the first one`;
  for (const snapshot of options.snapshots) {
    if (snapshot.index <= head.base.index || snapshot.index > head.last.index) continue;
    const rest = new LogSurvey(options.tailBytesMax);
    if (verify(snapshot, rest) !== undefined) continue;
    found.notes.push(
      `The log is damaged (${reason}); the entries that the snapshot at index ${snapshot.index} contains are removed`,
    );
    return { kind: "good", head, log: rest.finish(snapshot), notes: found.notes, purgeTo: snapshot };
  }
  return untrusted(`the log is damaged: ${reason}, and no intact snapshot contains it`, true);
}

/** Whether there is one of this release's format, and whole. */
function hasHeadRecord(database: Database): boolean {
  try {
    readHeadRecord(database);
    return true;
  } catch {
    return false;
  }
}

/** Only `seq` is compared: truncation and resets lower every index legally. */
function compare(head: HeadRecord, witness: HeadRecord): string | undefined {
  if (witness.identity !== undefined && !isSameIdentity(head.identity, witness.identity)) {
    return "the database and its witness belong to different members: files of two data directories are mixed";
  }
  if (head.seq < witness.seq) {
    return `transactions are lost: the database is at ${head.seq}, its witness at ${witness.seq}`;
  }
  // A purge is not counted: a crash may have kept it from the witness.
  const isPurged = head.base.index > witness.base.index;
  const before = isPurged ? { ...head, boot: witness.boot, base: witness.base } : head;
  if (head.seq > witness.seq || isSameBytes(encodeHead(before), encodeHead(witness))) return undefined;
  return `the database and its witness differ at transaction ${head.seq}`;
}

function isSameIdentity(a: Identity | undefined, b: Identity): boolean {
  return a !== undefined && a.clusterId === b.clusterId && a.nodeId === b.nodeId && a.incarnation === b.incarnation;
}

function pragma(database: Database, name: string): unknown {
  const statement = database.prepare<unknown, []>(`PRAGMA ${name}`);
  try {
    return statement.values()[0]?.[0];
  } finally {
    statement.finalize();
  }
}
