import { badRequest, durationOf, type ValueOf } from "../../../app/index.ts";
import type { ServiceInstance } from "../../../fsm/index.ts";
import type { CHECK_BODY } from "./request-schemas.ts";

type Fields = ValueOf<typeof CHECK_BODY>;
type ActiveCheck = ServiceInstance["checks"][number];
type RefuseCheck = (kind: "http" | "tcp", target: string) => string | undefined;

interface Checks {
  /** Sorted by name. */
  readonly checks: readonly ActiveCheck[];
  /** The TTL, if one of the checks is a TTL. */
  readonly ttlMs: number | undefined;
}

const INTERVAL_MS = 10_000;
const INTERVAL_MS_MIN = 500;
const INTERVAL_MS_MAX = 86_400_000;
const TIMEOUT_MS = 5000;

/** Reads the field `checks` of a registration. @throws ApiError that names the faulty field */
export function readChecks(given: readonly Fields[], refuse: RefuseCheck): Checks {
  const ttls: number[] = [];
  const checks: ActiveCheck[] = [];
  for (const check of given) {
    const kind = kindOf(check);
    if (kind === "ttl") ttls.push(durationOf("checks.ttl", check.ttl) ?? 0);
    else checks.push(readActive(check, kind, refuse));
  }
  if (ttls.length > 1) throw badRequest("checks", `must contain at most one TTL check: there are ${ttls.length}`);
  const sorted = checks.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const twice = sorted.find(({ name }, at) => sorted[at + 1]?.name === name);
  if (twice !== undefined) throw badRequest("checks", `must have unique names: "${twice.name}" occurs twice`);
  return { checks: sorted, ttlMs: ttls[0] };
}

function kindOf(check: Fields): "http" | "tcp" | "ttl" {
  const kinds = (["http", "tcp", "ttl"] as const).filter((kind) => check[kind] !== undefined);
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1) {
    throw badRequest("checks", `must each have one of http, tcp and ttl: one has ${kinds.join(" and ") || "none"}`);
  }
  return kind;
}

function readActive(check: Fields, kind: "http" | "tcp", refuse: RefuseCheck): ActiveCheck {
  const target = check[kind] ?? "";
  const refusal = refuse(kind, target);
  if (refusal !== undefined) throw badRequest(`checks.${kind}`, refusal);
  const intervalMs = durationOf("checks.interval", check.interval) ?? INTERVAL_MS;
  if (intervalMs < INTERVAL_MS_MIN || intervalMs > INTERVAL_MS_MAX) {
    throw badRequest("checks.interval", `must be from ${INTERVAL_MS_MIN}ms to 24h`);
  }
  const timeoutMs = durationOf("checks.timeout", check.timeout) ?? Math.min(TIMEOUT_MS, intervalMs);
  if (timeoutMs < 1 || timeoutMs > intervalMs) throw badRequest("checks.timeout", "must be from 1ms to the interval");
  return {
    name: nameOf(check.name ?? kind),
    kind,
    target,
    intervalMs,
    timeoutMs,
    successThreshold: check.success_threshold ?? 1,
    failureThreshold: check.failure_threshold ?? 1,
  };
}

/** The name of a check becomes part of its ID. */
function nameOf(name: string): string {
  if (/^[^\p{C}/:]+$/u.test(name)) return name;
  throw badRequest("checks.name", "must be text without /, : and control characters, and not empty");
}
