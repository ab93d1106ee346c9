import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { policyIn } from "./acl-find.ts";
import { META, policyRow, policyText, show, type Fields } from "./acl-format.ts";
import { text, texts, truth, type Command } from "./declaration.ts";
import { givenText } from "./given.ts";
import { FORMAT } from "./format.ts";
import { out } from "./output.ts";
import { asking } from "./asking.ts";
import type { Words } from "./words.ts";

const SHOWN = { meta: META, format: FORMAT };
const NAMED = { id: text("the ID of the policy, or a unique prefix"), name: text("the name of the policy") };
const CONTENT = {
  description: text("a description"),
  rules: text("the rules; @FILE, or - for standard input"),
  "valid-datacenter": texts("a datacenter in which the policy applies; all by default"),
};

export const POLICY_COMMANDS: readonly Command[] = [
  asking({
    name: "acl policy create",
    summary: "Creates a policy",
    flags: { name: text("the name of the policy"), ...CONTENT, ...SHOWN },
    run: async (client, words) => {
      const name = words.one("name") ?? "";
      if (name === "") throw new UsageError("Missing required '-name' flag");
      const made = await write(client, "acl/policy", { Name: name, ...contentOf(words) });
      return show(words, made, (hasMeta) => policyText(made, hasMeta));
    },
  }),
  asking({
    name: "acl policy list",
    summary: "All policies",
    flags: SHOWN,
    run: async (client, words) => {
      const rows = await client.json<readonly Fields[]>("acl/policies");
      return show(words, rows, (hasMeta) => rows.map((row) => policyRow(row, hasMeta)).join("\n"));
    },
  }),
  asking({
    name: "acl policy read",
    summary: "Shows a policy with its rules",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, words) => {
      const found = await client.json<Fields>(`acl/policy/${await policyIn(words, client)}`);
      return show(words, found, (hasMeta) => policyText(found, hasMeta));
    },
  }),
  asking({
    name: "acl policy update",
    summary: "Updates a policy; omitted fields are unchanged",
    flags: {
      id: text("the ID of the policy, or a unique prefix"),
      name: text("the new name; without -id, the name of the policy"),
      ...CONTENT,
      "no-merge": truth("clears omitted fields"),
      ...SHOWN,
    },
    run: update,
  }),
  asking({
    name: "acl policy delete",
    summary: "Deletes a policy, and unlinks it from all tokens",
    flags: { ...NAMED },
    run: async (client, words) => {
      const id = await policyIn(words, client);
      await client.done(`acl/policy/${id}`, { method: "DELETE" });
      out(`Policy ${JSON.stringify(id)} deleted successfully`);
    },
  }),
];

async function write(client: ConsulClient, path: string, fields: Fields): Promise<Fields> {
  return client.json<Fields>(path, { method: "PUT", body: JSON.stringify(fields) });
}

/** The fields that the flags name. */
function contentOf(words: Words): Fields {
  const [description, rules, datacenters] = [
    words.one("description"),
    words.one("rules"),
    words.all("valid-datacenter"),
  ];
  return {
    ...(description === undefined ? {} : { Description: description }),
    ...(rules === undefined ? {} : { Rules: givenText(rules) }),
    ...(datacenters.length === 0 ? {} : { Datacenters: datacenters }),
  };
}

async function update(client: ConsulClient, words: Words): Promise<void> {
  const path = `acl/policy/${await policyIn(words, client)}`;
  const name = words.one("name");
  const changes = { ...(name === undefined ? {} : { Name: name }), ...contentOf(words) };
  const { Name, Description, Rules, Datacenters } = await client.json<Fields>(path);
  const before = words.has("no-merge") ? { Name } : { Name, Description, Rules, Datacenters };
  const made = await write(client, path, { ...before, ...changes });
  return show(words, made, (hasMeta) => policyText(made, hasMeta));
}
