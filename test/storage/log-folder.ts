import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { ByteReader, ByteWriter } from "../../src/base/index.ts";
import type { Persist } from "../../src/raft/index.ts";
import { storePaths, type StorePaths } from "../../src/storage/index.ts";
import { skipEntry } from "../../src/storage/entry-codec.ts";
import { EMPTY_HEAD } from "../../src/storage/head-record.ts";
import { createLogDatabase } from "../../src/storage/log-database.ts";
import { inspectLog, type Inspection } from "../../src/storage/log-inspection.ts";
import { openLogFiles, type OpenedLog } from "../../src/storage/log-opening.ts";
import { readOperations, writeOperations, type LogOperation } from "../../src/storage/persist-codec.ts";
import { SELECT_RUNS } from "../../src/storage/run-table.ts";
import { Witness } from "../../src/storage/witness.ts";
import { BOOT, bootstrapModel, IDENTITY, nextStep, type LogModel } from "./log-model.ts";

/** The three files of a log as bytes; undefined: missing. */
export interface LogFiles {
  readonly database: Uint8Array | undefined;
  readonly wal: Uint8Array | undefined;
  readonly witness: Uint8Array | undefined;
}

export const LOG_FILES = ["database", "wal", "witness"] as const;

export function makeDataDir(name: string): StorePaths {
  const paths = storePaths({ dataDir: mkdtempSync(join(tmpdir(), `konsul-${name}-`)) });
  mkdirSync(paths.folder, { recursive: true });
  return paths;
}

export function removeDataDir(paths: StorePaths): void {
  rmSync(paths.dataDir, { recursive: true, force: true });
}

export function readFiles(paths: StorePaths): LogFiles {
  const read = (path: string): Uint8Array | undefined => (existsSync(path) ? readFileSync(path) : undefined);
  return { database: read(paths.database), wal: read(paths.wal), witness: read(paths.witness) };
}

export function writeFiles(paths: StorePaths, files: LogFiles): void {
  for (const name of LOG_FILES) {
    const bytes = files[name];
    if (bytes === undefined) rmSync(paths[name], { force: true });
    else writeFileSync(paths[name], bytes);
  }
}

export function inspect(paths: StorePaths): Inspection {
  return inspectLog({ paths, snapshots: [], acceptLoss: false, tailBytesMax: Infinity });
}

/** The operations in the form that the disk's thread receives. */
export function toOperations(operations: readonly Persist[]): readonly LogOperation[] {
  const writer = new ByteWriter();
  writeOperations(writer, operations);
  return readOperations(new ByteReader(writer.view()));
}

/** Changes the term of an entry where it lies. */
export function spoilTerm(path: string, index: number): void {
  const database = new Database(path);
  const run = database.query<{ first: number; entries: Uint8Array }, [number]>(`${SELECT_RUNS} LIMIT 1`).get(index);
  if (run === null) throw new Error(`no run has entry ${index}`);
  const reader = new ByteReader(run.entries);
  for (let at = run.first; at < index; at += 1) skipEntry(reader);
  const termAt = reader.at + 8;
  run.entries[termAt] = (run.entries[termAt] ?? 0) + 1;
  database.run("UPDATE runs SET entries = ? WHERE first = ?", [run.entries, run.first]);
  database.close();
}

/** A log driven synchronously in this process, with the model beside it. */
export class DrivenLog {
  readonly paths: StorePaths;
  readonly #seed: number;
  readonly #opened: OpenedLog;
  #model: LogModel;

  constructor(paths: StorePaths, seed: number, hasSmallPages = false) {
    this.paths = paths;
    this.#seed = seed;
    const options = { snapshots: [], acceptLoss: false, synchronous: "FULL", tailBytesMax: Infinity } as const;
    if (hasSmallPages) createWithSmallPages(paths);
    const opened = openLogFiles({ dataDir: paths.dataDir, boot: BOOT, ...options });
    if (opened.kind !== "opened") throw new Error(opened.kind);
    this.#opened = opened;
    const first = bootstrapModel();
    const operations = toOperations([{ ticket: 0, hard: first.hard, append: first.entries }]);
    const head = opened.database.transact({ operations, commitHint: 0, boot: BOOT, identity: IDENTITY });
    opened.witness.write(head.seq, opened.database.headBytes);
    this.#model = first;
  }

  get model(): LogModel {
    return this.#model;
  }

  /** Runs one transaction. The witness is written only if the transaction is acknowledged. */
  step(isAcknowledged = true): void {
    const { operations, after } = nextStep(this.#model, this.#seed, this.#model.seq);
    const head = this.#opened.database.transact({ operations: toOperations(operations), commitHint: 0, boot: BOOT });
    if (isAcknowledged) this.#opened.witness.write(head.seq, this.#opened.database.headBytes);
    this.#model = after;
  }

  checkpoint(): void {
    this.#opened.database.checkpoint();
  }

  close(): void {
    this.#opened.database.close();
    this.#opened.witness.close();
    this.#opened.lock.release();
  }
}

/** An upgraded server keeps the pages of 2 KiB that releases before 0.10.0 gave a log. */
function createWithSmallPages(paths: StorePaths): void {
  mkdirSync(paths.folder, { recursive: true });
  Witness.create(paths.witness);
  createLogDatabase(paths.database, EMPTY_HEAD);
  const database = new Database(paths.database);
  database.run("PRAGMA journal_mode = DELETE; PRAGMA page_size = 2048; VACUUM; PRAGMA journal_mode = WAL");
  database.close(true);
}
