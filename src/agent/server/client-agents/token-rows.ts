import { DENY_RULES, ruleSourcesOf } from "../../../acl/index.ts";
import { fromUtf8 } from "../../../base/index.ts";
import { ACL_LIMITS, type AclIdentity, type AclQueries, type CopiedRow } from "../../../fsm/index.ts";
import { encodeAclState } from "../../protocol/acl-state.ts";

/** By the hash of its secret; empty: the anonymous one. */
export function identify(acl: AclQueries, secretHash: Uint8Array): AclIdentity | undefined {
  return secretHash.length === 0 ? acl.anonymous() : acl.identify(fromUtf8(secretHash));
}

/** The server's response to an agent's request for this token. */
export function aclStateFor(
  acl: AclQueries,
  secretHash: Uint8Array,
  { readsRoles = true }: { readonly readsRoles?: boolean } = {},
): Uint8Array {
  const identity = identify(acl, secretHash);
  if (identity === undefined) return encodeAclState({ isKnown: false, rows: [] });
  const isFlat = !readsRoles && acl.links(identity.accessor).roles.length > 0;
  const rows = isFlat ? flatRows(acl, identity) : acl.rowsFor(identity.accessor);
  return encodeAclState({ isKnown: true, rows });
}

/**
 * An agent before release 0.5.0 ignores roles, and would miss their deny rules. So it gets a token that has all grants
 * itself. If they do not fit into one token, it gets one that may do nothing.
 */
function flatRows(acl: AclQueries, { accessor, policies }: AclIdentity): readonly CopiedRow[] {
  const rules = new Set(ruleSourcesOf(acl, { accessor, policies: [] }).flatMap(({ texts }) => texts));
  const detail = JSON.stringify({ rules: [...rules] });
  const fits = policies.length <= ACL_LIMITS.policiesMax && Buffer.byteLength(detail) <= ACL_LIMITS.detailBytesMax;
  const denied = { policies: [], detail: JSON.stringify({ rules: [DENY_RULES] }) };
  return acl.flatRowsFor(accessor, fits ? { policies, detail } : denied);
}
