import { rmSync } from "node:fs";
import { SQLiteError } from "bun:sqlite";
import { messageOf } from "../base/index.ts";
import { goBehindOtherThreads } from "../storage/index.ts";
import type { Calls, Op, Question, Reply } from "./calls.ts";
import { UnsupportedFormat } from "./history-file.ts";
import { Retained } from "./retained.ts";
import { findBatches } from "./scan.ts";
import { Segments } from "./segments.ts";

// The Worker that owns `history.db`. It accepts new changes between the steps of a search.
declare const self: Worker;

type Handlers = {
  readonly [K in Op]: (ask: Calls[K]["ask"], now: number) => Calls[K]["answer"] | Promise<Calls[K]["answer"]>;
};

/** A search yields to other calls after this time. */
const GO_MS = 20;

let opened: Retained | undefined;

const handlers: Handlers = {
  open: ({ path, lineage, ...limits }) => {
    goBehindOtherThreads();
    const { segments, note } = openFile(path, lineage);
    opened = new Retained(segments, limits);
    return { until: segments.until, latestTime: opened.latestTime, note };
  },
  append: (ask) => file().append(ask),
  skip: (until) => file().segments.skip(until),
  mend: (ask) => file().mend(ask),
  erase: (erasures) => file().catchUp(erasures),
  trim: ({ isClockSure }, now) => fileAt(now).trim(isClockSure),
  settle: () => file().segments.settle(),
  shrink: () => file().segments.shrink(),
  state: (_, now) => fileAt(now).state,
  indexAt: (time, now) => fileAt(now).indexAt(time, now),
  changes: async (query, now) => inSteps(fileAt(now).changes(query)),
  rows: async (query, now) => inSteps(fileAt(now).rows(query)),
  health: (query, now) => fileAt(now).health(query),
  times: (after, now) => fileAt(now).times(after),
  tallies: async (since) => inSteps(file().segments.tallies(since)),
  batches: async (query) => inSteps(findBatches(file().segments, query)),
  adopt: (lineage) => file().segments.file.setFact("lineage", lineage),
  close: () => file().segments.close(),
};

self.addEventListener("message", (event: MessageEvent<Question>) => void handle(event.data));

async function handle<K extends Op>({ id, op, ask, now }: Question<K>): Promise<void> {
  try {
    post({ id, answer: await handlers[op](ask, now) });
  } catch (cause) {
    post({ id, error: messageOf(cause) });
  }
}

function post(reply: Reply): void {
  self.postMessage(reply);
}

function file(): Retained {
  if (opened === undefined) throw new Error("The history is not open");
  return opened;
}

function fileAt(now: number): Retained {
  file().expire(now);
  return file();
}

/** SQLite's codes for a corrupt file. Other failures may be temporary, such as a full disk or a lock. */
const DAMAGE = /^SQLITE_(CORRUPT|NOTADB|ERROR|IOERR_(READ|SHORT_READ|DATA))/;

/**
 * Replaces the file if it is corrupt or belongs to another cluster. @throws if the file cannot be opened now, and
 * leaves it unchanged
 */
function openFile(path: string, lineage: string): { readonly segments: Segments; readonly note?: string } {
  let note: string;
  try {
    const found = new Segments(path);
    const owner = found.file.fact("lineage") ?? lineage;
    found.file.setFact("lineage", lineage);
    if (owner === lineage) return { segments: found };
    found.close();
    note = "The history was that of another cluster, and begins anew";
  } catch (cause) {
    if (cause instanceof UnsupportedFormat) note = "The history has the format of another release, and begins anew";
    else if (!(cause instanceof SQLiteError) || !DAMAGE.test(cause.code ?? "")) throw cause;
    else note = `The history was damaged, and begins anew: ${cause.message}`;
  }
  for (const end of ["", "-wal", "-shm"]) rmSync(`${path}${end}`, { force: true });
  const fresh = new Segments(path);
  fresh.file.setFact("lineage", lineage);
  return { segments: fresh, note };
}

async function inSteps<Found>(steps: Generator<undefined, Found>): Promise<Found> {
  let since = performance.now();
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (performance.now() - since < GO_MS) continue;
    await new Promise<void>((resolve) => setImmediate(resolve));
    since = performance.now();
  }
}
