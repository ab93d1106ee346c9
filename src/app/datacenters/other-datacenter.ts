import { isServer, type Context, type ServerContext } from "../context.ts";
import { readFailure } from "../failures.ts";
import type { RequestUrl } from "../request-context.ts";
import { DatacenterError, UnlinkedError } from "./errors.ts";
import type { LinkedDatacenters } from "./linked-datacenters.ts";

const NO_NAMES: readonly string[] = [];

/** The first datacenter that the query names, other than this one. */
export function otherDatacenterOf(context: Pick<Context, "datacenter">, url: RequestUrl): string | undefined {
  for (const name of datacentersIn(url)) if (name !== context.datacenter.toLowerCase()) return name;
  return undefined;
}

/** The distinct names in `?dc=`, as links spell them. `?datacenter=` counts too, except in the native API, which rejects it. */
export function datacentersIn(url: RequestUrl): readonly string[] {
  // Most requests need not be parsed. The parameter's name may be percent-encoded.
  if (url.search === "" || !/dc=|datacenter=|%/.test(url.search)) return NO_NAMES;
  const parameters = /^\/v\d/.test(url.pathname) ? ["dc", "datacenter"] : ["dc"];
  const names = parameters.flatMap((parameter) => url.searchParams.getAll(parameter));
  return [...new Set(names.filter((name) => name !== "").map((name) => name.toLowerCase()))];
}

/** The name as links spell it, since letter case does not matter; undefined: it is empty, or that of this datacenter. */
export function otherName({ datacenter }: Pick<Context, "datacenter">, name: string): string | undefined {
  const folded = name.toLowerCase();
  return name === "" || folded === datacenter.toLowerCase() ? undefined : folded;
}

/** As last known: nearest first, and those that are down last. Undefined: no server has told this client agent. */
export async function linkedNames(context: Context): Promise<readonly string[] | undefined> {
  if (isServer(context)) return context.datacenters?.list().map(({ name }) => name) ?? [];
  return (await context.clientAgent?.datacenters())?.filter((name) => name !== context.datacenter);
}

/** This datacenter and the linked ones. It needs no leader, but waits for the replay of the log. @throws ApiError */
export async function allDatacenters(context: Context): Promise<readonly string[]> {
  const { replica, datacenter } = context;
  const isBehind = (): boolean => isServer(context) && replica.isCatchingUp();
  if (isBehind()) await replica.prepareRead({ isConsistent: false });
  const names = isBehind() ? undefined : await linkedNames(context);
  if (names === undefined) throw linksUnknown("It has not caught up with the servers");
  return [datacenter, ...names];
}

/** The links, if one has this name. Clients do not retry "no such link", so the leader confirms it. @throws ApiError */
export async function linksWith({ datacenters, replica }: ServerContext, name: string): Promise<LinkedDatacenters> {
  if (datacenters === undefined) throw new UnlinkedError(name);
  const isLinked = (): boolean => datacenters.list().some((link) => link.name === name);
  const failure = isLinked() ? undefined : await replica.prepareRead({ isConsistent: true });
  if (isLinked()) return datacenters;
  // A cluster that uses no links rejects a wrong name without a leader too.
  const isUnused = failure?.kind === "no-leader" && replica.hasCaughtUp() && datacenters.list().length === 0;
  throw failure === undefined || isUnused ? new UnlinkedError(name) : linksUnknown(readFailure(failure).message);
}

function linksUnknown(why: string): DatacenterError {
  const message = `This agent cannot tell which datacenters are linked, and nothing was done. ${why}`;
  return new DatacenterError("datacenter_unavailable", message, { headers: { "Retry-After": "1" } });
}
