import type { CheckInput } from "../../../fsm/index.ts";
import { badRequest } from "../consul-error.ts";
import type { Call } from "../route.ts";

/** Rejects a check that no agent would run, and names the setting that it needs. @throws ConsulError */
export function refuseChecks({ context }: Call, checks: readonly CheckInput[]): void {
  for (const { definition } of checks) {
    const refusal = context.refuseDefinition(definition);
    if (refusal !== undefined) throw badRequest(`Invalid check: ${refusal}`);
  }
}
