import { UsageError, type ConsulClient } from "../index.ts";
import { accessorFromFlags } from "./acl-find.ts";
import { printTextOrJson, SHOWN, tokenText, type Fields } from "./acl-format.ts";
import { CHANGE_FLAGS, changedLinks, LINK_FLAGS, newLinks, TEMPLATE_FLAGS } from "./acl-links.ts";
import { reportToken } from "./acl-removed.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { boolean, duration, string, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const NAMED = {
  "accessor-id": string("the accessor ID of the token, or a unique prefix"),
  id: string("deprecated: use -accessor-id"),
};
const DESCRIPTION = string("a description");

export const TOKEN_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl token create",
    summary: "Creates a token",
    flags: {
      ...LINK_FLAGS,
      ...TEMPLATE_FLAGS,
      description: DESCRIPTION,
      accessor: string("a UUID for the accessor ID; without it, a random one"),
      secret: string("a UUID for the secret; without it, a random one"),
      local: boolean("only for this datacenter"),
      "expires-ttl": duration("how long the token is valid, such as 24h"),
      ...SHOWN,
    },
    run: create,
  }),
  apiCommand({
    name: "acl token clone",
    summary: "Creates a token with the permissions of another",
    flags: { ...NAMED, description: DESCRIPTION, ...SHOWN },
    run: async (client, args) => {
      const path = `acl/token/${await accessorFromFlags(args, client)}/clone`;
      const body = JSON.stringify({ Description: args.one("description") ?? "" });
      const made = await client.json<Fields>(path, { method: "PUT", body });
      return printTextOrJson(args, made, (hasMeta) => tokenText(made, hasMeta));
    },
  }),
  apiCommand({
    name: "acl token list",
    summary: "All tokens",
    flags: SHOWN,
    run: async (client, args) => {
      const rows = await client.json<readonly Fields[]>("acl/tokens");
      return printTextOrJson(args, rows, (hasMeta) => rows.map((row) => tokenText(row, hasMeta)).join("\n\n"));
    },
  }),
  apiCommand({
    name: "acl token read",
    summary: "Shows a token",
    flags: {
      ...NAMED,
      self: boolean("the token of this request"),
      expanded: boolean("with its roles, and the rules of its policies and identities"),
      ...SHOWN,
    },
    run: async (client, args) => {
      const [isOwn, isExpanded] = [args.has("self"), args.has("expanded")];
      if (isOwn && isExpanded) throw new UsageError("Cannot use both -expanded and -self");
      const path = isOwn ? "acl/token/self" : `acl/token/${await accessorFromFlags(args, client)}`;
      const found = await client.json<Fields>(path, { query: isExpanded ? { expanded: "true" } : {} });
      return printTextOrJson(args, found, (hasMeta) => tokenText(found, hasMeta));
    },
  }),
  apiCommand({
    name: "acl token update",
    summary: "Updates a token; omitted fields are unchanged",
    flags: { ...NAMED, description: DESCRIPTION, ...CHANGE_FLAGS, ...SHOWN },
    run: update,
  }),
  apiCommand({
    name: "acl token delete",
    summary: "Deletes a token",
    flags: { ...NAMED },
    run: async (client, args) => {
      const accessor = await accessorFromFlags(args, client);
      await client.done(`acl/token/${accessor}`, { method: "DELETE" });
      out(`Token ${JSON.stringify(accessor)} deleted successfully`);
    },
  }),
];

async function create(client: ConsulClient, args: Args): Promise<void> {
  const chosen = { AccessorID: "accessor", SecretID: "secret", ExpirationTTL: "expires-ttl" };
  const given = Object.entries(chosen).flatMap(([field, flag]) => {
    const value = args.one(flag) ?? "";
    return value === "" ? [] : [[field, value] as const];
  });
  const body = {
    Description: args.one("description") ?? "",
    Local: args.has("local"),
    ...Object.fromEntries(given),
    ...(await newLinks(args, client, "token")),
  };
  const made = await client.json<Fields>("acl/token", { method: "PUT", body: JSON.stringify(body) });
  return printTextOrJson(args, made, (hasMeta) => tokenText(made, hasMeta));
}

async function update(client: ConsulClient, args: Args): Promise<void> {
  const path = `acl/token/${await accessorFromFlags(args, client)}`;
  const token = await client.json<Fields>(path);
  const description = args.one("description") ?? "";
  const body = {
    ...token,
    ...(description === "" ? {} : { Description: description }),
    ...(await changedLinks(args, client, token)),
  };
  const made = await client.json<Fields>(path, { method: "PUT", body: JSON.stringify(body) });
  reportToken(args, token, made);
  return printTextOrJson(args, made, (hasMeta) => tokenText(made, hasMeta));
}
