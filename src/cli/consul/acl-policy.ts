import type { ConsulClient } from "../index.ts";
import { idFromFlags, put, required } from "./acl-find.ts";
import { policyRow, policyText, printList, printTextOrJson, SHOWN, type Fields } from "./acl-format.ts";
import { replacingPolicy } from "./acl-removed.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { argumentText } from "./argument-data.ts";
import { boolean, string, strings, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const NAMED = { id: string("the ID of the policy, or a unique prefix"), name: string("the name of the policy") };
const CONTENT = {
  description: string("a description"),
  rules: string("the rules; @FILE, or - for standard input"),
  "valid-datacenter": strings("a datacenter in which the policy applies; all by default"),
};

export const POLICY_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl policy create",
    summary: "Creates a policy",
    flags: { name: string("the name of the policy"), ...CONTENT, ...SHOWN },
    run: async (client, args) => {
      const made = await put(client, "acl/policy", { Name: required(args, "name"), ...contentOf(args) });
      return printTextOrJson(args, made, (hasMeta) => policyText(made, hasMeta));
    },
  }),
  apiCommand({
    name: "acl policy list",
    summary: "All policies",
    flags: SHOWN,
    run: async (client, args) => printList(args, await client.json<readonly Fields[]>("acl/policies"), policyRow),
  }),
  apiCommand({
    name: "acl policy read",
    summary: "Shows a policy with its rules",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, args) => {
      const found = await client.json<Fields>(`acl/policy/${await idFromFlags(args, client, "policy")}`);
      return printTextOrJson(args, found, (hasMeta) => policyText(found, hasMeta));
    },
  }),
  apiCommand({
    name: "acl policy update",
    summary: "Updates a policy; omitted fields are unchanged",
    flags: {
      id: string("the ID of the policy, or a unique prefix"),
      name: string("the new name; without -id, the name of the policy"),
      ...CONTENT,
      "no-merge": boolean("clears omitted fields"),
      ...SHOWN,
    },
    run: update,
  }),
  apiCommand({
    name: "acl policy delete",
    summary: "Deletes a policy, and unlinks it from all tokens and roles",
    flags: { ...NAMED },
    run: async (client, args) => {
      const id = await idFromFlags(args, client, "policy");
      await client.done(`acl/policy/${id}`, { method: "DELETE" });
      out(`Policy ${JSON.stringify(id)} deleted successfully`);
    },
  }),
];

/** The fields that the flags name. */
function contentOf(args: Args): Fields {
  const [description, rules, datacenters] = [args.one("description"), args.one("rules"), args.all("valid-datacenter")];
  return {
    ...(description === undefined ? {} : { Description: description }),
    ...(rules === undefined ? {} : { Rules: argumentText(rules) }),
    ...(datacenters.length === 0 ? {} : { Datacenters: datacenters }),
  };
}

async function update(client: ConsulClient, args: Args): Promise<void> {
  const path = `acl/policy/${await idFromFlags(args, client, "policy")}`;
  const name = args.one("name");
  const changes = { ...(name === undefined ? {} : { Name: name }), ...contentOf(args) };
  const stored = await client.json<Fields>(path);
  const { Name, Description, Rules, Datacenters } = stored;
  const before = args.has("no-merge") ? { Name } : { Name, Description, Rules, Datacenters };
  const made = await replacingPolicy(client, args, stored, async () => put(client, path, { ...before, ...changes }));
  return printTextOrJson(args, made, (hasMeta) => policyText(made, hasMeta));
}
