import type { AclCommand } from "../acl/acl-command.ts";
import type { AclQueries } from "../acl/acl-queries.ts";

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
  return { kind: "acl-login", subject: "web", node: "", revision, tokensMax: 100_000, ...token, ...given };
}
