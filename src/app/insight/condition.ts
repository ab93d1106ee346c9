import {
  isMaintenance,
  overallStatus,
  SERF_HEALTH,
  type CheckRow,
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
  const [check] = checks.filter((one) => one.status === status).toSorted(oldestCheckFirst);
  if (check === undefined) return { condition: status, line: "" };
  const { id, node, service, name, output } = check;
  if (id === SERF_HEALTH) return { condition: status, line: `Node ${node} is unreachable` };
  const line = firstLine(service === "" && name !== "" ? `${name}: ${output}` : output);
  const isStale = lostNodeCheck({ checks }) !== undefined;
  return { condition: status, line: isStale ? `Node ${node} is unreachable; last result: ${line}` : line };
}

/** The check that says that an instance's node is unreachable. Its other checks then keep their last result. */
export function lostNodeCheck({ checks }: Pick<PlacedInstance, "checks">): CheckRow | undefined {
  return checks.find(({ id, status }) => id === SERF_HEALTH && status === "critical");
}

/** Of an instance's failing checks, the oldest is the cause. If they failed together, it is that of the node. */
export function oldestCheckFirst(a: CheckRow, b: CheckRow): number {
  return a.statusAt - b.statusAt || Number(a.service !== "") - Number(b.service !== "");
}

/** The same for a row of a list. Most rows pass, and need no lookup. */
export function healthOfEntry({ registry }: Pick<KonsulFsm, "registry">, { name, id, row }: ServiceEntry): Health {
  const placed = overallStatus(row) === "passing" ? undefined : registry.instance(name, id);
  return placed === undefined ? { condition: "passing", line: "" } : healthOf(placed);
}
