import { UsageError, type ConsulClient } from "../index.ts";
import { policyFromFlags } from "./acl-find.ts";
import { META, policyRow, policyText, printTextOrJson, type Fields } from "./acl-format.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { argumentText } from "./argument-data.ts";
import { boolean, FORMAT, string, strings, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const SHOWN = { meta: META, format: FORMAT };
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
      const name = args.one("name") ?? "";
      if (name === "") throw new UsageError("Missing required '-name' flag");
      const made = await write(client, "acl/policy", { Name: name, ...contentOf(args) });
      return printTextOrJson(args, made, (hasMeta) => policyText(made, hasMeta));
    },
  }),
  apiCommand({
    name: "acl policy list",
    summary: "All policies",
    flags: SHOWN,
    run: async (client, args) => {
      const rows = await client.json<readonly Fields[]>("acl/policies");
      return printTextOrJson(args, rows, (hasMeta) => rows.map((row) => policyRow(row, hasMeta)).join("\n"));
    },
  }),
  apiCommand({
    name: "acl policy read",
    summary: "Shows a policy with its rules",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, args) => {
      const found = await client.json<Fields>(`acl/policy/${await policyFromFlags(args, client)}`);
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
    summary: "Deletes a policy, and unlinks it from all tokens",
    flags: { ...NAMED },
    run: async (client, args) => {
      const id = await policyFromFlags(args, client);
      await client.done(`acl/policy/${id}`, { method: "DELETE" });
      out(`Policy ${JSON.stringify(id)} deleted successfully`);
    },
  }),
];

async function write(client: ConsulClient, path: string, fields: Fields): Promise<Fields> {
  return client.json<Fields>(path, { method: "PUT", body: JSON.stringify(fields) });
}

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
  const path = `acl/policy/${await policyFromFlags(args, client)}`;
  const name = args.one("name");
  const changes = { ...(name === undefined ? {} : { Name: name }), ...contentOf(args) };
  const { Name, Description, Rules, Datacenters } = await client.json<Fields>(path);
  const before = args.has("no-merge") ? { Name } : { Name, Description, Rules, Datacenters };
  const made = await write(client, path, { ...before, ...changes });
  return printTextOrJson(args, made, (hasMeta) => policyText(made, hasMeta));
}
