import { agentCommand, type Command, type Flag, type Positional } from "../command.ts";
import { METHOD_COMMANDS } from "./acl-methods.ts";

const ACCESSOR: Positional = { name: "ACCESSOR", help: "accessor ID of the token, not its secret" };
const POLICY: Positional = { name: "NAME", help: "name of the policy" };
const ROLE: Positional = { name: "NAME", help: "name of the role" };
const GRANT_FLAGS: readonly Flag[] = [
  {
    name: "policy",
    value: "NAME",
    help: "a policy to attach; global-management grants all permissions",
    isRepeatable: true,
  },
  {
    name: "service-identity",
    value: "NAME[:DC,…]",
    help: "may register this service, and read all services and nodes",
    isRepeatable: true,
  },
  {
    name: "node-identity",
    value: "NAME[:DC]",
    help: "may register this node, and read all services",
    isRepeatable: true,
  },
  {
    name: "templated-policy",
    value: "TEMPLATE[:NAME]",
    help: "a built-in template, such as builtin/dns or konsul/key-prefix:web",
    isRepeatable: true,
  },
];
const TOKEN_FLAGS: readonly Flag[] = [
  { name: "role", value: "NAME", help: "a role to attach", isRepeatable: true },
  ...GRANT_FLAGS,
  { name: "description", value: "TEXT", help: "purpose of the token" },
];

export const ACL_COMMANDS: readonly Command[] = [
  agentCommand("acl bootstrap", "Create the bootstrap token, which has all permissions, and print its secret", {
    load: async () => (await import("../acl/acl.ts")).bootstrap,
  }),
  agentCommand("acl token create", "Create a token and print its secret, which is shown only once", {
    flags: [
      ...TOKEN_FLAGS,
      { name: "ttl", value: "DURATION", help: "the token expires after this time (default: never)" },
    ],
    load: async () => (await import("../acl/acl.ts")).tokenCreate,
  }),
  agentCommand("acl token list", "List tokens, without their secrets", {
    flags: [
      { name: "role", value: "NAME", help: "only tokens with this role" },
      { name: "method", value: "NAME", help: "only tokens from logins with this auth method" },
    ],
    load: async () => (await import("../acl/acl.ts")).tokenList,
  }),
  agentCommand("acl token get", "Show a token; by default, your own", {
    positionals: [{ ...ACCESSOR, isOptional: true }],
    load: async () => (await import("../acl/acl.ts")).tokenGet,
  }),
  agentCommand("acl token update", "Replace the policies, roles, identities or description of a token", {
    positionals: [{ ...ACCESSOR, help: "accessor ID of the token; anonymous applies to requests without a token" }],
    flags: [
      ...TOKEN_FLAGS,
      { name: "no-policies", help: "remove all policies from the token" },
      { name: "no-roles", help: "remove all roles from the token" },
      { name: "no-identities", help: "remove all identities and templated policies from the token" },
    ],
    note: "Each flag replaces its own list, and the other lists stay.",
    load: async () => (await import("../acl/acl.ts")).tokenUpdate,
  }),
  agentCommand("acl token delete", "Delete a token, which revokes it at once", {
    positionals: [{ ...ACCESSOR, help: `${ACCESSOR.help}; - reads one from each line of standard input` }],
    load: async () => (await import("../acl/acl.ts")).tokenDelete,
  }),
  agentCommand("acl policy set", "Create or replace a policy", {
    positionals: [POLICY],
    flags: [
      {
        name: "rule",
        value: "RULE",
        help: "kv:prefix:web/:read,list or cluster:read; a deny rule takes precedence",
        isRepeatable: true,
      },
      { name: "file", value: "FILE", help: 'JSON or YAML with "rules" or "consul_rules"; - reads standard input' },
    ],
    load: async () => (await import("../acl/acl.ts")).policySet,
  }),
  agentCommand("acl policy list", "List policies", {
    load: async () => (await import("../acl/acl.ts")).policyList,
  }),
  agentCommand("acl policy get", "Show a policy and its rules", {
    positionals: [POLICY],
    load: async () => (await import("../acl/acl.ts")).policyGet,
  }),
  agentCommand("acl policy delete", "Delete a policy that no token or role uses", {
    positionals: [POLICY],
    load: async () => (await import("../acl/acl.ts")).policyDelete,
  }),
  agentCommand("acl role set", "Create or replace a role, which applies at once to its tokens", {
    positionals: [ROLE],
    flags: [
      ...GRANT_FLAGS,
      { name: "description", value: "TEXT", help: "purpose of the role" },
      { name: "file", value: "FILE", help: "JSON or YAML, as role get --json prints it; - reads standard input" },
    ],
    load: async () => (await import("../acl/acl-roles.ts")).roleSet,
  }),
  agentCommand("acl role list", "List roles", {
    flags: [{ name: "policy", value: "NAME", help: "only roles with this policy" }],
    load: async () => (await import("../acl/acl-roles.ts")).roleList,
  }),
  agentCommand("acl role get", "Show a role", {
    positionals: [ROLE],
    load: async () => (await import("../acl/acl-roles.ts")).roleGet,
  }),
  agentCommand("acl role delete", "Delete a role; its tokens lose its permissions at once", {
    positionals: [ROLE],
    load: async () => (await import("../acl/acl-roles.ts")).roleDelete,
  }),
  agentCommand("acl templated-policy list", "List the templates of policies", {
    load: async () => (await import("../acl/acl-roles.ts")).templateList,
  }),
  agentCommand("acl templated-policy get", "Print the rules of a template", {
    positionals: [
      { name: "TEMPLATE", help: "name of the template" },
      { name: "NAME", help: "the service, node or key prefix to fill in", isOptional: true, mayBeKey: true },
    ],
    load: async () => (await import("../acl/acl-roles.ts")).templateGet,
  }),
  ...METHOD_COMMANDS,
  agentCommand("acl explain", "Show why a token has or lacks a permission", {
    positionals: [
      { name: "PERMISSION", help: "a native one, such as kv:write, or one of Consul's, such as key:write" },
      { name: "NAME", help: "the key, service or node (default: all of them)", isOptional: true, mayBeKey: true },
    ],
    flags: [
      { name: "prefix", help: "ask about all names that begin with NAME, as kv:list always does" },
      { name: "accessor", value: "ID", help: "another token than your own, or anonymous; needs acl:admin" },
    ],
    note: "The exit code is 1 if the permission is denied.",
    load: async () => (await import("../acl/acl-explain.ts")).explain,
  }),
];
