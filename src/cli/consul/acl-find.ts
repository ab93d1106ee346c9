import { CommandFailed, type ConsulClient, UsageError } from "../index.ts";
import type { Fields } from "./acl-format.ts";
import { printError } from "./output.ts";
import type { Args } from "./args.ts";

const ID_LENGTH = 36;

/** Expands a unique ID prefix. @throws CommandFailed */
async function expandId(client: ConsulClient, path: string, field: string, begin: string): Promise<string> {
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

/** Finds a policy by a prefix of its ID. @throws CommandFailed */
export async function policyId(client: ConsulClient, id: string): Promise<string> {
  return expandId(client, "acl/policies", "ID", id);
}

/** The policy that the flags name. @throws UsageError, CommandFailed */
export async function policyFromFlags(args: Args, client: ConsulClient): Promise<string> {
  const id = args.one("id") ?? "";
  if (id !== "") return policyId(client, id);
  const name = args.one("name") ?? "";
  if (name === "") throw new UsageError("Must specify either the -id or -name parameters");
  const { ID } = await client.json<{ readonly ID: string }>(`acl/policy/name/${encodeURIComponent(name)}`);
  return ID;
}
