import type { ServiceLevel } from "../insight/service-state.ts";
import type { Period } from "./state-timeline.ts";

type Level = ServiceLevel | "passing";

const RANK: Readonly<Record<Level, number>> = { down: 4, hurt: 3, warning: 2, maintenance: 1, passing: 0 };
const SHORT_MS = 10_000;

/** Merges a short period into a worse neighbour, since services fail and recover one instance at a time. */
export function mergeShortPeriods(stretches: readonly Period<Level>[]): readonly Period<Level>[] {
  const found: Period<Level>[] = [];
  for (let next of stretches) {
    for (;;) {
      const last = found.at(-1);
      if (last === undefined || last[2] !== next[1]) break;
      // A new service is down until a first check passes. That says nothing about its other instances.
      if (next[0] === "hurt" && isShort(last) && last[1] !== found.at(-2)?.[2] && last[0] === "down") {
        next = ["hurt", last[1], next[2]];
        found.pop();
        break;
      }
      const isWorse = RANK[next[0]] > RANK[last[0]];
      // A healthy period before an outage is not part of it.
      const isPart = isWorse ? last[0] === "hurt" && isShort(last) : isShort(next);
      if (next[0] !== last[0] && !isPart) break;
      next = [isWorse ? next[0] : last[0], last[1], next[2]];
      found.pop();
    }
    found.push(next);
  }
  return found;
}

function isShort([, from, to]: Period): boolean {
  return to !== null && to - from < SHORT_MS;
}
