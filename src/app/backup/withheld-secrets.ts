import { AclAdmins, tokenDetail } from "../../acl/index.ts";
import { WITHHELD_SECRET, type AclRows } from "../../fsm/index.ts";
import { hashSecret } from "../secret-hash.ts";

/** Returns the edit of tokens' details for a backup that must not let its reader change ACLs. */
export function withholdAdminSecrets(acl: AclRows): (accessor: string, detail: string) => string {
  const admins = new AclAdmins(acl);
  return (accessor, detail) => {
    const secret = tokenDetail(acl, accessor)?.secret ?? "";
    if (secret === "" || secret === WITHHELD_SECRET) return detail;
    // Release 0.2.0 stored a wrong secret with some tokens, which may be that of another token.
    if (hashSecret(secret) !== acl.token(accessor)?.secretHash) return withFields(detail, { secret: "" });
    return admins.has(accessor) ? withFields(detail, { secret: WITHHELD_SECRET }) : detail;
  };
}

/** A stored detail with these fields replaced. Its other fields and their order stay. */
export function withFields(detail: string, fields: Readonly<Record<string, unknown>>): string {
  return JSON.stringify({ ...JSON.parse(detail), ...fields });
}
