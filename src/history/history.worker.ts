import { SQLiteError } from "bun:sqlite";
import { messageOf } from "../base/index.ts";
import { collectOnRequest, goBehindOtherThreads, removeDatabase } from "../storage/index.ts";
import { UnsupportedFormat } from "./history-file.ts";
import { RetainedHistory } from "./retention.ts";
import { findBatches } from "./scan.ts";
import { Segments } from "./segments.ts";
import type { Op, WorkerCalls, WorkerRequest, WorkerResponse } from "./worker-protocol.ts";

// The Worker that owns `history.db`. It accepts new changes between the steps of a search.
declare const self: Worker;

collectOnRequest();

type Handlers = {
  readonly [K in Op]: (
    request: WorkerCalls[K]["request"],
    now: number,
  ) => WorkerCalls[K]["response"] | Promise<WorkerCalls[K]["response"]>;
};

/** A search yields to other calls after this time. */
const SLICE_MS = 20;

let opened: RetainedHistory | undefined;

const handlers: Handlers = {
  open: ({ path, lineage, excluded, ...limits }) => {
    goBehindOtherThreads();
    const { segments, note } = openFile(path, lineage, limits.bytesMax);
    opened = new RetainedHistory(segments, limits);
    opened.exclude(excluded);
    return { until: segments.until, latestTime: opened.latestTime, note };
  },
  append: (request) => file().append(request),
  lastOversized: () => file().lastOversized,
  begin: ({ index, time }) => file().segments.deleteUntil(index, time),
  skip: ({ until, isDiskFull }) => file().segments.skip(until, isDiskFull),
  backfill: (request) => file().backfill(request),
  erase: ({ erasures, excluded }) => {
    file().exclude(excluded);
    file().catchUp(erasures);
  },
  trim: async ({ isClockSure }, now) => inSteps(fileAt(now).trim(isClockSure, now)),
  sync: () => file().segments.sync(),
  shrink: () => file().segments.shrink(),
  state: (_, now) => fileAt(now).state,
  indexAt: (time, now) => fileAt(now).indexAt(time, now),
  changes: async (query, now) => inSteps(fileAt(now).changes(query)),
  rows: async (query, now) => inSteps(fileAt(now).rows(query)),
  health: (query, now) => fileAt(now).health(query),
  times: (after, now) => fileAt(now).times(after),
  changeCounts: async (since) => inSteps(file().segments.changeCounts(since)),
  batches: async (query) => inSteps(findBatches(file().segments, query)),
  adopt: (lineage) => file().segments.file.setFact("lineage", lineage),
  close: () => file().segments.close(),
};

self.addEventListener("message", (event: MessageEvent<WorkerRequest>) => void handle(event.data));

async function handle<K extends Op>({ id, op, request, now }: WorkerRequest<K>): Promise<void> {
  try {
    post({ id, response: await handlers[op](request, now) });
  } catch (cause) {
    post({ id, error: messageOf(cause) });
  }
}

function post(reply: WorkerResponse): void {
  self.postMessage(reply);
}

function file(): RetainedHistory {
  if (opened === undefined) throw new Error("The history is not open");
  return opened;
}

function fileAt(now: number): RetainedHistory {
  file().segments.flushPostponed();
  file().expire(now);
  return file();
}

/** SQLite's codes for a corrupt file. Other failures may be temporary, such as a full disk or a lock. */
const DAMAGE = /^SQLITE_(CORRUPT|NOTADB|ERROR|IOERR_(READ|SHORT_READ|DATA))/;

/**
 * Replaces the file if it is corrupt or belongs to another cluster. @throws if the file cannot be opened now, and
 * leaves it unchanged
 */
function openFile(
  path: string,
  lineage: string,
  bytesMax: number,
): { readonly segments: Segments; readonly note?: string } {
  let note: string;
  try {
    const found = new Segments(path, bytesMax);
    const owner = found.file.fact("lineage") ?? lineage;
    found.file.setFact("lineage", lineage);
    if (owner === lineage) return { segments: found };
    found.close();
    note = "The history belonged to another cluster, and was reset";
  } catch (cause) {
    if (cause instanceof UnsupportedFormat) note = "The history has the format of another release, and was reset";
    else if (!(cause instanceof SQLiteError) || !DAMAGE.test(cause.code ?? "")) throw cause;
    else note = `The history was corrupt, and was reset: ${cause.message}`;
  }
  removeDatabase(path);
  const empty = new Segments(path, bytesMax);
  empty.file.setFact("lineage", lineage);
  return { segments: empty, note };
}

async function inSteps<Found>(steps: Generator<undefined, Found>): Promise<Found> {
  let since = performance.now();
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (performance.now() - since < SLICE_MS) continue;
    await new Promise<void>((resolve) => setImmediate(resolve));
    since = performance.now();
  }
}
