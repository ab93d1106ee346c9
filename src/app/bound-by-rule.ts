import type { Context } from "./context.ts";
import { ApiError } from "./errors.ts";
import { untilReadable } from "./until-readable.ts";

/**
 * Refuses to delete a policy or role that a binding rule names: later logins would lack its denials. A rule with
 * variables names none, as it may fit any name. A rule that is written meanwhile counts as written afterwards.
 * @throws ApiError
 */
export async function refuseIfBound({ replica }: Context, type: "policy" | "role", name: string): Promise<void> {
  if (!replica.isSettledLeader()) await untilReadable(replica, { isConsistent: true });
  const { acl } = replica.fsm;
  const find = (one: string): unknown => (type === "role" ? acl.roleNamed(one)?.id : acl.policy(one) && one);
  const deleted = find(name);
  if (deleted === undefined) return;
  const [id, rule] =
    acl.bindingRules().find(([, one]) => one.bindType === type && find(one.bindName) === deleted) ?? [];
  if (rule === undefined) return;
  throw new ApiError(
    "conflict",
    `The binding rule ${id} of the auth method ${rule.method} binds the ${type} ${name}: change or delete that rule first`,
  );
}
