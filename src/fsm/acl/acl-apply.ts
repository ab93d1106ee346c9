import { unreachable, utf8, type LogIndex } from "../../base/index.ts";
import type { AclChange, AclResult } from "./acl-command.ts";
import type { AclTables } from "./acl-tables.ts";
import { deleteBinding, deleteMethod, logIn, setBinding, setMethod } from "./login-apply.ts";
import { deletePolicy, removePolicy, renamePolicy, setPolicy } from "./policy-apply.ts";
import { setRole, setTokenRoles } from "./role-apply.ts";
import { bootstrap, createToken, deleteToken, sweepTokens, updateToken, writeToken } from "./token-apply.ts";

/** Applies one command. */
export function applyAcl(tables: AclTables, index: LogIndex, command: AclChange): AclResult {
  return change(tables, index, command) ?? { kind: "acl-changed", modifyIndex: index };
}

/** Each of these functions gives its refusal; undefined: it is done. */
function change(tables: AclTables, index: LogIndex, command: AclChange): AclResult | undefined {
  switch (command.kind) {
    case "acl-policy-set":
    case "acl-policy-write":
      return setPolicy(tables, index, command);
    case "acl-policy-delete":
      return deletePolicy(tables, command.name);
    case "acl-policy-remove":
      return removePolicy(tables, index, command.name);
    case "acl-policy-rename":
      return renamePolicy(tables, index, command);
    case "acl-token-create":
      return createToken(tables, index, command);
    case "acl-token-update":
      return updateToken(tables, index, command);
    case "acl-token-write":
      return writeToken(tables, index, command);
    case "acl-token-delete":
      return deleteToken(tables, command.accessor);
    case "acl-tokens-sweep":
      return sweepTokens(tables, command);
    case "acl-bootstrap":
      return bootstrap(tables, index, command);
    case "acl-role-set":
      return setRole(tables, index, command);
    case "acl-role-delete":
      return tables.roles.delete(utf8(command.id)) ? undefined : { kind: "acl-not-found" };
    case "acl-token-roles":
      return setTokenRoles(tables, index, command);
    case "acl-method-set":
      return setMethod(tables, index, command);
    case "acl-method-delete":
      return deleteMethod(tables, command.name);
    case "acl-binding-set":
      return setBinding(tables, index, command);
    case "acl-binding-delete":
      return deleteBinding(tables, command.id);
    case "acl-login":
      return logIn(tables, index, command);
    default:
      return unreachable(command);
  }
}
