import { foldName } from "../../base/index.ts";
import { isServer, type Context } from "../context.ts";
import type { RequestUrl } from "../request-context.ts";

/** The name in `?dc=`; undefined: it is missing, empty, or that of this datacenter. */
export function otherDatacenterOf(context: Pick<Context, "datacenter">, url: RequestUrl): string | undefined {
  const { search } = url;
  // Most requests need not be parsed. The parameter's name may be percent-encoded.
  if (search === "" || !(search.includes("dc=") || search.includes("%"))) return undefined;
  return otherName(context, url.searchParams.get("dc") ?? "");
}

/** The name as links spell it, since letter case does not matter; undefined: it is empty, or that of this datacenter. */
export function otherName({ datacenter }: Pick<Context, "datacenter">, name: string): string | undefined {
  const folded = foldName(name);
  return name === "" || folded === foldName(datacenter) ? undefined : folded;
}

/** Nearest first, and those that are down last. */
export async function linkedNames(context: Context): Promise<readonly string[]> {
  if (isServer(context)) return context.datacenters?.list().map(({ name }) => name) ?? [];
  return (await context.clientAgent?.datacenters())?.filter((name) => name !== context.datacenter) ?? [];
}
