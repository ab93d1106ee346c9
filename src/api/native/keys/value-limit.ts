import { largeValueBytesMax, type ServerContext } from "../../../app/index.ts";
import { RESTORE } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";

/** `?large` raises the limit only for a caller who can store such a value anyway: through etcd's API, or by a restore. */
export function valueBytesMaxOf(context: ServerContext, caller: Call["caller"], query: Query): number {
  const isRaised = query.flag("large") && (context.hasEtcdPort || RESTORE().every((need) => caller.may(need)));
  return isRaised ? largeValueBytesMax(context) : context.limits.valueBytesMax;
}
