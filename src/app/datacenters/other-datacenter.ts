import { isServer, type Context } from "../context.ts";
import type { RequestUrl } from "../request-context.ts";

/** The name in `?dc=`; undefined: it is missing, empty, or that of this datacenter. */
export function otherDatacenterOf(context: Pick<Context, "datacenter">, url: RequestUrl): string | undefined {
  const { search } = url;
  // Most requests need not be parsed. The parameter's name may be percent-encoded.
  if (search === "" || !(search.includes("dc=") || search.includes("%"))) return undefined;
  const name = url.searchParams.get("dc") ?? "";
  return name === "" || name === context.datacenter ? undefined : name;
}

/** Nearest first, and those that are down last. */
export async function linkedNames(context: Context): Promise<readonly string[]> {
  if (isServer(context)) return context.datacenters?.list().map(({ name }) => name) ?? [];
  return (await context.clientAgent?.datacenters())?.filter((name) => name !== context.datacenter) ?? [];
}
