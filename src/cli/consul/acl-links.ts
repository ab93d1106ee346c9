import { isObject } from "../../base/index.ts";
import { type ConsulClient, UsageError } from "../index.ts";
import { fullId, type Linked } from "./acl-find.ts";
import type { Fields } from "./acl-format.ts";
import { string, strings, boolean, type Flags } from "./declaration.ts";
import { readPlainFile } from "../../config/consul/index.ts";
import type { Args } from "./args.ts";

export const VARIABLE = strings("NAME:VALUE: a variable of the templated policy");
const IDENTITY = "SERVICE or SERVICE:DATACENTER,…: grants the permissions that this service needs";

/** Flags that grant permissions to a token or role. */
export const GRANT_FLAGS: Flags = {
  "policy-id": strings("the ID of a policy, or a unique prefix"),
  "policy-name": strings("the name of a policy"),
  "service-identity": strings(IDENTITY),
  "node-identity": strings("NODE:DATACENTER: grants the permissions that this node needs"),
  var: VARIABLE,
};

/** Flags that grant permissions to a token. */
export const LINK_FLAGS: Flags = {
  ...GRANT_FLAGS,
  "role-id": strings("the ID of a role, or a unique prefix"),
  "role-name": strings("the name of a role"),
};

export const TEMPLATE_FLAGS: Flags = {
  "templated-policy": string("the name of a templated policy, such as builtin/service"),
  "templated-policy-file": string("a file with templated policies and their variables"),
};

export const TEMPLATE_CHANGE_FLAGS: Flags = Object.fromEntries(
  Object.entries(TEMPLATE_FLAGS).flatMap(([name, flag]) => [
    [`replace-${name}`, flag],
    [`append-${name}`, { ...flag, help: `${flag.help}; keeps the existing ones` }],
  ]),
);

const linkNames = Object.keys(LINK_FLAGS).filter((name) => name !== "var");

/** Flags that change the links of a token. */
export const CHANGE_FLAGS: Flags = {
  ...LINK_FLAGS,
  ...Object.fromEntries(linkNames.map((name) => [`append-${name}`, added(name)])),
  ...TEMPLATE_CHANGE_FLAGS,
  "merge-policies": boolean("deprecated: use -append-policy-id and -append-policy-name"),
  "merge-service-identities": boolean("deprecated: use -append-service-identity"),
  "merge-node-identities": boolean("deprecated: use -append-node-identity"),
  "merge-roles": boolean("deprecated: use -append-role-id and -append-role-name"),
};

function added(name: string): Flags[string] {
  const { [name]: flag = string("") } = LINK_FLAGS;
  return { ...flag, help: `${flag.help}; keeps the existing ones` };
}

/** One kind of links of a token or role. */
interface Links {
  readonly field: string;
  readonly flags: readonly string[];
  /** The deprecated flag that keeps existing links. */
  readonly merge: string;
  /** Identifies a link, to find duplicates. */
  readonly key: (link: Fields) => string;
  readonly read: (args: Args, client: ConsulClient, before: string) => Promise<readonly Fields[]>;
}

function linksTo(kind: Linked, field: string): Links {
  return {
    field,
    flags: [`${kind}-id`, `${kind}-name`],
    merge: `merge-${field.toLowerCase()}`,
    // The agent removes duplicates by name and ID.
    key: JSON.stringify,
    read: async (args, client, before) => [
      ...args.all(`${before}${kind}-name`).map((Name) => ({ Name })),
      ...(await Promise.all(
        args.all(`${before}${kind}-id`).map(async (id) => ({ ID: await fullId(client, kind, id) })),
      )),
    ],
  };
}

const OF_ROLE: readonly Links[] = [
  linksTo("policy", "Policies"),
  {
    field: "ServiceIdentities",
    flags: ["service-identity"],
    merge: "merge-service-identities",
    key: ({ ServiceName }) => String(ServiceName),
    read: async (args, _, before) => args.all(`${before}service-identity`).map(serviceIdentity),
  },
  {
    field: "NodeIdentities",
    flags: ["node-identity"],
    merge: "merge-node-identities",
    key: ({ NodeName, Datacenter }) => `${String(NodeName)}:${String(Datacenter)}`,
    read: async (args, _, before) => args.all(`${before}node-identity`).map(nodeIdentity),
  },
];

const KINDS = { role: OF_ROLE, token: [...OF_ROLE, linksTo("role", "Roles")] } as const;

/** @throws UsageError */
function serviceIdentity(written: string): Fields {
  const [ServiceName = "", datacenters, more] = written.split(":");
  if (ServiceName === "" || more !== undefined)
    throw new UsageError(`Malformed -service-identity argument: "${written}"`);
  return { ServiceName, ...(datacenters === undefined ? {} : { Datacenters: datacenters.split(",") }) };
}

