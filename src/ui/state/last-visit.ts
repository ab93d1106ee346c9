import { serverTime } from "./server-time.ts";

const STORAGE_KEY = "konsul-visits";
const MINUTE_MS = 60_000;
/** A shorter absence belongs to the same visit. */
const AWAY_MS = 30 * MINUTE_MS;

function read(): readonly [before: number, last: number] {
  const [before = 0, last = 0] = (localStorage.getItem(STORAGE_KEY) ?? "").split(" ").map(Number);
  return [before, last];
}

function recordVisit(): void {
  const [before, last] = read();
  const now = serverTime();
  localStorage.setItem(STORAGE_KEY, `${now - last > AWAY_MS ? last : before} ${now}`);
}

recordVisit();
setInterval(() => {
  if (!document.hidden) recordVisit();
}, MINUTE_MS);

/** When this browser's previous visit ended, in Unix milliseconds; 0 on the first visit. */
export function lastVisit(): number {
  return read()[0];
}
