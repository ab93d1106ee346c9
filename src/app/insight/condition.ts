import {
  isMaintenance,
  overallStatus,
  type KonsulFsm,
  type PlacedInstance,
  type ServiceEntry,
} from "../../fsm/index.ts";

/** An instance's status, with maintenance told apart from a failure. */
export type Condition = "critical" | "warning" | "maintenance" | "passing";

/** The worst first. */
const CONDITIONS: readonly Condition[] = ["critical", "warning", "maintenance", "passing"];

export interface Health {
  readonly condition: Condition;
  /** The first line of the worst check, or the reason of the maintenance. */
  readonly line: string;
}

/** The ID prefix of the check that puts an instance into maintenance. */
export const MAINTENANCE = "_service_maintenance:";
const LINE_MAX = 200;

export function worse(a: Condition, b: Condition): Condition {
  return CONDITIONS.indexOf(a) <= CONDITIONS.indexOf(b) ? a : b;
}

export function conditionOf({ checks, status }: Pick<PlacedInstance, "checks" | "status">): Condition {
  return checks.some(isMaintenance) ? "maintenance" : status;
}

export function firstLine(text: string): string {
  return text.split("\n", 1)[0]?.slice(0, LINE_MAX) ?? "";
}

/** An instance's health, from its own checks and those of its node. */
export function healthOf({ checks, status }: Pick<PlacedInstance, "checks" | "status">): Health {
  const out = checks.find(isMaintenance);
  if (out !== undefined) return { condition: "maintenance", line: firstLine(out.notes) };
  if (status === "passing") return { condition: status, line: "" };
  const failing = checks.filter((check) => check.status === status);
  // A check of the instance is more specific than one of its node.
  const { service, name, output } = failing.find((check) => check.service !== "") ?? failing[0] ?? NOTHING;
  return { condition: status, line: firstLine(service === "" && name !== "" ? `${name}: ${output}` : output) };
}

const NOTHING = { service: "", name: "", output: "" };

/** The same for a row of a list. Most rows pass, and need no lookup. */
export function healthOfEntry({ registry }: Pick<KonsulFsm, "registry">, { name, id, row }: ServiceEntry): Health {
  const placed = overallStatus(row) === "passing" ? undefined : registry.instance(name, id);
  return placed === undefined ? { condition: "passing", line: "" } : healthOf(placed);
}
