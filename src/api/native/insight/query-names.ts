import type { Permissions } from "../../../app/index.ts";
import { isNamedQuery, type QueryDefinition } from "../../../fsm/index.ts";
import { nameList } from "./attention-item.ts";

/** The sorted names that may be read. The ID of a query without a name is its secret. */
export function queryNames(queries: readonly QueryDefinition[], permissions: Permissions): readonly string[] {
  return queries
    .filter(
      (query) => isNamedQuery(query) && permissions.allows({ resource: "query", level: "read", name: query.name }),
    )
    .map(({ name, template }) => (template === undefined ? name : `${name}*`))
    .toSorted();
}

/** For a message. Those without a readable name are counted. */
export function queryList(queries: readonly QueryDefinition[], permissions: Permissions): string {
  const names = queryNames(queries, permissions);
  const otherCount = queries.length - names.length;
  return nameList(otherCount === 0 ? names : [...names, `${otherCount} without a visible name`]);
}
