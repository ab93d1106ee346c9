import { UsageError, type ConsulClient } from "../index.ts";
import { expandId, givenFields, put, required } from "./acl-find.ts";
import { printList, printTextOrJson, ruleRow, ruleText, SHOWN, type Fields } from "./acl-format.ts";
import { reportRule } from "./acl-removed.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { boolean, string, strings, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const NAMED = { id: string("the ID of the binding rule, or a unique prefix") };
const CONTENT = {
  description: string("a description"),
  selector: string("the logins to which the rule applies; all by default"),
  "bind-type": string("service (the default), node, role, policy or templated-policy"),
  "bind-name": string("what a login gets; it may contain ${value.NAME}"),
  "bind-vars": strings("name=VALUE: the variable of a templated policy; it may contain ${value.NAME}"),
};

/** The flag of each field. */
const FIELDS = { Description: "description", Selector: "selector", BindType: "bind-type", BindName: "bind-name" };

export const RULE_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl binding-rule create",
    summary: "Creates a binding rule",
    flags: { method: string("the name of the auth method"), ...CONTENT, ...SHOWN },
    run: async (client, args) =>
      print(args, await put(client, "acl/binding-rule", changed(args, newRule(args, required(args, "method"))))),
  }),
  apiCommand({
    name: "acl binding-rule list",
    summary: "All binding rules",
    flags: { method: string("only those of this auth method"), ...SHOWN },
    run: async (client, args) => {
      const query = { authmethod: args.all("method") };
      printList(args, await client.json<readonly Fields[]>("acl/binding-rules", { query }), ruleRow);
    },
  }),
  apiCommand({
    name: "acl binding-rule read",
    summary: "Shows a binding rule",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, args) => print(args, await client.json<Fields>(`acl/binding-rule/${await idOf(client, args)}`)),
  }),
  apiCommand({
    name: "acl binding-rule update",
    summary: "Updates a binding rule; omitted fields are unchanged",
    flags: { ...NAMED, ...CONTENT, "no-merge": boolean("clears omitted fields"), ...SHOWN },
    run: async (client, args) => {
      const path = `acl/binding-rule/${await idOf(client, args)}`;
      const stored = await client.json<Fields>(path);
      const before = args.has("no-merge") ? newRule(args, stored["AuthMethod"]) : stored;
      const made = await put(client, path, changed(args, before));
      reportRule(args, stored, made);
      print(args, made);
    },
  }),
  apiCommand({
    name: "acl binding-rule delete",
    summary: "Deletes a binding rule; the tokens of earlier logins keep their permissions",
    flags: NAMED,
    run: async (client, args) => {
      const id = await idOf(client, args);
      await client.done(`acl/binding-rule/${id}`, { method: "DELETE" });
      out(`Binding rule ${JSON.stringify(id)} deleted successfully`);
    },
  }),
];

async function idOf(client: ConsulClient, args: Args): Promise<string> {
  return expandId(client, "acl/binding-rules", "ID", required(args, "id"));
}

function newRule(args: Args, AuthMethod: unknown): Fields {
  return { AuthMethod, BindType: "service", BindName: required(args, "bind-name") };
}

/** The rule with the fields that the flags name. @throws UsageError */
function changed(args: Args, { BindVars, ...before }: Fields): Fields {
  const rule = { ...before, ...givenFields(args, FIELDS) };
  const variables = args.all("bind-vars").map((pair) => {
    const [, name, value] = /^([^=]+)=([^]*)$/.exec(pair) ?? [];
    if (name === undefined) throw new UsageError(`-bind-vars must be NAME=VALUE, not ${pair}`);
    return [name, value] as const;
  });
  if (rule["BindType"] === "templated-policy")
    return { ...rule, BindVars: variables.length === 0 ? BindVars : Object.fromEntries(variables) };
  if (variables.length > 0) throw new UsageError("Cannot specify -bind-vars when -bind-type is not templated-policy");
  return rule;
}

function print(args: Args, rule: Fields): void {
  printTextOrJson(args, rule, (hasMeta) => ruleText(rule, hasMeta));
}
