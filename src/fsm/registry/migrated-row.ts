// How rows that `konsul migrate` copied are marked. The marks are in `extra`, so that client agents of earlier releases
// can still decode the rows. Only `registry-copy` writes them, so they exist from cluster version 4 on.
import { isObject } from "../../base/index.ts";

/** Where a copied instance is registered in the source cluster. */
export interface CopySource {
  readonly node: string;
  readonly id: string;
}

const INSTANCE_MARK = '{"MigratedFrom":';

/** The `extra` of a copied check. */
export const CHECK_MARK = '{"Migrated":true}';

/** The output of a copied check until it gets a result in this cluster. */
export const COPIED_OUTPUT = "Status copied by konsul migrate";

/** The `extra` of an instance with the mark in front. */
export function markedExtra(extra: string, { node, id }: CopySource): string {
  const rest = extra.length <= "{}".length ? "}" : `,${extra.slice(1)}`;
  return `${INSTANCE_MARK}${JSON.stringify({ Node: node, ServiceID: id })}${rest}`;
}

/** Undefined: the instance is not a copy. */
export function copySourceOf({ extra }: { readonly extra: string }): CopySource | undefined {
  if (!extra.startsWith(INSTANCE_MARK)) return undefined;
  try {
    const fields: unknown = JSON.parse(extra);
    const mark = isObject(fields) ? fields["MigratedFrom"] : undefined;
    return isObject(mark) ? { node: String(mark["Node"]), id: String(mark["ServiceID"]) } : undefined;
  } catch {
    return undefined;
  }
}
