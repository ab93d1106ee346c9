// The one way in which tests wait for a condition.
import { existsSync, readFileSync } from "node:fs";

/** Generous, for a busy machine, and well below the time limit of a test, which could only say "timed out". */
const DEADLINE_MS = 120_000;
/** The limit of the growing pause. Within these bounds it is a multiple of the time of a probe, which may start a process. */
const PAUSE_LIMIT = { minMs: 50, maxMs: 200, probes: 3 };
const LOG_LINES = 30;
const VALUE_CHARACTERS = 4000;

interface Options<T> {
  /** Accepts the probe's value. Default: any truthy value. */
  readonly is?: (value: T) => unknown;
  /** Accepts only this value, compared deeply. */
  readonly equals?: unknown;
  /** A fixed pause between probes. Default: it grows with the wait. */
  readonly everyMs?: number;
  /** For a wait that takes minutes by design. */
  readonly withinMs?: number;
}

const logs = new Set<{ readonly name: string; readonly read: () => string }>();

/** Adds an agent's log to the error of a wait that fails. Returns the function that removes it. */
export function reportLog(name: string, read: () => string): () => void {
  const log = { name, read };
  logs.add(log);
  return () => void logs.delete(log);
}

/**
 * Calls `probe` until its value is accepted, and returns that value. At the deadline, also of a probe that hangs, it
 * throws an error with the last value and the agents' logs. An error of the probe ends the wait.
 *
 *     await until("the file exists", () => existsSync(file));
 *     await until("the key is gone", async () => (await call("GET /kv/a")).status, { equals: 404 });
 */
export async function until<T>(
  what: string,
  probe: () => T | Promise<T>,
  options: Options<T> = {},
): Promise<NonNullable<T>> {
  const isEqual = (value: T): boolean => Bun.deepEquals(value, options.equals);
  const { is = "equals" in options ? isEqual : Boolean, everyMs, withinMs = DEADLINE_MS } = options;
  // Created here, so that its stack names the caller.
  const failure = new Error();
  const startedAt = performance.now();
  const deadline = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => deadline.resolve(undefined), withinMs);
  let last = "none, the probe has not returned";
  let seen: { readonly value: T } | undefined;
  try {
    // It probes once, however late.
    while (seen === undefined || performance.now() - startedAt < withinMs) {
      const probedAt = performance.now();
      const probed = await Promise.race([(async () => ({ value: await probe() }))(), deadline.promise]);
      if (probed === undefined) break;
      if (is(probed.value)) return probed.value as NonNullable<T>;
      seen = probed;
      await Bun.sleep(everyMs ?? pauseMs(performance.now() - startedAt, performance.now() - probedAt));
    }
  } finally {
    clearTimeout(timer);
  }
  if (seen !== undefined) last = Bun.inspect(seen.value, { depth: 6 }).slice(0, VALUE_CHARACTERS);
  failure.message = [`Timed out after ${withinMs} ms waiting until ${what}`, `Last value: ${last}`, ...logTails()].join(
    "\n",
  );
  throw failure;
}

/** A short wait ends promptly, and a long one costs little CPU time. */
function pauseMs(waitedMs: number, probeMs: number): number {
  const { minMs, maxMs, probes } = PAUSE_LIMIT;
  return Math.min(1 + waitedMs / 10, Math.max(minMs, probes * probeMs), maxMs);
}

export async function untilLogged(agent: { readonly log: () => string }, text: string | RegExp): Promise<void> {
  await until(`the log has ${String(text)}`, () =>
    typeof text === "string" ? agent.log().includes(text) : text.test(agent.log()),
  );
}

/** Returns the complete lines of a file once they are accepted. A file exists before its first line is written. */
export async function untilLines(
  file: string,
  is: (lines: string[]) => unknown = (lines) => lines.length > 0,
): Promise<string[]> {
  const lines = (): string[] => (existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : []);
  return until(`${file} has the expected lines`, lines, { is });
}

function logTails(): string[] {
  return [...logs].map(({ name, read }) => {
    const tail = read().trimEnd().split("\n").slice(-LOG_LINES).join("\n");
    return `Log of ${name}:\n${tail === "" ? "(empty)" : tail}`;
  });
}
