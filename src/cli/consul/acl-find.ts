import { CommandFailed, type ConsulClient, UsageError } from "../index.ts";
import type { Fields } from "./acl-format.ts";
import { printError } from "./output.ts";
import type { Args } from "./args.ts";

const ID_LENGTH = 36;

/** Expands a unique ID prefix. @throws CommandFailed */
export async function expandId(client: ConsulClient, path: string, field: string, begin: string): Promise<string> {
  if (begin.length === ID_LENGTH) return begin;
  const rows = await client.json<readonly Fields[]>(path);
  const ids = rows.map((row) => String(row[field])).filter((id) => id.startsWith(begin));
  const [id] = ids;
  if (id === undefined) throw new CommandFailed(`No such ID with prefix: ${begin}`);
  if (ids.length > 1) throw new CommandFailed(`Partial ID is not unique: ${begin}`);
  return id;
}

/** The token that the flags name, by a prefix of its accessor ID. @throws UsageError, CommandFailed */
export async function accessorFromFlags(args: Args, client: ConsulClient): Promise<string> {
  const old = args.one("id") ?? "";
  const accessor = args.one("accessor-id") ?? old;
  if (accessor === "") throw new UsageError("Must specify the -accessor-id parameter");
  if (old !== "") printError("Use the -accessor-id parameter to specify token by Accessor ID");
  return accessor === "anonymous" ? accessor : expandId(client, "acl/tokens", "AccessorID", accessor);
}

/** The objects that have both an ID and a name, with the route that lists them. */
const LISTS = { policy: "acl/policies", role: "acl/roles" } as const;

export type Linked = keyof typeof LISTS;

/** Finds a policy or role by a prefix of its ID. @throws CommandFailed */
export async function fullId(client: ConsulClient, kind: Linked, id: string): Promise<string> {
  return expandId(client, LISTS[kind], "ID", id);
}

/** The ID of the policy or role that the flags name. @throws UsageError, CommandFailed */
export async function idFromFlags(args: Args, client: ConsulClient, kind: Linked): Promise<string> {
  const id = args.one("id") ?? "";
  if (id !== "") return fullId(client, kind, id);
  const name = args.one("name") ?? "";
  if (name === "") throw new UsageError("Must specify either the -id or -name parameters");
  const { ID } = await client.json<{ readonly ID: string }>(`acl/${kind}/name/${encodeURIComponent(name)}`);
  return ID;
}

/** @throws UsageError if the flag is missing or empty */
export function required(args: Args, flag: string): string {
  const value = args.one(flag) ?? "";
  if (value === "") throw new UsageError(`Missing required '-${flag}' flag`);
  return value;
}

/** The fields whose flags were given. `flags` has the flag of each field. */
export function givenFields(args: Args, flags: Readonly<Record<string, string>>): Fields {
  const values = Object.entries(flags).map(([field, flag]) => [field, args.one(flag)] as const);
  return Object.fromEntries(values.filter(([, value]) => value !== undefined));
}

/** Creates or updates an object, and returns it as it is stored. @throws CommandFailed */
export async function put(client: ConsulClient, path: string, fields: Fields): Promise<Fields> {
  return client.json<Fields>(path, { method: "PUT", body: JSON.stringify(fields) });
}
