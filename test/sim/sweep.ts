import { NO_FAULTS, sumOf } from "./faults/fate.ts";
import { Marks } from "./marks.ts";
import type { Tally } from "./report.ts";
import type { RunResult } from "./run-seed.ts";
import { runShare, shareText, type Share } from "./sweep-worker.ts";

export interface SweepResult {
  readonly tally: Tally;
  readonly marks: Marks;
  readonly wallMs: number;
}

/** Divides a sweep between worker processes; one runs it here. */
export async function sweep(
  share: Share,
  workerCount: number,
  onFailure: (result: RunResult) => void,
): Promise<SweepResult> {
  const startedAt = performance.now();
  const collected = new Collector(onFailure);
  if (workerCount <= 1) runShare(share, (result) => collected.add(result));
  else {
    const shares = Array.from({ length: workerCount }, (_, number): Share => {
      // Ranges, since alternating seeds would give all expensive runs to one worker.
      const start = Math.floor((share.count * number) / workerCount);
      const end = Math.floor((share.count * (number + 1)) / workerCount);
      return { ...share, from: share.from + start, count: end - start };
    });
    await Promise.all(shares.map(async (part) => runInProcess(part, collected)));
  }
  return { tally: collected.tally(), marks: collected.marks, wallMs: performance.now() - startedAt };
}

class Collector {
  readonly marks = new Marks();
  readonly #onFailure: (result: RunResult) => void;
  readonly #failed: RunResult[] = [];
  #passed = 0;
  #events = 0;
  #simulatedMs = 0;
  #cpuMs = 0;
  #acked = 0;
  #faults = NO_FAULTS;

  constructor(onFailure: (result: RunResult) => void) {
    this.#onFailure = onFailure;
  }

  add(result: RunResult): void {
    this.#events += result.events;
    this.#simulatedMs += result.simulatedMs;
    this.#cpuMs += result.cpuMs;
    this.#acked += result.acked;
    this.#faults = sumOf(this.#faults, result.faults);
    for (const [mark, count] of result.marks) this.marks.add(mark, count);
    if (result.violation === undefined) {
      this.#passed += 1;
      return;
    }
    this.#failed.push(result);
    this.#onFailure(result);
  }

  tally(): Tally {
    return {
      passed: this.#passed,
      failed: this.#failed,
      events: this.#events,
      simulatedMs: this.#simulatedMs,
      cpuMs: this.#cpuMs,
      acked: this.#acked,
      faults: this.#faults,
    };
  }
}

/** A worker that dies before it reports its end fails the sweep. */
async function runInProcess(share: Share, collected: Collector): Promise<void> {
  let isDone = false;
  const child = Bun.spawn([process.execPath, `${import.meta.dir}/main.ts`, "--share", shareText(share)], {
    stdout: "ignore",
    stderr: "inherit",
    ipc: (message: { readonly result: RunResult } | "done") => {
      if (message === "done") isDone = true;
      else collected.add(message.result);
    },
  });
  const code = await child.exited;
  if (!isDone || code !== 0) throw new Error(`A worker of the sweep ended with code ${code} before its share was done`);
}
