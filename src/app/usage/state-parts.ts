import type { KonsulFsm } from "../../fsm/index.ts";

export const STATE_PARTS = [
  "keys",
  "idempotency_results",
  "sessions",
  "leases",
  "services",
  "tokens",
  "other",
] as const;
export type StatePart = (typeof STATE_PARTS)[number];

/** By the name of the table. */
const PARTS: Readonly<Record<string, StatePart>> = {
  kv: "keys",
  "key-marks": "keys",
  once: "idempotency_results",
  sessions: "sessions",
  "lock-delays": "sessions",
  leases: "leases",
  services: "services",
  nodes: "services",
  instances: "services",
  checks: "services",
  "registry-marks": "services",
  "acl-tokens": "tokens",
  "acl-token-links": "tokens",
  "acl-details": "tokens",
};

/** What the state consists of, largest first. */
export function statePartsOf(
  fsm: Pick<KonsulFsm, "tableSizes">,
): readonly { readonly kind: StatePart; readonly bytes: number }[] {
  const sizes = new Map<StatePart, number>();
  for (const { name, sizeBytes } of fsm.tableSizes()) {
    const kind = PARTS[name] ?? "other";
    if (sizeBytes > 0) sizes.set(kind, (sizes.get(kind) ?? 0) + sizeBytes);
  }
  return Array.from(sizes, ([kind, bytes]) => ({ kind, bytes })).toSorted((a, b) => b.bytes - a.bytes);
}
