import type { JSX } from "preact";
import { explainPermissions } from "../api/acl.ts";
import type { Role } from "../api/roles.ts";
import { usePolicies } from "../state/access.ts";
import { useLive } from "../state/live.ts";
import { displayName } from "../text/grants.ts";
import { describeRules } from "../text/rules.ts";

/** What the deletion of a role does besides taking permissions from others. */
export function RoleDeletionEffects({ role }: { readonly role: Role }): JSX.Element {
  const policies = usePolicies().data?.filter(({ name }) => role.policies.includes(name)) ?? [];
  const denials = policies.flatMap(({ rules }) => rules).filter(({ capabilities }) => capabilities.includes("deny"));
  // `rules` only approximates such a policy, in which a `read` can also override a `write`.
  const ofConsul = policies.filter(({ consul_rules: text }) => text !== undefined).map(({ name }) => displayName(name));
  const { data: own } = useLive({
    name: "own acl admin",
    kind: "acl",
    load: async (abort) => explainPermissions({ resource: "acl", name: "" }, abort),
  });
  return (
    <>
      {denials.length > 0 && (
        <b class="block red">These denials end, so its tokens may gain access: {describeRules(denials)}.</b>
      )}
      {ofConsul.length > 0 && (
        <span class="block">
          Whatever the rules of {ofConsul.join(", ")} restrict is no longer restricted by this role.
        </span>
      )}
      {own?.some(({ source }) => source?.role === role.name) === true && (
        <b class="block red">
          Your own token has acl:admin through this role, and loses it unless another grant has it too.
        </b>
      )}
    </>
  );
}
