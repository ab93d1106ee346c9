import { agentCommand, type Command, type Flag, type Positional } from "../command.ts";

const ACCESSOR: Positional = { name: "ACCESSOR", help: "accessor ID of the token, not its secret" };
const POLICY: Positional = { name: "NAME", help: "name of the policy" };
const TOKEN_FLAGS: readonly Flag[] = [
  {
    name: "policy",
    value: "NAME",
    help: "a policy to attach; global-management grants all permissions",
    isRepeatable: true,
  },
  { name: "description", value: "TEXT", help: "purpose of the token" },
];

export const ACL_COMMANDS: readonly Command[] = [
  agentCommand("acl bootstrap", "Create the bootstrap token, which has all permissions, and print its secret", {
    load: async () => (await import("../acl.ts")).bootstrap,
  }),
  agentCommand("acl token create", "Create a token and print its secret, which is shown only once", {
    flags: [
      ...TOKEN_FLAGS,
      { name: "ttl", value: "DURATION", help: "the token expires after this time (default: never)" },
    ],
    load: async () => (await import("../acl.ts")).tokenCreate,
  }),
  agentCommand("acl token list", "List tokens, without their secrets", {
    load: async () => (await import("../acl.ts")).tokenList,
  }),
  agentCommand("acl token get", "Show a token; by default, your own", {
    positionals: [{ ...ACCESSOR, isOptional: true }],
    load: async () => (await import("../acl.ts")).tokenGet,
  }),
  agentCommand("acl token update", "Replace the policies or the description of a token", {
    positionals: [{ ...ACCESSOR, help: "accessor ID of the token; anonymous applies to requests without a token" }],
    flags: [...TOKEN_FLAGS, { name: "no-policies", help: "remove all policies from the token" }],
    load: async () => (await import("../acl.ts")).tokenUpdate,
  }),
  agentCommand("acl token delete", "Delete a token, which revokes it at once", {
    positionals: [ACCESSOR],
    load: async () => (await import("../acl.ts")).tokenDelete,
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
      { name: "file", value: "FILE", help: 'JSON or YAML with "rules", as in the API; - reads standard input' },
    ],
    load: async () => (await import("../acl.ts")).policySet,
  }),
  agentCommand("acl policy list", "List policies", {
    load: async () => (await import("../acl.ts")).policyList,
  }),
  agentCommand("acl policy get", "Show a policy and its rules", {
    positionals: [POLICY],
    load: async () => (await import("../acl.ts")).policyGet,
  }),
  agentCommand("acl policy delete", "Delete a policy that no token uses", {
    positionals: [POLICY],
    load: async () => (await import("../acl.ts")).policyDelete,
  }),
];
