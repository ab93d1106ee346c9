import { ConnectionError } from "./connection-error.ts";
import { ForeignResponseError, type KonsulError } from "./errors.ts";

/**
 * When a request may be sent again. `always`: it is a read, or repeating it is harmless. `with-key`: it is a write that
 * carries an idempotency key. `if-not-applied`: it is any other write.
 */
export type Retry = "always" | "with-key" | "if-not-applied";

/** Conditions of one agent that a retry does not cure, but another agent may. */
const OF_ONE_AGENT: ReadonlySet<string> = new Set(["untrusted_node", "disk_full"]);

/** Whether a write that failed like this may have been applied. Only an agent's own 503 rules that out, not a proxy's. */
export function mayBeApplied(error: KonsulError): boolean {
  if (error instanceof ConnectionError) return error.mayHaveArrived;
  const { status = 0, code } = error;
  // A proxy may show a page, or redirect to one, when its connection to the agent breaks.
  if (error instanceof ForeignResponseError && status < 400) return error.isOutage;
  return status >= 500 && (status !== 503 || code === "invalid_response");
}

/** Whether this rejection is the stored result of an idempotency key, and so also that of earlier attempts. */
export function isResultOfWrite({ code, details }: KonsulError): boolean {
  return ["cas_conflict", "not_found", "lock_held"].includes(code) || (code === "conflict" && "errors" in details);
}

/** Whether a transient failure can be expected to pass within the timeout of a call. */
export function mayPassSoon({ code }: KonsulError, addressCount: number): boolean {
  return OF_ONE_AGENT.has(code) ? addressCount > 1 : code !== "state_full" && code !== "internal";
}
