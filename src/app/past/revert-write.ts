import { unreachable, type LogIndex } from "../../base/index.ts";
import type { KvResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { putOnLease } from "../keys/put-on-lease.ts";
import { putWithTtl } from "../keys/put-with-ttl.ts";
import { write, type WriteCall } from "../write.ts";
import type { RevertStep } from "./revert-plan.ts";

export interface KeyStep {
  readonly key: Uint8Array;
  readonly step: RevertStep;
  /** Only if this is the key's modify index; 0: only if it is absent. */
  readonly cas: LogIndex | undefined;
}

/** Writes one step as its own entry. `not-found`: the key or its lease no longer exists. @throws ApiError */
export async function writeStep(context: Context, call: WriteCall, { key, step, cas }: KeyStep): Promise<KvResult> {
  const target = cas === undefined ? { key } : { key, cas };
  if (step.kind === "delete") return write(context, call, { kind: "kv-delete", ...target });
  const { value, flags } = step.row;
  switch (step.kind) {
    case "set":
      return write(context, call, { kind: "kv-set", ...target, value, flags });
    case "set-with-ttl":
      return putWithTtl(context, call, { ...target, value, flags, ttlMs: step.ttlMs });
    case "set-on-lease":
      return putOnLease(context, call, { key, value, lease: step.lease, cas });
    default:
      return unreachable(step);
  }
}
