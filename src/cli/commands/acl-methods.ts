import { agentCommand, type Command, type Flag, type Positional } from "../command.ts";

const METHOD: Positional = { name: "NAME", help: "name of the auth method" };
const RULE: Positional = { name: "ID", help: "ID of the binding rule" };
const RULE_FLAGS: readonly Flag[] = [
  { name: "selector", value: "EXPRESSION", help: "the logins that it applies to; an empty one matches all" },
  { name: "bind-type", value: "TYPE", help: "role, policy, service, node or templated-policy" },
  { name: "bind-name", value: "NAME", help: "name of what is granted; ${value.NAME} inserts a mapped claim" },
  { name: "bind-variable", value: "NAME", help: "the name to fill into a templated policy; may insert claims, too" },
  { name: "description", value: "TEXT", help: "purpose of the rule" },
];

export const METHOD_COMMANDS: readonly Command[] = [
  agentCommand("acl auth-method set", "Create or replace an auth method", {
    positionals: [METHOD],
    flags: [
      { name: "type", value: "TYPE", help: "jwt, kubernetes or oidc" },
      { name: "config", value: "FILE", help: "the settings of that type, in JSON or YAML; - reads standard input" },
      { name: "max-token-ttl", value: "DURATION", help: "its tokens expire after this time (default: never)" },
      { name: "display-name", value: "TEXT", help: "its name on the sign-in page" },
      { name: "description", value: "TEXT", help: "purpose of the auth method" },
      { name: "file", value: "FILE", help: "the whole method, as auth-method get --json prints it" },
    ],
    load: async () => (await import("../acl/acl-methods.ts")).methodSet,
  }),
  agentCommand("acl auth-method list", "List auth methods", {
    load: async () => (await import("../acl/acl-methods.ts")).methodList,
  }),
  agentCommand("acl auth-method get", "Show an auth method, without its secrets", {
    positionals: [METHOD],
    load: async () => (await import("../acl/acl-methods.ts")).methodGet,
  }),
  agentCommand(
    "acl auth-method dry-run",
    "Show the claims of a login and each binding rule's result, and create no token",
    {
      positionals: [METHOD],
      flags: [
        { name: "bearer-token-file", value: "FILE", help: "file with the JWT; - reads standard input" },
        { name: "claims", value: "FILE", help: "claims in JSON or YAML, instead of a JWT" },
      ],
      note: "The exit code is 1 if the login would fail.",
      load: async () => (await import("../acl/acl-methods.ts")).dryRun,
    },
  ),
  agentCommand("acl auth-method delete", "Delete an auth method with its binding rules, and revoke its tokens", {
    positionals: [METHOD],
    load: async () => (await import("../acl/acl-methods.ts")).methodDelete,
  }),
  agentCommand("acl binding-rule create", "Create a binding rule and print its ID", {
    flags: [{ name: "method", value: "NAME", help: "its auth method" }, ...RULE_FLAGS],
    load: async () => (await import("../acl/acl-methods.ts")).ruleCreate,
  }),
  agentCommand("acl binding-rule list", "List binding rules", {
    flags: [{ name: "method", value: "NAME", help: "only rules of this auth method" }],
    load: async () => (await import("../acl/acl-methods.ts")).ruleList,
  }),
  agentCommand("acl binding-rule get", "Show a binding rule", {
    positionals: [RULE],
    load: async () => (await import("../acl/acl-methods.ts")).ruleGet,
  }),
  agentCommand("acl binding-rule update", "Change the given fields of a binding rule, for later logins", {
    positionals: [RULE],
    flags: RULE_FLAGS,
    load: async () => (await import("../acl/acl-methods.ts")).ruleUpdate,
  }),
  agentCommand("acl binding-rule delete", "Delete a binding rule; tokens of earlier logins stay", {
    positionals: [RULE],
    load: async () => (await import("../acl/acl-methods.ts")).ruleDelete,
  }),
];
