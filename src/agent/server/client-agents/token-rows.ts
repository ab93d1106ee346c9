import { fromUtf8 } from "../../../base/index.ts";
import { type AclIdentity, type AclQueries } from "../../../fsm/index.ts";
import { encodeAclState } from "../../protocol/acl-state.ts";

/** By the hash of its secret; empty: the anonymous one. */
export function identify(acl: AclQueries, secretHash: Uint8Array): AclIdentity | undefined {
  return secretHash.length === 0 ? acl.anonymous() : acl.identify(fromUtf8(secretHash));
}

/** The server's response to an agent's request for this token. */
export function aclStateFor(acl: AclQueries, secretHash: Uint8Array): Uint8Array {
  const identity = identify(acl, secretHash);
  if (identity === undefined) return encodeAclState({ isKnown: false, rows: [] });
  return encodeAclState({ isKnown: true, rows: acl.rowsFor(identity.accessor) });
}
