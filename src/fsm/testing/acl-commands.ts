import type { Prng } from "../../base/index.ts";
import type { AclChange, AclCommand } from "../acl/acl-command.ts";
import type { AclQueries } from "../acl/acl-queries.ts";
import type { KonsulFsm } from "../state-machine.ts";

type More<Kind> = Partial<AclCommand<Kind>>;

/** Its ID is its name. */
export function roleSet(id: string, more: More<"acl-role-set"> = {}): AclCommand<"acl-role-set"> {
  const grants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] };
  return { kind: "acl-role-set", id, name: id, description: "", ...grants, datacenter: "dc1", ...more };
}

export function methodSet(name: string, more: More<"acl-method-set"> = {}): AclCommand<"acl-method-set"> {
  const fields = { displayName: "", description: "", maxTokenTtlMs: 0, isGlobal: false, config: "{}" };
  return { kind: "acl-method-set", name, secret: `secret-of-${name}`, type: "jwt", ...fields, ...more };
}

export function bindingSet(id: string, method: string): AclCommand<"acl-binding-set"> {
  const fields = { description: "", selector: "", bindName: id, bindVariable: "" };
  return { kind: "acl-binding-set", id, method, bindType: "role", ...fields };
}

/** A login that follows from the present state of its auth method. */
export function login(
  acl: Pick<AclQueries, "methodRevision">,
  given: More<"acl-login"> & Pick<AclCommand<"acl-login">, "method" | "accessor" | "secretHash">,
): AclCommand<"acl-login"> {
  const token = { description: "", policies: [], roles: [], expiresAt: 0, detail: "{}" };
  const revision = acl.methodRevision(given.method);
  return { kind: "acl-login", subject: "web", node: "", nodeId: "", revision, tokensMax: 100_000, ...token, ...given };
}

/** A command of cluster version 5, about a few objects. It may be refused. */
export function randomIdentityCommand(
  prng: Prng,
  { acl, appliedIndex }: Pick<KonsulFsm, "acl" | "appliedIndex">,
): AclChange {
  const [id, name, rule] = [prng.pick(["r1", "r2"]), prng.pick(["m1", "m2"]), prng.pick(["b1", "b2", "b3"])];
  const accessor = `t${prng.between(0, 9)}`;
  const roles = acl.roles().flatMap(([one]) => (prng.chance(0.6) ? [one] : []));
  const policies = [...acl.policyNames()].filter(() => prng.chance(0.4));
  const token = { accessor, secretHash: String(appliedIndex).padStart(64, "f"), expiresAt: prng.between(0, 3) };
  const role = roleSet(id, { name: prng.pick(["a", "A", "b"]), policies });
  const logIn = login(acl, { ...token, method: name, roles, policies, node: prng.pick(["", "n1"]), tokensMax: 3 });
  const others: readonly AclChange[] = [
    { kind: "acl-role-delete", id },
    { kind: "acl-token-roles", accessor, roles },
    { kind: "acl-tokens-sweep", accessors: [accessor], seenAt: appliedIndex },
    { kind: "acl-method-delete", name },
    bindingSet(rule, name),
    { kind: "acl-binding-delete", id: rule },
  ];
  return prng.pick([role, role, methodSet(name), methodSet(name), logIn, logIn, logIn, ...others]);
}
