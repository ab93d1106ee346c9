import { format } from "../../base/index.ts";

/** From the best to the worst. */
const STATUSES = ["passing", "warning", "critical"] as const;

export type CheckStatus = (typeof STATUSES)[number];

export const status = format.oneOf(STATUSES);

export function worstOf(statuses: readonly CheckStatus[]): CheckStatus {
  if (statuses.includes("critical")) return "critical";
  return statuses.includes("warning") ? "warning" : "passing";
}