/** @throws UsageError */
function nodeIdentity(written: string): Fields {
  const [NodeName = "", Datacenter = "", more] = written.split(":");
  if (NodeName !== "" && Datacenter !== "" && more === undefined) return { NodeName, Datacenter };
  throw new UsageError(`Malformed -node-identity argument: "${written}": it must be NODE:DATACENTER`);
}

/** The templated policies that the flags name. @throws UsageError, CommandFailed */
function templatesIn(args: Args, before: string): readonly Fields[] {
  return templatesNamed(args, { name: `${before}templated-policy`, file: `${before}templated-policy-file` });
}

/** `flags`: those for the name of a template and for a file. @throws UsageError, CommandFailed */
export function templatesNamed(args: Args, flags: { readonly name: string; readonly file: string }): readonly Fields[] {
  const name = args.one(flags.name) ?? "";
  const file = args.one(flags.file) ?? "";
  const variables = (name === "" ? [] : args.all("var")).map((pair) => {
    const [variable = "", value, more] = pair.split(":");
    if (value === undefined || more !== undefined) throw new UsageError(`-var must be NAME:VALUE, not ${pair}`);
    // The API capitalizes variable names.
    return [variable.charAt(0).toUpperCase() + variable.slice(1), value] as const;
  });
  const ofFlags = { TemplateName: name, TemplateVariables: Object.fromEntries(variables) };
  return [...(name === "" ? [] : [ofFlags]), ...(file === "" ? [] : templatesOf(file))];
}

/** `TemplatedPolicy "builtin/service" { Name = "web" }`, in HCL or JSON. */
function templatesOf(file: string): readonly Fields[] {
  const groups = [readPlainFile(file)["TemplatedPolicy"] ?? []].flat().filter((one) => isObject(one));
  return groups.flatMap((group) =>
    Object.entries(group).flatMap(([TemplateName, all]) =>
      [all].flat().map((TemplateVariables) => ({ TemplateName, TemplateVariables })),
    ),
  );
}

/** The links of a new token or role. @throws UsageError, CommandFailed */
export async function newLinks(args: Args, client: ConsulClient, holder: keyof typeof KINDS): Promise<Fields> {
  const found = await Promise.all(
    KINDS[holder].map(async ({ field, read }) => [field, await read(args, client, "")] as const),
  );
  const links = [...found, ["TemplatedPolicies", templatesIn(args, "")] as const].filter(([, all]) => all.length > 0);
  if (links.length > 0) return Object.fromEntries(links);
  const flags = KINDS[holder].flatMap((kind) => kind.flags).join(", -");
  throw new UsageError(`Cannot create a ${holder} without -${flags}, -templated-policy or -templated-policy-file`);
}

/** A role's links, and those that the flags add. @throws UsageError, CommandFailed */
export async function extendedLinks(args: Args, client: ConsulClient, role: Fields): Promise<Fields> {
  const extended = await Promise.all(
    KINDS.role.map(
      async ({ field, key, read }) => [field, joined(role[field], await read(args, client, ""), key)] as const,
    ),
  );
  return { ...Object.fromEntries(extended), TemplatedPolicies: changedTemplates(args, role) };
}

/** A token's links after an update; kinds that no flag names are unchanged. @throws UsageError, CommandFailed */
export async function changedLinks(args: Args, client: ConsulClient, token: Fields): Promise<Fields> {
  const changed = await Promise.all(
    KINDS.token.map(async ({ field, flags, merge, key, read }) => {
      const [own, more] = [await read(args, client, ""), await read(args, client, "append-")];
      if (own.length > 0 && more.length > 0)
        throw new UsageError(`Cannot combine -${flags.join(" or -")} with -append-${flags.join(" or -append-")}`);
      const areKept = own.length === 0 || args.has(merge);
      return [field, areKept ? joined(token[field], [...own, ...more], key) : own] as const;
    }),
  );
  return { ...Object.fromEntries(changed), TemplatedPolicies: changedTemplates(args, token) };
}

function changedTemplates(args: Args, holder: Fields): readonly Fields[] {
  const [own, more] = [templatesIn(args, "replace-"), templatesIn(args, "append-")];
  if (own.length > 0 && more.length > 0)
    throw new UsageError("Cannot combine -replace-templated-policy with -append-templated-policy");
  return own.length > 0 ? own : joined(holder["TemplatedPolicies"], more, JSON.stringify);
}

function joined(before: unknown, more: readonly Fields[], key: Links["key"]): readonly Fields[] {
  const known: readonly Fields[] = Array.isArray(before) ? before : [];
  const named = new Set(more.map(key));
  return [...known.filter((link) => !named.has(key(link))), ...more];
}
