import { batch } from "@preact/signals";
import type { Token } from "../api/acl.ts";
import { isAllowed, readPermissions } from "../api/permissions.ts";
import { drafts, type Draft } from "./drafts.ts";
import { formDrafts, type OpenForms } from "./form-drafts.ts";
import { emptyOwned, owner, ownerToken } from "./owned.ts";
import { token } from "./token.ts";

/**
 * Makes the user of this tab's token the owner. The same person keeps everything, and another person nothing. If
 * either token identifies nobody, only the drafts that this one may read and write are kept.
 */
export async function handOver({ auth_method: method, subject }: Token): Promise<void> {
  const secret = token.peek();
  const next = method === null || (subject ?? "") === "" ? "" : `${method} ${subject}`;
  const isSame = ownerToken.peek() === secret || (next !== "" && next === owner.peek());
  const kept = isSame || (owner.peek() !== "" && next !== "") ? undefined : await permittedDrafts();
  if (secret !== token.peek()) return;
  batch(() => {
    if (!isSame && ownerToken.peek() !== secret) {
      emptyOwned();
      if (kept !== undefined) [drafts.value, formDrafts.value] = kept;
    }
    owner.value = next;
    ownerToken.value = secret;
  });
}

async function permittedDrafts(): Promise<readonly [ReadonlyMap<string, Draft>, OpenForms]> {
  const keys = new Map<string, Draft>();
  for (const [key, draft] of drafts.peek()) {
    const permissions = await readPermissions({ resource: "kv", name: draft.name ?? key });
    if (isAllowed(permissions, "read") && isAllowed(permissions, "write")) keys.set(key, draft);
  }
  const isAdmin = isAllowed(await readPermissions({ resource: "acl", name: "" }), "admin");
  return [keys, isAdmin ? formDrafts.peek() : {}];
}
