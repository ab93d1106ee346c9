import { stderr } from "./standard-output.ts";

const EVERY_MS = 250;
const CLEAR_LINE = "\r\u001B[K";

let isShown = false;

/** Runs `work`, and on a terminal shows its progress from `describe`. Short work shows nothing. */
export async function withProgress<T>(describe: () => string, work: () => Promise<T>): Promise<T> {
  if (!stderr.isTerminal || process.env["TERM"] === "dumb") return work();
  const from = performance.now();
  const timer = setInterval(() => {
    stderr.write(`${CLEAR_LINE}${describe()} (${Math.floor((performance.now() - from) / 1000)} s)`);
    isShown = true;
  }, EVERY_MS);
  try {
    return await work();
  } finally {
    clearInterval(timer);
    hideProgress();
  }
}

/** Clears the progress line, so that a message can be printed. */
export function hideProgress(): void {
  if (isShown) stderr.write(CLEAR_LINE);
  isShown = false;
}
