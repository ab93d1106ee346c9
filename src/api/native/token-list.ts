import type { AclRows, AclTokenRow } from "../../fsm/index.ts";
import { parameter, type QueryParameter } from "../http/index.ts";
import type { IncrementalFields } from "./lists.ts";
import type { Query } from "./query.ts";
import { tokenFields } from "./token-fields.ts";

export const TOKEN_FILTERS: readonly QueryParameter[] = [
  parameter("role", "string", "only tokens with the role of this name"),
  parameter("auth_method", "string", "only tokens from logins with this auth method"),
  parameter("login", "boolean", "only tokens from logins, or with `false` only the others"),
  parameter("search", "string", "only tokens with this text in accessor ID, description or subject, in any case"),
  parameter("limit", "integer", "returns at most so many; `total` counts all that match"),
];

/** Parses the filters, and returns what writes the list from a snapshot of the ACLs. @throws ApiError */
export function tokenListOf(query: Query): (acl: AclRows) => IncrementalFields {
  const limit = query.integer("limit", { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? Infinity;
  const matches = filterOf(query);
  return function* fields(acl) {
    let total = 0;
    const tokens = Iterator.from(acl.tokens()).map(([accessor, row]) => {
      if (!matches(acl, accessor, row)) return undefined;
      total += 1;
      return total > limit ? undefined : tokenFields(acl, accessor);
    });
    yield ["tokens", tokens];
    yield ["total", total];
  };
}

function filterOf(query: Query): (acl: AclRows, accessor: string, row: AclTokenRow) => boolean {
  const role = query.raw("role")?.toLowerCase();
  const method = query.raw("auth_method");
  const isLogin = query.has("login") ? query.flag("login") : undefined;
  const search = query.raw("search")?.toLowerCase();
  return (acl, accessor, { description }) => {
    const { roles, login } = acl.links(accessor);
    const texts = [accessor, description, login?.subject ?? ""];
    return (
      (role === undefined || roles.some(({ name }) => name.toLowerCase() === role)) &&
      (method === undefined || login?.method === method) &&
      (isLogin === undefined || isLogin === (login !== undefined)) &&
      (search === undefined || texts.some((text) => text.toLowerCase().includes(search)))
    );
  };
}
