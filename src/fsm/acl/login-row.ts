import { format } from "../../base/index.ts";
import { ACL_LIMITS } from "../limits.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import { aclDescription, aclName } from "./acl-row.ts";

const { flag, list, optional, record, text, u53, word } = format;

const indexes = { createIndex: u53, modifyIndex: u53 };

export const methodFields = {
  type: word(["jwt", "kubernetes", "oidc"]),
  displayName: aclDescription,
  description: aclDescription,
  /** 0: its tokens never expire. */
  maxTokenTtlMs: u53,
  isGlobal: flag,
};

export const bindingFields = {
  /** The name of the auth method. */
  method: aclName,
  description: aclDescription,
  selector: text(ACL_LIMITS.selectorBytesMax),
  bindType: word(["service", "node", "role", "policy", "templated-policy"]),
  bindName: text(ACL_LIMITS.bindNameBytesMax),
  /** The variable `Name` of a templated policy; empty: none. */
  bindVariable: text(ACL_LIMITS.bindNameBytesMax),
};

export const loginFields = {
  /** The name of the auth method. */
  method: aclName,
  /** The person or workload. */
  subject: text(ACL_LIMITS.subjectBytesMax),
  /** The node of the client agent that forwarded the login; empty: there was none. */
  node: text(),
  /** The ID of that node, which a rename keeps; empty: it is unknown. */
  nodeId: text(),
};

const method = record({
  ...methodFields,
  /** Tells it from a deleted method with the same name, whose tokens may still have rows. A restore keeps it. */
  generation: u53,
  ...indexes,
});
const binding = record({ ...bindingFields, ...indexes });
const login = record({ ...loginFields, generation: u53 });
const links = record({
  roles: list(record({ id: aclName, generation: u53 }), ACL_LIMITS.rolesMax),
  login: optional(login),
});

/** By name. Its config and its secret are details, which neither the history nor a client agent gets. */
export type StoredMethodRow = format.ValueOf<typeof method>;
export interface AclAuthMethodRow extends StoredMethodRow {
  /** A JSON object with the field names of Consul's API. */
  readonly config: string;
  /** Random, and known to the servers alone. */
  readonly secret: string;
}
/** By ID. */
export type AclBindingRuleRow = format.ValueOf<typeof binding>;
/** The origin of a token that a login created. */
export type AclLogin = format.ValueOf<typeof login>;
/** By accessor, for a token that has roles or comes from a login. It may name deleted roles. */
export type TokenLinksRow = format.ValueOf<typeof links>;

export const methodRowFormat: StoredRowFormat<StoredMethodRow> = { section: 43, name: "acl-auth-methods", ...method };
export const bindingRowFormat: StoredRowFormat<AclBindingRuleRow> = {
  section: 44,
  name: "acl-binding-rules",
  ...binding,
};
export const linksRowFormat: StoredRowFormat<TokenLinksRow> = { section: 45, name: "acl-token-links", ...links };
