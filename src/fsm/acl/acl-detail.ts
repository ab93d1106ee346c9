import { format, fromUtf8, utf8 } from "../../base/index.ts";
import { ACL_LIMITS } from "../limits.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

/** The further fields of Consul's API, as a JSON object. */
export const aclDetail = format.text(ACL_LIMITS.detailBytesMax);

/** Stands in a token's detail for a secret that a backup has left out. The token still works by its hash. */
export const WITHHELD_SECRET = "<hidden>";

const row = format.record({ json: aclDetail });

/** The fields of a policy or token that only Consul's API has, or the config or secret of an auth method. */
export type AclDetailRow = format.ValueOf<typeof row>;

export const detailRowFormat: StoredRowFormat<AclDetailRow> = { section: 40, name: "acl-details", ...row };

export function detailKey(kind: "policy" | "token" | "method" | "method-secret", name: string): Uint8Array {
  return utf8(`${kind}/${name}`);
}

export function parseDetailKey(key: Uint8Array): readonly [kind: string, name: string] {
  const text = fromUtf8(key);
  const slash = text.indexOf("/");
  return [text.slice(0, slash), text.slice(slash + 1)];
}
