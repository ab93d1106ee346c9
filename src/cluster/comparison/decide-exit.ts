import type { MemberKey } from "../../base/index.ts";
import { keepsQuorum, type QuorumView, type VoterFacts } from "../failure-tolerance.ts";
import { hashAt, newestIndex, type StatePoint, type StateReport } from "./state-report.ts";

/** What a server knows when it decides. All reports have its own hash version. */
export interface ExitFacts {
  readonly self: MemberKey;
  readonly core: QuorumView;
  /** Its newest point. */
  readonly own: StatePoint;
  /** The responses that connected servers have just given to a report with that point. */
  readonly responses: ReadonlyMap<MemberKey, StateReport>;
  /** The latest report of each server, however old. */
  readonly reports: ReadonlyMap<MemberKey, StateReport>;
  readonly areLinked: VoterFacts["areLinked"];
}

/**
 * Decides whether this server must exit because its state differs. Returns the majority that it differs from, or
 * undefined if it goes on serving.
 *
 * Each server decides by itself, and only at its newest point. So none of the majority exits meanwhile: it has that
 * point too, and could only exit for a later one, with a majority of its own.
 */
export function decideExit(facts: ExitFacts): readonly MemberKey[] | undefined {
  const { core, own, responses, areLinked } = facts;
  // A server that lags may agree again once it has caught up.
  if (responses.values().some(({ points }) => newestIndex(points) > own.index)) return undefined;
  const healthy = [...responses].filter(([, report]) => report.isHealthy);
  for (const [hash, group] of Map.groupBy(healthy, ([, report]) => hashAt(report.points, own.index))) {
    if (hash === undefined || hash === own.hash) continue;
    const majority = group.map(([key]) => key);
    if (!keepsQuorum(core, { isWorking: (key) => majority.includes(key), areLinked })) continue;
    return isFirstInLine(facts, majority, hash) ? majority : undefined;
  }
  return undefined;
}

/**
 * Of several servers that differ, only the one with the smallest key exits. The others stay until it is replaced. One
 * that has responded has seen this server's point, so it yields.
 */
function isFirstInLine(facts: ExitFacts, majority: readonly MemberKey[], majorityHash: string): boolean {
  const { self, core, own, responses, reports } = facts;
  const named = majority.flatMap((key) => responses.get(key)?.differences ?? []).map(({ key }) => key);
  const differs = (key: MemberKey): boolean => {
    const hash = hashAt(reports.get(key)?.points ?? [], own.index);
    return hash === undefined ? named.includes(key) : hash !== majorityHash;
  };
  const others = [...core.membership.members.keys()].filter((key) => key !== self && differs(key));
  return others.every((key) => key > self && responses.has(key));
}
