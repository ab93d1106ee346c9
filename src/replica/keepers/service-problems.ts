import { format } from "../../base/index.ts";

const { list, record, text, u32 } = format;

export const SERVICE_PROBLEM_NAME_BYTES_MAX = 1_024;
/** How many problems one server reports, and how many machines it names for each. */
const PROBLEMS_MAX = 1_000;
const MACHINES_MAX = 5;

/**
 * `denied`: the servers reject its registration. `stuck`: its agent has not synced it for a minute. The other two are
 * warnings: the catalog has it, but its token was deleted or has expired, or has lost the permission.
 * With `-in-file`, the token must be replaced in a file on that machine.
 */
export type ServiceProblemCause = "stuck" | `${"denied" | "token-invalid" | "token-denied"}${"" | "-in-file"}`;

const fields = {
  /** The name of the service, which decides who may see the problem; empty: it is about a check of the node. */
  service: text(SERVICE_PROBLEM_NAME_BYTES_MAX),
  /** The ID of that check. */
  check: text(SERVICE_PROBLEM_NAME_BYTES_MAX),
  /** A `ServiceProblemCause`, or one of a later release. */
  cause: text(64),
};

/** A problem of one service of a client agent. It has no free text, which could name other services. */
export const serviceProblemFormat = record(fields);
export type ServiceProblem = format.ValueOf<typeof serviceProblemFormat>;

/** The host's clock is wrong. It is reported like a service's problem, which no metric counts. */
export const CLOCK_SKEW: ServiceProblem = { service: "", check: "", cause: "clock-skew" };

/** The same problem on any number of machines, of which the first few are named. */
export const sharedServiceProblemFormat = record({ ...fields, machines: list(text()), machineCount: u32 });
export type SharedServiceProblem = format.ValueOf<typeof sharedServiceProblemFormat>;

/** Merges equal problems, so that their size does not grow with the fleet. Beyond the limit, warnings are left out first. */
export function mergeServiceProblems(
  problems: Iterable<SharedServiceProblem>,
  countMax = PROBLEMS_MAX,
): readonly SharedServiceProblem[] {
  const merged = new Map<string, SharedServiceProblem>();
  for (const problem of problems) {
    const key = JSON.stringify([problem.service, problem.check, problem.cause]);
    const known = merged.get(key);
    const machines = [...(known?.machines ?? []), ...problem.machines].toSorted().slice(0, MACHINES_MAX);
    merged.set(key, { ...problem, machines, machineCount: (known?.machineCount ?? 0) + problem.machineCount });
  }
  return [...merged.values()].toSorted((a, b) => Number(isWarning(a)) - Number(isWarning(b))).slice(0, countMax);
}

function isWarning({ cause }: ServiceProblem): boolean {
  return cause.startsWith("token-");
}
