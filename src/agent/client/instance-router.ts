import { readBytes, type InstanceAddress } from "../../api/http/index.ts";
import {
  ApiError,
  Failure,
  idAndNode,
  instanceWithId,
  noInstance,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { isObject } from "../../base/index.ts";
import { SERF_HEALTH, type PlacedInstance } from "../../fsm/index.ts";
import type { RegistryCache } from "./registry-cache.ts";
import type { ServiceHost } from "./service-host.ts";

type Fields = Readonly<Record<string, unknown>>;
type Send = (incoming: RequestContext) => Promise<Response>;

/** A request to a route that addresses an instance, with the places that can handle it. */
export interface InstanceRequest {
  readonly address: InstanceAddress;
  /** Its registry is the cache of the catalog. */
  readonly context: Context;
  readonly cache: Pick<RegistryCache, "isReady" | "isStored">;
  readonly incoming: RequestContext;
  /** Handles it in this agent, which also authorises it. @throws Failure */
  readonly here: Send;
  readonly forward: Send;
  /** Waits until the cache has all acknowledged writes. Returns a server's response headers. @throws ApiError */
  readonly catchUp: () => Promise<Headers>;
}

/** More than any route accepts that runs here or on a server. */
const BODY_BYTES_MAX = 1024 * 1024;
const FORMER_IDS_MAX = 1_000;
/** How many deregistrations are in flight at a time. */
const BATCH_SIZE = 16;

/**
 * Decides which instance an ID means at this client agent. Each agent has its own IDs, so a request reaches another
 * agent's instance only if it names it. Servers get the catalog's ID, and need not know that rule.
 */
export class InstanceRouter {
  readonly #services: Pick<ServiceHost, "own" | "isConfirmed">;
  /** The instances that were deregistered here, oldest first, so that a repeated command stays on this host. */
  readonly #formerIds = new Set<string>();

  constructor(services: Pick<ServiceHost, "own" | "isConfirmed">) {
    this.#services = services;
  }

  /** @throws Failure */
  async write(request: InstanceRequest): Promise<Response> {
    const { address, incoming, context, here, forward, catchUp } = request;
    const copy = await copier(incoming);
    const { name, id: given } = address.read(incoming);
    const isRemoval = incoming.method === "DELETE";
    const id = given ?? name;
    const isOfAll = isRemoval && hasFlag(incoming, "all");
    if (isRemoval) this.#remember(name, isOfAll ? undefined : id);
    if (isOfAll) return deregisterAll(request, name, copy);
    const own = await unlessMissing(here(copy()));
    if (own !== undefined) return own;
    const withId = (listed: string) => (url: URL) => address.write(url, { name, id: listed });
    const isListed = !request.cache.isStored && context.replica.fsm.registry.instance(name, id) !== undefined;
    if ((incoming.effect !== "heartbeat" || !isListed) && !(await this.#hasCache(request, name, id)))
      return forward(copy(isRemoval ? (url) => withId(id)(withoutAll(url)) : undefined));
    const placed = this.#find(context, name, id);
    // Another agent may register the default ID at any moment. But only a server has the response for a retry.
    if (placed === undefined && id === name && !incoming.request.headers.has("idempotency-key"))
      throw noInstance(name, id);
    const local = placed && this.#localRow(context, placed);
    if (local !== undefined && local.instance.instance !== id) return here(copy(withId(local.instance.instance)));
    if (isRemoval && hasFlag(incoming, "dry_run")) {
      if (placed === undefined) throw noInstance(name, id);
      return report(request, await catchUp(), { name, removed: [placed] });
    }
    const response = await forward(
      copy((url) => {
        if (isRemoval) withoutReport(url);
        withId(placed?.instance.instance ?? id)(url);
      }),
    );
    if (!response.ok || placed === undefined || !isRemoval || !hasFlag(incoming, "detail")) return response;
    return changed(response, (body) => ({ ...body, instances: [idAndNode(placed)] }));
  }

  /** Narrows a service's list to the instance that a write with the same ID would change. @throws Failure */
  async read(request: InstanceRequest): Promise<Response> {
    const { address, incoming, context, cache, here, forward, catchUp } = request;
    const { name, id = name } = address.read(incoming);
    const own = instanceWithId(this.#services.own.fsm.registry, name, id);
    // Before the read, so that the list is at least as new as what is confirmed.
    const confirmed = own && { confirmed: this.#services.isConfirmed(own) };
    const copy = await copier(incoming);
    const response = await here(copy((url) => url.searchParams.delete("id")));
    if (!response.ok) return response;
    const needsCache = hasFlag(incoming, "consistent") || (own === undefined && !cache.isReady && !cache.isStored);
    if (needsCache && own !== undefined) await catchUp();
    else if (needsCache && !(await this.#hasCache(request, name, id))) return forward(copy());
    const { registry } = context.replica.fsm;
    const placed = own ? registry.instanceOn(context.ownNodeName(), own.instance.id) : this.#find(context, name, id);
    if (placed === undefined && own === undefined) throw noInstance(name, id);
    return changed(response, ({ instances, ...body }) => ({
      ...body,
      instances: (Array.isArray(instances) ? instances : [])
        .filter((one): one is Fields => isObject(one) && one["id"] === placed?.instance.instance)
        .map((one) => ({ ...one, machine: placed?.node.name, ...confirmed })),
    }));
  }

  /** Waits for the cache. False: it is unusable, and the ID is one that a server may resolve. @throws ApiError */
  async #hasCache({ context, catchUp }: InstanceRequest, name: string, id: string): Promise<boolean> {
    try {
      await catchUp();
      return true;
    } catch (cause) {
      if (cause instanceof ApiError && cause.code === "stale" && !this.#isShared(context, name, id)) return false;
      throw cause;
    }
  }

  /** Whether hosts use this ID alike, so that it does not name another one's instance. */
  #isShared({ replica }: Context, name: string, id: string): boolean {
    return (
      id === name ||
      this.#formerIds.has(JSON.stringify([name, id])) ||
      replica.fsm.registry.instancesOf(name).filter(({ instance }) => instance.id === id).length > 1
    );
  }

  /** The catalog's instance for an ID that this agent does not have. @throws ApiError if the ID does not name it */
  #find(context: Context, name: string, id: string): PlacedInstance | undefined {
    const { registry } = context.replica.fsm;
    const placed = instanceWithId(registry, name, id);
    if (placed === undefined || !isOfOtherAgent(context, placed) || placed.instance.id !== id) return placed;
    if (!this.#isShared(context, name, id)) return placed;
    const [own, other] = [context.ownNodeName(), placed.node.name];
    throw new ApiError(
      "not_found",
      `There is no instance ${id} of ${name} on ${own}. For the one on ${other}, use the ID ${id}@${other}`,
      { fields: { name, id, node: own } },
    );
  }

  #localRow(context: Context, { instance, node }: PlacedInstance): PlacedInstance | undefined {
    return isOwnNode(context, node.name)
      ? this.#services.own.fsm.registry.instanceOn(context.ownNodeName(), instance.id)
      : undefined;
  }

  #remember(name: string, id: string | undefined): void {
    const { registry } = this.#services.own.fsm;
    for (const own of id === undefined ? registry.instancesOf(name) : [instanceWithId(registry, name, id)])
      if (own !== undefined) this.#formerIds.add(JSON.stringify([name, own.instance.id]));
    for (const oldest of this.#formerIds) {
      if (this.#formerIds.size <= FORMER_IDS_MAX) break;
      this.#formerIds.delete(oldest);
    }
  }
}

/** Spares the instances of other running client agents, which would register them again. @throws Failure */
async function deregisterAll(request: InstanceRequest, name: string, copy: Copy): Promise<Response> {
  const { incoming, context, here, forward, catchUp } = request;
  // The dry run checks the permission and the parameters, so that a rejection means that nothing was changed.
  const isDryRun = hasFlag(incoming, "dry_run");
  const preview = await unlessMissing(here(isDryRun ? copy() : copy((url) => url.searchParams.set("dry_run", "true"))));
  const headers = await catchUp();
  const listed = context.replica.fsm.registry.instancesOf(name);
  const spared = listed.filter((one) => isOfOtherAgent(context, one) && isRunning(context, one));
  const wanted = listed.filter((one) => !spared.includes(one));
  if (isDryRun && listed.length > 0) return report(request, headers, { name, removed: wanted, spared });
  if (isDryRun) return preview ?? Promise.reject(noInstance(name, name));
  const finishHere = async (): Promise<Response | undefined> =>
    unlessMissing(here(copy(undefined, { isUncancellable: true })));
  if (spared.length === 0) {
    const all = await forward(copy(withoutReport));
    if (!all.ok && all.status !== 404) return all;
    const own = await finishHere();
    if (!all.ok) return own ?? all;
    const isExact = (body: Fields): boolean => hasFlag(incoming, "detail") && body["count"] === wanted.length;
    return changed(all, (body) => (isExact(body) ? { ...body, instances: wanted.map(idAndNode) } : body));
  }
  const isLocal = ({ node }: PlacedInstance): boolean => preview !== undefined && isOwnNode(context, node.name);
  const others = await deregisterEach(
    request,
    copy,
    wanted.filter((one) => !isLocal(one)),
  );
  if (others instanceof Response) return others;
  const own = await finishHere();
  // For the index of these writes.
  const latest = await catchUp().catch(() => headers);
  const response = report(request, latest, { name, removed: [...wanted.filter(isLocal), ...others], spared });
  if (own?.headers.has("x-konsul-pending") === true) response.headers.set("X-Konsul-Pending", "true");
  return response;
}

/** The instances that the servers have removed, or their rejection of all. @throws ApiError */
async function deregisterEach(
  { address, incoming, forward }: InstanceRequest,
  copy: Copy,
  instances: readonly PlacedInstance[],
): Promise<readonly PlacedInstance[] | Response> {
  const removed: PlacedInstance[] = [];
  const key = incoming.request.headers.get("idempotency-key");
  const remove = async (placed: PlacedInstance): Promise<Response | undefined> => {
    const { service: name, instance: id } = placed.instance;
    const idempotencyKey = key === null ? undefined : Bun.SHA256.hash(JSON.stringify([key, id]), "hex");
    const response = await forward(copy((url) => address.write(withoutReport(url), { name, id }), { idempotencyKey }));
    if (!response.ok && response.status !== 404) return response;
    await response.bytes();
    if (response.ok) removed.push(placed);
    return undefined;
  };
  for (let at = 0; at < instances.length; at += BATCH_SIZE) {
    const results = await Promise.allSettled(instances.slice(at, at + BATCH_SIZE).map(remove));
    const failed = results.find((one) => one.status === "rejected" || one.value !== undefined);
    if (failed === undefined) continue;
    if (removed.length > 0)
      throw new ApiError("outcome_unknown", `Only ${removed.length} of the instances were deregistered: try again`);
    if (failed.status === "rejected") throw failed.reason;
    if (failed.value !== undefined) return failed.value;
  }
  return instances.filter((one) => removed.includes(one));
}

interface Deregistration {
  readonly name: string;
  readonly removed: readonly PlacedInstance[];
  readonly spared?: readonly PlacedInstance[];
}

function report({ incoming, context }: InstanceRequest, headers: Headers, deregistration: Deregistration): Response {
  const { name, removed, spared = [] } = deregistration;
  const isDryRun = hasFlag(incoming, "dry_run");
  const detail = { instances: removed.map(idAndNode), spared: spared.map(idAndNode) };
  return jsonResponse(headers, {
    message: isDryRun ? "Would deregister" : "Deregistered",
    name,
    count: removed.length,
    modify_index: context.replica.fsm.stateIndex,
    ...(isDryRun || hasFlag(incoming, "detail") ? detail : {}),
  });
}

function isOwnNode(context: Context, node: string): boolean {
  return node.toLowerCase() === context.ownNodeName().toLowerCase();
}

function isOfOtherAgent(context: Context, { node }: PlacedInstance): boolean {
  return node.kind === "machine" && !isOwnNode(context, node.name);
}

function isRunning({ replica }: Context, { node }: PlacedInstance): boolean {
  return replica.fsm.registry.checkOn(node.name, SERF_HEALTH)?.status === "passing";
}

/** Repeats a request, whose body can be read only once. */
type Copy = (
  change?: (url: URL) => void,
  options?: { readonly idempotencyKey?: string | undefined; readonly isUncancellable?: true },
) => RequestContext;

export async function copier(incoming: RequestContext): Promise<Copy> {
  const { method, headers } = incoming.request;
  const body = method === "GET" ? undefined : await readBytes(incoming.request, BODY_BYTES_MAX);
  const given = body === undefined || body.length === 0 ? {} : { body };
  return (change, { idempotencyKey, isUncancellable } = {}) => {
    const signal = isUncancellable === true ? null : incoming.request.signal;
    const url = new URL(incoming.url.href);
    change?.(url);
    const request = new Request(url.href, { method, headers: [...headers], signal, ...given });
    if (idempotencyKey !== undefined) request.headers.set("idempotency-key", idempotencyKey);
    const isMoved = url.pathname !== incoming.url.pathname;
    return { ...incoming, request, url, rawName: isMoved ? (url.pathname.split("/").at(-1) ?? "") : incoming.rawName };
  };
}

/** This agent reports from its cache, since servers of 1.1.0 reject these parameters. */
function withoutReport(url: URL): URL {
  for (const name of ["detail", "dry_run"]) url.searchParams.delete(name);
  return withoutAll(url);
}

/** Between a client agent and its server, as in 1.1.0, a deregistration names an ID or else means all instances. */
function withoutAll(url: URL): URL {
  url.searchParams.delete("all");
  return url;
}

export function hasFlag({ url }: RequestContext, name: string): boolean {
  return (url.searchParams.get(name) ?? "false") !== "false";
}

export async function unlessMissing(response: Promise<Response>): Promise<Response | undefined> {
  return response.catch((cause: unknown) => {
    if (cause instanceof Failure && cause.status === 404) return undefined;
    throw cause;
  });
}

async function changed(response: Response, change: (body: Fields) => Fields): Promise<Response> {
  const body: unknown = await response.json();
  return jsonResponse(response.headers, isObject(body) ? change(body) : body);
}

function jsonResponse(headers: Headers, body: unknown): Response {
  return new Response(JSON.stringify(body), { headers: [...headers].filter(([name]) => name !== "content-length") });
}
