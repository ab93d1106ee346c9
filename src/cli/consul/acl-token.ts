import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { accessorIn } from "./acl-find.ts";
import { META, show, tokenText, type Fields } from "./acl-format.ts";
import { CHANGE_FLAGS, changedLinks, LINK_FLAGS, newLinks, TEMPLATE_FLAGS } from "./acl-links.ts";
import { duration, text, truth, type Command } from "./declaration.ts";
import { FORMAT } from "./format.ts";
import { out } from "./output.ts";
import { asking } from "./asking.ts";
import type { Words } from "./words.ts";

const SHOWN = { meta: META, format: FORMAT };
const NAMED = {
  "accessor-id": text("the accessor ID of the token, or a unique prefix"),
  id: text("deprecated: use -accessor-id"),
};
const DESCRIPTION = text("a description");

export const TOKEN_COMMANDS: readonly Command[] = [
  asking({
    name: "acl token create",
    summary: "Creates a token",
    flags: {
      ...LINK_FLAGS,
      ...TEMPLATE_FLAGS,
      description: DESCRIPTION,
      accessor: text("a UUID for the accessor ID; without it, a random one"),
      secret: text("a UUID for the secret; without it, a random one"),
      local: truth("only for this datacenter"),
      "expires-ttl": duration("how long the token is valid, such as 24h"),
      ...SHOWN,
    },
    run: create,
  }),
  asking({
    name: "acl token clone",
    summary: "Creates a token with the permissions of another",
    flags: { ...NAMED, description: DESCRIPTION, ...SHOWN },
    run: async (client, words) => {
      const path = `acl/token/${await accessorIn(words, client)}/clone`;
      const body = JSON.stringify({ Description: words.one("description") ?? "" });
      const made = await client.json<Fields>(path, { method: "PUT", body });
      return show(words, made, (hasMeta) => tokenText(made, hasMeta));
    },
  }),
  asking({
    name: "acl token list",
    summary: "All tokens",
    flags: SHOWN,
    run: async (client, words) => {
      const rows = await client.json<readonly Fields[]>("acl/tokens");
      return show(words, rows, (hasMeta) => rows.map((row) => tokenText(row, hasMeta)).join("\n\n"));
    },
  }),
  asking({
    name: "acl token read",
    summary: "Shows a token",
    flags: {
      ...NAMED,
      self: truth("the token of this request"),
      expanded: truth("with the rules of its policies"),
      ...SHOWN,
    },
    run: async (client, words) => {
      const [isOwn, isExpanded] = [words.has("self"), words.has("expanded")];
      if (isOwn && isExpanded) throw new UsageError("Cannot use both -expanded and -self");
      const path = isOwn ? "acl/token/self" : `acl/token/${await accessorIn(words, client)}`;
      const found = await client.json<Fields>(path, { query: isExpanded ? { expanded: "true" } : {} });
      return show(words, found, (hasMeta) => tokenText(found, hasMeta));
    },
  }),
  asking({
    name: "acl token update",
    summary: "Updates a token; omitted fields are unchanged",
    flags: { ...NAMED, description: DESCRIPTION, ...CHANGE_FLAGS, ...SHOWN },
    run: update,
  }),
  asking({
    name: "acl token delete",
    summary: "Deletes a token",
    flags: { ...NAMED },
    run: async (client, words) => {
      const accessor = await accessorIn(words, client);
      await client.done(`acl/token/${accessor}`, { method: "DELETE" });
      out(`Token ${JSON.stringify(accessor)} deleted successfully`);
    },
  }),
];

async function create(client: ConsulClient, words: Words): Promise<void> {
  const chosen = { AccessorID: "accessor", SecretID: "secret", ExpirationTTL: "expires-ttl" };
  const given = Object.entries(chosen).flatMap(([field, flag]) => {
    const value = words.one(flag) ?? "";
    return value === "" ? [] : [[field, value] as const];
  });
  const body = {
    Description: words.one("description") ?? "",
    Local: words.has("local"),
    ...Object.fromEntries(given),
    ...(await newLinks(words, client)),
  };
  const made = await client.json<Fields>("acl/token", { method: "PUT", body: JSON.stringify(body) });
  return show(words, made, (hasMeta) => tokenText(made, hasMeta));
}

async function update(client: ConsulClient, words: Words): Promise<void> {
  const path = `acl/token/${await accessorIn(words, client)}`;
  const token = await client.json<Fields>(path);
  const description = words.one("description") ?? "";
  const body = {
    ...token,
    ...(description === "" ? {} : { Description: description }),
    ...(await changedLinks(words, client, token)),
  };
  const made = await client.json<Fields>(path, { method: "PUT", body: JSON.stringify(body) });
  return show(words, made, (hasMeta) => tokenText(made, hasMeta));
}
