// Prints the largest heap, in MB, under three loads. No event loop runs, so only allocation triggers a collection.
import { heapSize } from "bun:jsc";

const PAGES_PER_MB = 50;
const newPage = () => new ArrayBuffer(1e6 / PAGES_PER_MB);

function peakOfOverwrites(pageCount: number): number {
  const pages = Array.from({ length: pageCount }, newPage);
  Bun.gc(true);
  let peak = 0;
  for (let at = 0; at < 200 * PAGES_PER_MB; at++) {
    pages[at % pageCount] = newPage();
    if (at % PAGES_PER_MB === 0) peak = Math.max(peak, heapSize());
  }
  pages.length = 0;
  return Math.round(peak / 1e6);
}

const [noState, smallState, largeState] = [1, 10 * PAGES_PER_MB, 150 * PAGES_PER_MB].map(peakOfOverwrites);
console.log(JSON.stringify({ noState, smallState, largeState }));
