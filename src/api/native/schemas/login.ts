import { AUTH_METHOD_TYPES, BIND_TYPES } from "../../../app/index.ts";
import { CONFIG_PROPERTIES } from "../bodies/login-schemas.ts";
import { ACCESSOR_ID, DESCRIPTION, GRANT_FIELDS, INDEX_FIELDS, ROLE_NAMES } from "./acl.ts";
import { WRITE_INDEX } from "./keys.ts";
import {
  anyOf,
  ANYTHING,
  array,
  boolean,
  choice,
  map,
  MESSAGE,
  model,
  nullable,
  object,
  optional,
  STRING,
  string,
} from "./schema.ts";

const METHOD_NAME = string("the name of the auth method");
const RULE_ID = string("the ID of the binding rule");
const SELECTOR = string("the logins that it applies to; empty: all");
const BIND_TYPE = choice(BIND_TYPES, "the kind of what it grants");
const WARNING = nullable(string("why the rule may not grant what is meant"));

export const AUTH_METHOD = model("AuthMethod", "an auth method", {
  name: METHOD_NAME,
  type: choice(AUTH_METHOD_TYPES, "its type"),
  display_name: string("its name on the sign-in page"),
  description: DESCRIPTION,
  max_token_ttl: nullable(string("its tokens expire after this duration; null: never")),
  token_locality: choice(["local", "global"], "what Consul's API reports for its tokens"),
  config: object("the settings that were given", optional(CONFIG_PROPERTIES)),
  ...INDEX_FIELDS,
});

export const AUTH_METHOD_LIST = model("AuthMethodList", "the auth methods", {
  auth_methods: array(AUTH_METHOD, "all auth methods"),
});

export const AUTH_METHOD_STORED = model("AuthMethodStored", "the auth method was stored", {
  message: MESSAGE,
  name: METHOD_NAME,
  modify_index: WRITE_INDEX,
});

export const AUTH_METHOD_DELETED = model("AuthMethodDeleted", "the auth method was deleted", {
  message: MESSAGE,
  name: METHOD_NAME,
});

export const BINDING_RULE = model("BindingRule", "a binding rule", {
  id: RULE_ID,
  auth_method: METHOD_NAME,
  description: DESCRIPTION,
  selector: SELECTOR,
  bind_type: BIND_TYPE,
  bind_name: string("the name of what it grants"),
  bind_variable: string("the name to fill into a templated policy; empty: none"),
  warning: WARNING,
  ...INDEX_FIELDS,
});

export const BINDING_RULE_LIST = model("BindingRuleList", "the binding rules", {
  binding_rules: array(BINDING_RULE, "the binding rules, by ID"),
});

export const BINDING_RULE_DELETED = model("BindingRuleDeleted", "the binding rule was deleted", {
  message: MESSAGE,
  id: RULE_ID,
});

export const LOGGED_OUT = model("LoggedOut", "the token was deleted", { message: MESSAGE, accessor_id: ACCESSOR_ID });

export const LOGIN_DRY_RUN = model("LoginDryRun", "what a login would do", {
  allowed: boolean("it would get a token"),
  problem: nullable(string("why it would not")),
  subject: nullable(string("the person or workload")),
  claims: map(ANYTHING, "the claims; not verified if the problem is about the JWT"),
  fields: map(anyOf([STRING, array(STRING, "a list")], "a value"), "what selectors see, such as `value.NAME`"),
  rules: array(
    object("the result of a binding rule", {
      id: RULE_ID,
      selector: SELECTOR,
      bind_type: BIND_TYPE,
      matches: boolean("its selector matches"),
      binding: nullable(string("the name that it binds, with the claims filled in")),
      problem: nullable(string("why it grants nothing, such as a missing role")),
    }),
    "each binding rule of the method",
  ),
  grants: object("what the token would have", { ...GRANT_FIELDS, roles: ROLE_NAMES }),
});
