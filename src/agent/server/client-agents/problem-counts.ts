import { CLOCK_SKEW, type MachineKeeper } from "../../../replica/index.ts";

/** The number of problems that client agents report, by their kind in the status. Only the leader knows any. */
export function problemCounts({
  troubles,
  serviceProblems,
}: Pick<MachineKeeper, "troubles" | "serviceProblems">): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const add = (kind: string, count: number): void => void counts.set(kind, (counts.get(kind) ?? 0) + count);
  for (const { kind } of troubles) add(kind, 1);
  // The agent of a service that is not in sync also reports `machine_not_synced`, so those causes are not counted.
  for (const { service, cause, machineCount } of serviceProblems) {
    if (cause === CLOCK_SKEW.cause) add("machine_clock_wrong", machineCount);
    else if (cause.startsWith("token-")) add(`${service === "" ? "check" : "service"}_token_invalid`, machineCount);
  }
  return counts;
}
