import { stopAtCleanUp } from "./agent-process.ts";

const RETRY_MS_MAX = 5000;
const READERS = 16;

/** The results of clients that only write. */
export interface WriterReport {
  /** Every successful write, by key. */
  readonly written: ReadonlyMap<string, string>;
  /** Number of answers 504: the write may have happened or not. */
  readonly unknown: number;
  /** All other answers. */
  readonly strange: readonly string[];
  readonly longestGapMs: number;
}

interface WriterOptions {
  /** Called before each write. */
  readonly headers?: () => Readonly<Record<string, string>>;
  /** Between two writes of a client. Without a pause, a long test takes all available CPU time. */
  readonly pauseMs?: number;
}

/**
 * Clients that write one key after the other and follow redirects. After 503, or without any answer, they repeat for up
 * to five seconds. Ending them returns the report.
 */
export function startWriters(
  urls: readonly string[],
  count: number,
  { headers = () => ({}), pauseMs = 0 }: WriterOptions = {},
): () => Promise<WriterReport> {
  const written = new Map<string, string>();
  const strange: string[] = [];
  let [unknown, isOver, lastSuccess, longestGapMs] = [0, false, performance.now(), 0];
  const put = async (client: number, number: number): Promise<void> => {
    const [key, value] = [`c${client}/${number}`, `${client}-${number}`];
    const until = performance.now() + RETRY_MS_MAX;
    for (let at = client + number; ; at += 1) {
      const url = urls[at % urls.length];
      const answer = await fetch(`${url}/kv/${key}`, { method: "PUT", body: value, headers: headers() }).catch(
        () => undefined,
      );
      if (answer?.status === 200) {
        const now = performance.now();
        longestGapMs = Math.max(longestGapMs, now - lastSuccess);
        lastSuccess = now;
        written.set(key, value);
        return;
      }
      if (answer?.status === 504) {
        unknown += 1;
        return;
      }
      const mayRetry = answer === undefined || answer.status === 503;
      if (!mayRetry || performance.now() > until) {
        strange.push(`${key}: ${answer?.status ?? "no answer"} ${(await answer?.text()) ?? ""}`);
        return;
      }
      await Bun.sleep(20);
    }
  };
  stopAtCleanUp(() => void (isOver = true));
  const clients = Array.from({ length: count }, async (_, client) => {
    for (let number = 0; !isOver; number += 1) {
      await put(client, number);
      if (pauseMs > 0) await Bun.sleep(pauseMs);
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(clients);
    return { written, unknown, strange, longestGapMs };
  };
}

/** The keys whose stored value differs from the written one. */
export async function missingOf({ written }: WriterReport, url: string): Promise<readonly string[]> {
  const missing: string[] = [];
  const left = written.entries();
  const reader = async (): Promise<void> => {
    for (const [key, value] of left) {
      const found = await (await fetch(`${url}/kv/${key}?raw&consistent`)).text();
      if (found !== value) missing.push(key);
    }
  };
  await Promise.all(Array.from({ length: READERS }, reader));
  return missing;
}

export function figureOf({ written, unknown, longestGapMs }: WriterReport): string {
  return `    figure: ${written.size} writes, ${unknown} unknown, longest gap ${longestGapMs.toFixed(0)} ms\n`;
}
