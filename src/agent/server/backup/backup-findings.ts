import type { BackupExposure } from "../../../acl/index.ts";
import type { Finding } from "../../../config/index.ts";

const NAMED_MAX = 5;

/** The finding has only accessor IDs, as `cluster:read` suffices to see it. */
export async function backupFindings(exposure: BackupExposure, wallMs: number): Promise<readonly Finding[]> {
  const found = await exposure.find(wallMs);
  if (found === undefined) return [];
  const message =
    `gives full access to ${tokenList(found.readers)}: a backup has the secret of ${tokenList(found.exposed)}, which can ` +
    "manage ACLs. Replace the latter with konsul acl token create, which stores only a hash";
  return [{ code: "secret_in_backup", setting: "cluster:backup", message }];
}

function tokenList(accessors: readonly string[]): string {
  const rest = accessors.length > NAMED_MAX ? ` and ${accessors.length - NAMED_MAX} more` : "";
  return `${accessors.length === 1 ? "token" : "tokens"} ${accessors.slice(0, NAMED_MAX).join(", ")}${rest}`;
}
