import { utf8, type LogIndex } from "../../base/index.ts";
import { ACL_LIMITS } from "../limits.ts";
import type { AclCommand, AclResult } from "./acl-command.ts";
import { detailKey } from "./acl-detail.ts";
import { generationKey } from "./acl-lookups.ts";
import type { AclTables } from "./acl-tables.ts";
import { unknownPolicy } from "./policy-apply.ts";
import { roleLinks } from "./role-apply.ts";
import { writeToken } from "./token-apply.ts";

export function setMethod(
  { methods, details }: AclTables,
  index: LogIndex,
  command: AclCommand<"acl-method-set">,
): undefined {
  const { kind: _, name, config, secret, ...fields } = command;
  const before = methods.get(utf8(name));
  const { generation = index, createIndex = index } = before ?? {};
  methods.set(utf8(name), { ...fields, generation, createIndex, modifyIndex: index });
  details.set(detailKey("method", name), { json: config });
  if (before === undefined) details.set(detailKey("method-secret", name), { json: secret });
}

/** Its tokens no longer resolve. There may be too many to delete in one entry. */
export function deleteMethod({ methods, details, bindings, lookups }: AclTables, name: string): AclResult | undefined {
  if (!methods.delete(utf8(name))) return { kind: "acl-not-found" };
  details.delete(detailKey("method", name));
  details.delete(detailKey("method-secret", name));
  for (const id of [...lookups.bindingsByMethod.membersOf(name)].toSorted()) bindings.delete(utf8(id));
  return undefined;
}

export function setBinding(
  { methods, bindings, lookups }: AclTables,
  index: LogIndex,
  command: AclCommand<"acl-binding-set">,
): AclResult | undefined {
  const { kind: _, id, ...fields } = command;
  if (!methods.has(utf8(fields.method))) return { kind: "acl-not-found" };
  const before = bindings.get(utf8(id));
  if (before !== undefined && before.method !== fields.method) return { kind: "acl-exists" };
  const countMax = ACL_LIMITS.bindingRulesMax;
  if (before === undefined && lookups.bindingsByMethod.membersOf(fields.method).size >= countMax)
    return { kind: "acl-too-many", countMax };
  bindings.set(utf8(id), { ...fields, createIndex: before?.createIndex ?? index, modifyIndex: index });
  return undefined;
}

export function deleteBinding({ bindings }: AclTables, id: string): AclResult | undefined {
  return bindings.delete(utf8(id)) ? undefined : { kind: "acl-not-found" };
}

export function logIn(tables: AclTables, index: LogIndex, command: AclCommand<"acl-login">): AclResult | undefined {
  const { accessor, method, subject, node, nodeId, tokensMax } = command;
  const generation = tables.methods.get(utf8(method))?.generation;
  const roles = roleLinks(tables, command.roles);
  const isSame =
    revisionOf(tables, method) === command.revision && unknownPolicy(tables, command.policies) === undefined;
  if (generation === undefined || roles === undefined || !isSame) return { kind: "acl-moved" };
  if (loginCountOf(tables, method) >= tokensMax) return { kind: "acl-too-many", countMax: tokensMax };
  const refusal = writeToken(tables, index, command);
  if (refusal === undefined)
    tables.links.set(utf8(accessor), { roles, login: { method, subject, node, nodeId, generation } });
  return refusal;
}

export function loginCountOf({ methods, lookups }: AclTables, name: string): number {
  return lookups.loginsByMethod.membersOf(generationKey(name, methods.get(utf8(name))?.generation)).size;
}

/** A write of the method or of a rule raises the index, and a deletion of a rule lowers the count. */
export function revisionOf(tables: AclTables, name: string): string {
  const index = Math.max(tables.methods.get(utf8(name))?.modifyIndex ?? 0, lastBindingIndex(tables, name));
  return `${index}/${tables.lookups.bindingsByMethod.membersOf(name).size}`;
}

/** When one of the method's binding rules was last written; 0: it has none. */
export function lastBindingIndex({ bindings, lookups }: AclTables, name: string): LogIndex {
  const ids = lookups.bindingsByMethod.membersOf(name);
  return Math.max(0, ...Array.from(ids, (id) => bindings.get(utf8(id))?.modifyIndex ?? 0));
}
