import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { ACL_LIMITS } from "../limits.ts";
import { aclDetail } from "./acl-detail.ts";
import { aclDescription, aclName, aclPolicies, aclRules } from "./acl-row.ts";
import { bindingFields, loginFields, methodFields } from "./login-row.ts";
import { aclRoles, roleFields } from "./role-row.ts";

const { list, optional, text, u32, u53, where } = format;

/** SHA-256 of the secret, in lower-case hex: the secret itself is nowhere. */
const secretHash = where(text(64), "A token's secret hash must be 64 hex digits", (hash) =>
  /^[0-9a-f]{64}$/.test(hash),
);

const policy = { name: aclName, description: aclDescription, rules: aclRules };

/** Type bytes 0x50 to 0x5f and 0xf0 to 0xf7 belong to this domain. */
export const aclCommands = commandFormat({
  /** Makes or replaces a policy. */
  "acl-policy-set": [0x50, policy],
  "acl-policy-delete": [0x51, { name: aclName }],
  /** Its tokens and roles keep it, under the new name. */
  "acl-policy-rename": [0x58, { name: aclName, to: aclName }],
  "acl-token-create": [
    0x52,
    {
      accessor: aclName,
      secretHash,
      description: aclDescription,
      policies: aclPolicies,
      /** Wall clock, ms since 1970; 0: never. */
      expiresAt: u53,
    },
  ],
  /** The secret and the expiry stay. The token `anonymous` is made when it is not there. */
  "acl-token-update": [0x53, { accessor: aclName, description: aclDescription, policies: aclPolicies }],
  "acl-token-delete": [0x54, { accessor: aclName }],
  /** The first token, which may do everything. Works once; again only with the index that the refusal gave. */
  "acl-bootstrap": [
    0x55,
    {
      accessor: aclName,
      secretHash,
      /** 0: none. */
      resetIndex: u53,
    },
  ],
  /** Makes or changes a policy of Consul's API. Its rules are those for the native API. */
  "acl-policy-write": [0x56, { ...policy, detail: aclDetail }],
  /** Makes or changes a token of Consul's API. */
  "acl-token-write": [
    0x57,
    {
      accessor: aclName,
      /** Missing: the token must be there, and keeps its secret. */
      secretHash: optional(secretHash),
      description: aclDescription,
      policies: aclPolicies,
      expiresAt: u53,
      detail: aclDetail,
    },
  ],
  /** Deletes the policy, and takes it from its tokens and roles. Of cluster version 3. */
  "acl-policy-remove": [0x5a, { name: aclName }],
  /** From now on the state holds the index of the last change of a token or policy. Of cluster version 3. */
  "acl-index-keep": [0x59, {}],
  /** Makes or replaces a role. This command and the following ones are of cluster version 5. */
  "acl-role-set": [0x5c, { id: aclName, ...roleFields }],
  /** Its tokens lose it, and do not get a later role with its ID. */
  "acl-role-delete": [0x5d, { id: aclName }],
  /** Replaces the roles of a token. Every other change of a token keeps them. */
  "acl-token-roles": [0x5e, { accessor: aclName, roles: aclRoles }],
  /** Deletes those of the tokens that existed at the index `seenAt`. A restore may have brought others since. */
  "acl-tokens-sweep": [0x5f, { accessors: list(aclName, ACL_LIMITS.sweptMax), seenAt: u53 }],
  /** Makes or replaces an auth method. One that exists keeps its secret. */
  "acl-method-set": [0xf0, { name: aclName, ...methodFields, config: aclDetail, secret: text(256) }],
  /** Deletes its binding rules and its tokens, too. */
  "acl-method-delete": [0xf1, { name: aclName }],
  /** Makes or replaces a binding rule. Its auth method must exist, and cannot change. */
  "acl-binding-set": [0xf2, { id: aclName, ...bindingFields }],
  "acl-binding-delete": [0xf3, { id: aclName }],
  /** Makes the token of a login. It is `acl-moved` if the revision has changed, or a role or policy is gone. */
  "acl-login": [
    0xf4,
    {
      ...loginFields,
      /** Of the auth method and its binding rules, when the grants were derived from them. */
      revision: text(64),
      /** How many tokens the auth method may have. */
      tokensMax: u32,
      accessor: aclName,
      secretHash,
      description: aclDescription,
      policies: aclPolicies,
      roles: aclRoles,
      expiresAt: u53,
      detail: aclDetail,
    },
  ],
});

export type AclCommand<Kind = unknown> = CommandOf<typeof aclCommands, Kind>;
/** A command that changes an object of access control. */
export type AclChange = Exclude<AclCommand, { readonly kind: "acl-index-keep" }>;

/** The result of such a command. */
export type AclResult =
  | { readonly kind: "acl-changed"; readonly modifyIndex: LogIndex }
  | { readonly kind: "acl-not-found" }
  | { readonly kind: "acl-exists" }
  | { readonly kind: "acl-built-in" }
  | { readonly kind: "acl-unknown-policy"; readonly name: string }
  | { readonly kind: "acl-policy-in-use"; readonly accessor: string }
  /** `role` is a name. */
  | { readonly kind: "acl-policy-in-role"; readonly role: string }
  /** The auth method has this many tokens, or binding rules. */
  | { readonly kind: "acl-too-many"; readonly countMax: number }
  | { readonly kind: "acl-bootstrapped"; readonly index: LogIndex }
  /** Nothing was changed, as another change came first. */
  | { readonly kind: "acl-moved" };
