import type { ConsulClient } from "../index.ts";
import { givenFields, idFromFlags, put, required } from "./acl-find.ts";
import { printList, printTextOrJson, roleRow, roleText, SHOWN, type Fields } from "./acl-format.ts";
import { extendedLinks, GRANT_FLAGS, newLinks, TEMPLATE_CHANGE_FLAGS, TEMPLATE_FLAGS } from "./acl-links.ts";
import { reportRole } from "./acl-removed.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { boolean, string, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const NAMED = { id: string("the ID of the role, or a unique prefix"), name: string("the name of the role") };
const CONTENT = { description: string("a description"), ...GRANT_FLAGS };

export const ROLE_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl role create",
    summary: "Creates a role",
    flags: { name: NAMED.name, ...CONTENT, ...TEMPLATE_FLAGS, ...SHOWN },
    run: async (client, args) => {
      const role = { Name: required(args, "name"), ...givenFields(args, { Description: "description" }) };
      print(args, await put(client, "acl/role", { ...role, ...(await newLinks(args, client, "role")) }));
    },
  }),
  apiCommand({
    name: "acl role list",
    summary: "All roles",
    flags: SHOWN,
    run: async (client, args) => printList(args, await client.json<readonly Fields[]>("acl/roles"), roleRow),
  }),
  apiCommand({
    name: "acl role read",
    summary: "Shows a role",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, args) =>
      print(args, await client.json<Fields>(`acl/role/${await idFromFlags(args, client, "role")}`)),
  }),
  apiCommand({
    name: "acl role update",
    summary: "Updates a role, and adds policies and identities to it; omitted fields are unchanged",
    flags: {
      id: NAMED.id,
      name: string("the new name; without -id, the name of the role"),
      ...CONTENT,
      ...TEMPLATE_CHANGE_FLAGS,
      "no-merge": boolean("clears omitted fields, and replaces the policies and identities"),
      ...SHOWN,
    },
    run: update,
  }),
  apiCommand({
    name: "acl role delete",
    summary: "Deletes a role, and unlinks it from all tokens",
    flags: NAMED,
    run: async (client, args) => {
      const id = await idFromFlags(args, client, "role");
      await client.done(`acl/role/${id}`, { method: "DELETE" });
      out(`Role ${JSON.stringify(id)} deleted successfully`);
    },
  }),
];

async function update(client: ConsulClient, args: Args): Promise<void> {
  const path = `acl/role/${await idFromFlags(args, client, "role")}`;
  const stored = await client.json<Fields>(path);
  const before = args.has("no-merge") ? { Name: stored["Name"] } : stored;
  const changes = givenFields(args, { Name: "name", Description: "description" });
  const made = await put(client, path, { ...before, ...changes, ...(await extendedLinks(args, client, before)) });
  reportRole(args, stored, made);
  print(args, made);
}

function print(args: Args, role: Fields): void {
  printTextOrJson(args, role, (hasMeta) => roleText(role, hasMeta));
}
