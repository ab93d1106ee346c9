import { ACL_CAPABILITIES } from "../../../fsm/index.ts";
import { PREFIX_COUNT, WRITE_INDEX } from "./keys.ts";
import {
  array,
  boolean,
  choice,
  integer,
  map,
  MESSAGE,
  model,
  nullable,
  object,
  STRING,
  string,
  time,
} from "./schema.ts";

export const ACCESSOR_ID = string("the public ID of the token");
const SECRET = string("the secret; no later response contains it");
const POLICIES = array(STRING, "the names of its policies");
export const DESCRIPTION = string("its description");
const POLICY_NAME = string("the name of the policy");

export const INDEX_FIELDS = {
  create_index: integer("the index of the write that created it"),
  modify_index: integer("the index of its last change"),
};

const DATACENTERS = array(STRING, "where it counts; empty: everywhere");

export const GRANT_FIELDS = {
  policies: POLICIES,
  service_identities: array(
    model("ServiceIdentity", "may register a service", { name: string("the service"), datacenters: DATACENTERS }),
    "its service identities",
  ),
  node_identities: array(
    model("NodeIdentity", "may register a node", { name: string("the node"), datacenter: string("where it counts") }),
    "its node identities",
  ),
  templated_policies: array(
    model("TemplatedPolicy", "a policy from a template", {
      template: string("the name of the template"),
      name: string("the service, node or key prefix; empty if the template takes none"),
      datacenters: DATACENTERS,
    }),
    "its templated policies",
  ),
};

export const ROLE_NAMES = array(STRING, "the names of its roles");

const TOKEN_FIELDS = {
  accessor_id: ACCESSOR_ID,
  description: DESCRIPTION,
  ...GRANT_FIELDS,
  roles: ROLE_NAMES,
  auth_method: nullable(string("the auth method of its login; null: no login created it")),
  subject: nullable(string("the person or workload that logged in")),
  node: nullable(string("the client agent that forwarded the login; the token is deleted with that node")),
  created_at: nullable(time("the time of the login")),
  expires_at: nullable(time("when it expires; null: never")),
  ...INDEX_FIELDS,
};

export const TOKEN = model("Token", "an ACL token, without its secret", TOKEN_FIELDS);
export const TOKEN_LIST = model("TokenList", "the tokens", {
  tokens: array(TOKEN, "the tokens that match, by accessor ID"),
  total: integer("their number, without `limit`"),
});
export const TOKEN_CREATED = model("TokenCreated", "the new token", { ...TOKEN_FIELDS, secret: SECRET });

export const BOOTSTRAP_TOKEN = model("BootstrapToken", "the bootstrap token", {
  accessor_id: ACCESSOR_ID,
  secret: SECRET,
  policies: POLICIES,
});

export const ANONYMOUS_TOKEN = model("AnonymousToken", "the request had no token", {
  accessor_id: string("always `anonymous`"),
  policies: array(STRING, "always empty"),
});

export const TOKEN_CHANGED = model("TokenChanged", "the token was updated or deleted", {
  message: MESSAGE,
  accessor_id: ACCESSOR_ID,
  modify_index: WRITE_INDEX,
});

export const POLICY = model("Policy", "an ACL policy", {
  name: POLICY_NAME,
  description: DESCRIPTION,
  rules: array(
    object("a rule; it has one of `prefix`, `exact` and `glob`", {
      resource: choice(Object.keys(ACL_CAPABILITIES), "the kind of resource"),
      "prefix?": string("matches names that start with it"),
      "exact?": string("matches this name"),
      "glob?": string("matches names by this pattern"),
      capabilities: array(STRING, "what it allows, or `deny`"),
    }),
    "its rules",
  ),
  "consul_rules?": string("its rules in Consul's format, if it was written so. They decide; `rules` approximates them"),
  "datacenters?": array(STRING, "the only datacenters in which it applies; elsewhere `rules` is empty"),
  ...INDEX_FIELDS,
});

export const POLICY_LIST = model("PolicyList", "the policies", { policies: array(POLICY, "all policies") });

export const POLICY_CHANGED = model("PolicyChanged", "the policy was stored or deleted", {
  message: MESSAGE,
  name: POLICY_NAME,
  modify_index: WRITE_INDEX,
});

export const PERMISSIONS = model("Permissions", "the permissions of the token", {
  enabled: boolean("false: ACLs are disabled, and there are no other fields"),
  "token?": object("the token", { accessor_id: ACCESSOR_ID, description: DESCRIPTION }),
  "may?": map(
    object("the decision for one capability", {
      allowed: boolean("the token has it"),
      policy: nullable(
        string("the policy that decides; null: none does, or the caller may not read the role that has it"),
      ),
      rule: nullable(string("the rule that decides")),
      "below?": array(STRING, "if denied: longer names with this prefix for which it is allowed"),
    }),
    "by capability, such as `read`",
  ),
});

export const POLICY_PREVIEW = model("PolicyPreview", "what the rules would make readable", {
  keys: object("the keys", {
    open: integer("the number of readable keys"),
    total: integer("the number of all keys"),
    folders: array(PREFIX_COUNT, "the first 20 prefixes with readable keys"),
  }),
  services: object("the services", {
    open: integer("the number of readable services"),
    total: integer("the number of all services"),
  }),
});
