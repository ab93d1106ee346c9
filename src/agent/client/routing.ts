import {
  hasBody,
  mayWait,
  needsMetering,
  probeOf,
  withLastEvent,
  type AtClient,
  type Endpoint,
} from "../../api/http/index.ts";
import {
  ApiError,
  ATTEMPT_HEADER,
  AUDIT_HEADER,
  Caller,
  hashSecret,
  mayDoNothing,
  readFailure,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { defined, pause, type LogIndex } from "../../base/index.ts";
import type { AclCache } from "./acl-cache.ts";
import type { ClusterInfo } from "./cluster-info.ts";
import { datacenterNames } from "./datacenter-names.ts";
import { forwardToServer, type ForwardOptions } from "./forward.ts";
import { copier, hasFlag, InstanceRouter, unlessMissing, type InstanceRequest } from "./instance-router.ts";
import type { RegistryCache } from "./registry-cache.ts";
import type { ServiceHost } from "./service-host.ts";

export interface RequestRouterOptions extends ForwardOptions {
  readonly cache: RegistryCache;
  readonly acl: AclCache;
  readonly access: Pick<ClusterInfo["access"], "isEnabled">;
  readonly services: Pick<ServiceHost, "own" | "parts" | "isConfirmed">;
}

/** A client's values of these do not reach a server. */
const OWN_HEADERS: ReadonlySet<string> = new Set(["x-request-id", ATTEMPT_HEADER, AUDIT_HEADER]);
/** Parameters that the cache cannot satisfy, unless they are `false`. */
const FOR_SERVERS = ["consistent", "max_stale", "detail"];
/** Several times what a change takes to reach the cache. */
const CATCH_UP_MS_MAX = 3_000;
const CATCH_UP_POLL_MS = 20;
const RETRY = { headers: { "Retry-After": "1" } };

/** A route that a client agent may handle itself. */
type Local = Extract<Endpoint, { readonly atClient: AtClient }>;

/** Handles a request where its route's `atClient` says, or forwards it to a server. */
export class RequestRouter {
  /** A stopping agent serves requests until its drain ends, but is not ready, so that load balancers turn away. */
  isStopping = false;
  readonly datacenters: () => Promise<readonly string[] | undefined>;
  readonly #options: RequestRouterOptions;
  readonly #instances: InstanceRouter;
  /** The index of the last catalog change that this agent's clients made. */
  #writtenTo = 0;

  constructor(options: RequestRouterOptions) {
    this.#options = options;
    this.#instances = new InstanceRouter(options.services);
    this.datacenters = datacenterNames(options);
  }

  /** The highest index of the catalog that a write of this agent has returned. */
  get writtenTo(): LogIndex {
    return Math.max(this.#writtenTo, this.#options.services.own.sync.writtenTo);
  }

  /** Call this when the lineage or its history changes: the new cache may never reach the old indexes. */
  forgetWrites(): void {
    this.#writtenTo = 0;
  }

  /** @throws Failure */
  async execute(endpoint: Endpoint, context: Context, incoming: RequestContext): Promise<Response> {
    if (this.isStopping && probeOf(incoming.url.pathname) === "ready") throw readFailure({ kind: "shutting-down" });
    if (hasBody(incoming.request.method) && needsMetering(incoming.request))
      await this.#rejectEarly(endpoint, context, incoming);
    switch (endpoint.atClient) {
      case "process":
        return this.#inProcess(endpoint, context, incoming);
      case "process-until-joined":
        return this.#options.link.server === undefined
          ? this.#inProcess(endpoint, context, incoming)
          : this.#forward(endpoint, incoming);
      case "local":
        return this.#locally(endpoint, context, incoming);
      case "local-or-server":
        return this.#toInstance(endpoint, context, incoming);
      case "local-or-copy":
        return context.replica.fsm.registry.copiesFrom(context.ownNodeName()).length === 0
          ? this.#locally(endpoint, context, incoming)
          : this.#locallyOrAtCopy(endpoint, context, incoming);
      case "cache":
        return endpoint.instanceAddress !== undefined && incoming.url.searchParams.has("id")
          ? this.#toInstance(endpoint, context, incoming)
          : this.#fromCache(endpoint, context, incoming);
      case undefined:
      default: {
        const response = await this.#forward(endpoint, incoming);
        return endpoint.rewriteAtClient?.(context, incoming.request, response) ?? response;
      }
    }
  }

  /** A caller that may do nothing need not send a large body to a server. For a small one, the server decides. */
  async #rejectEarly({ authorize }: Endpoint, context: Context, incoming: RequestContext): Promise<void> {
    const { acl, access, cache } = this.#options;
    if (!access.isEnabled || authorize === undefined || !cache.isReady) return;
    const isKnown = await acl.lookUp(hashSecret(incoming.caller.secret) ?? "");
    if (isKnown !== undefined && mayDoNothing(context, incoming.caller)) await authorize(context, incoming);
  }

  async #inProcess(endpoint: Local, context: Context, incoming: RequestContext): Promise<Response> {
    const { acl, access } = this.#options;
    if (access.isEnabled) await acl.resolve(hashSecret(incoming.caller.secret) ?? "");
    return endpoint.handle(context, incoming);
  }

  async #locally(endpoint: Local, context: Context, incoming: RequestContext): Promise<Response> {
    const { cache, acl, access, services } = this.#options;
    const isKnown = !access.isEnabled || (await acl.lookUp(hashSecret(incoming.caller.secret) ?? ""));
    // The token may be valid, and a client does not retry a denial.
    if (isKnown === undefined) throw noServer();
    const parts = { ...context, ...services.parts };
    const response = await endpoint.handle(parts, cache.isReady ? incoming : authorizedBy(parts, incoming));
    const { sync } = services.own;
    this.#writtenTo = Math.max(this.#writtenTo, sync.writtenTo);
    if (incoming.effect !== "read" && sync.isPending) response.headers.set("X-Konsul-Pending", "true");
    return response;
  }

  /** The server looks only at the copies of this agent's services. */
  async #locallyOrAtCopy(endpoint: Local, context: Context, incoming: RequestContext): Promise<Response> {
    const copy = await copier(incoming);
    return (await unlessMissing(this.#locally(endpoint, context, copy()))) ?? this.#forward(endpoint, copy());
  }

  async #toInstance(endpoint: Local, context: Context, incoming: RequestContext): Promise<Response> {
    const isRead = incoming.effect === "read";
    const request: InstanceRequest = {
      address: defined(endpoint.instanceAddress, "the instance address of a route"),
      context,
      cache: this.#options.cache,
      incoming,
      here: async (one) => (isRead ? this.#fromCache(endpoint, context, one) : this.#locally(endpoint, context, one)),
      forward: async (one) => this.#forward(endpoint, one),
      catchUp: async () => this.#catchUpWithLeader(incoming),
    };
    return isRead ? this.#instances.read(request) : this.#instances.write(request);
  }

  /** Uses the readiness probe, which needs no token. @throws ApiError */
  async #catchUpWithLeader({ request: { url, signal }, requestId }: RequestContext): Promise<Headers> {
    const probe = new Request(new URL("/health/ready?consistent", url).href, { signal });
    const headers = [["x-request-id", requestId] as const];
    const outcome = await forwardToServer(this.#options, probe, { headers, effect: "read" });
    if (outcome.kind !== "answer") throw noServer();
    await outcome.response.bytes();
    if (!outcome.response.ok)
      throw new ApiError("no_leader", "The server of this agent is not ready: nothing was done, try again", RETRY);
    await this.#untilCached(outcome.index);
    return outcome.response.headers;
  }

  async #fromCache(endpoint: Local, context: Context, incoming: RequestContext): Promise<Response> {
    const { cache, acl, access, link } = this.#options;
    const { searchParams } = incoming.url;
    // The cache's index rises only with the catalog, so it may never reach that of another write.
    const minIndex = searchParams.get("min_index") ?? "";
    const isBehind = /^\d+$/.test(minIndex) && Number(minIndex) > context.replica.fsm.stateIndex;
    if (!cache.canServe || isBehind || FOR_SERVERS.some((name) => hasFlag(incoming, name)))
      return this.#forward(endpoint, incoming);
    // A client must read its own writes, and the stored catalog is the last resort.
    // If no server responds, a stale response is better than none.
    if ((cache.index < this.#writtenTo || cache.isStored) && link.server !== undefined) {
      const answer = await this.#forward(endpoint, incoming).catch(() => undefined);
      if (answer !== undefined && answer.status < 500) return answer;
    }
    const isKnown = !access.isEnabled || (await acl.resolve(hashSecret(incoming.caller.secret) ?? ""));
    if (!isKnown) return this.#forward(endpoint, incoming);
    const cached = await endpoint.handle(context, incoming);
    const isRedacted =
      cached.ok &&
      endpoint.shownChecks !== undefined &&
      cache.redacted.areAmong(endpoint.shownChecks, incoming.rawName, context.replica.fsm.registry);
    return isRedacted && link.server !== undefined ? this.#completed(endpoint, incoming, cached) : cached;
  }

  /** A server's response, or else the cached one. A blocking query has already waited at the cache. */
  async #completed(endpoint: Local, incoming: RequestContext, cached: Response): Promise<Response> {
    const copy = await copier(incoming);
    const atOnce = copy(({ searchParams }) => {
      searchParams.delete("index");
      searchParams.set("stale", "");
    });
    const answer = await this.#forward(endpoint, atOnce).catch(() => undefined);
    const isAnswered = answer !== undefined && answer.status < 500 && answer.status !== 429;
    await (isAnswered ? cached : answer)?.body?.cancel();
    return isAnswered ? answer : cached;
  }

  /** @throws ApiError */
  async #forward(endpoint: Endpoint, incoming: RequestContext): Promise<Response> {
    const { request, requestId, url, effect, caller, trail } = incoming;
    const { isStream, isMonotonic, isPolled, isRepeatable } = endpoint;
    // The server authorises the request.
    caller.open();
    const headers = [...request.headers].filter(([name]) => !OWN_HEADERS.has(name));
    if (trail !== undefined) headers.push(trail.askForFacts());
    const outcome = await forwardToServer(this.#options, request, {
      headers: [...headers, ["x-request-id", requestId]],
      effect,
      isStream,
      isMonotonic,
      isPolled,
      isRepeatable,
      waits: mayWait(endpoint, url) || (effect === "read" && url.searchParams.has("min_index")),
    });
    if (outcome.kind === "answer") {
      if (effect !== "read") this.#writtenTo = Math.max(this.#writtenTo, outcome.index);
      const isAwaited = endpoint.awaitsCaches === true && hasFlag(incoming, "consistent");
      if (isAwaited && outcome.response.ok) await this.#catchUp(outcome.index);
      return withLastEvent(outcome.response, endpoint, () => this.#stopError());
    }
    if (outcome.kind === "none") throw this.#stopError() ?? noServer();
    if (outcome.kind !== "lost")
      throw stale("The server of this agent is behind the state that it has already shown: try again");
    throw new ApiError(
      "outcome_unknown",
      `This write may or may not have happened: it was forwarded to a server, and ${outcome.reason}. Read to find out`,
    );
  }

  /** Why this agent has ended a request that waits; undefined: it is not stopping. */
  #stopError(): ApiError | undefined {
    return this.#options.waiting.isEnded ? readFailure({ kind: "shutting-down" }) : undefined;
  }

  /** Waits until DNS, which has only the caches, serves the catalog of this index. @throws ApiError */
  async #catchUp(index: LogIndex): Promise<void> {
    const { acl, access } = this.#options;
    await this.#untilCached(index);
    if (access.isEnabled && !(await acl.resolve("")))
      throw stale("This agent has not received the permissions of the anonymous token: try again");
  }

  /** @throws ApiError */
  async #untilCached(index: LogIndex): Promise<void> {
    const { clock, cache } = this.#options;
    const end = clock.now() + CATCH_UP_MS_MAX;
    while (!cache.isReady || cache.index < index) {
      if (cache.isUnreadable) throw stale("This agent cannot decode the servers' catalog: upgrade it");
      if (clock.now() >= end) throw stale("The cache of this agent is behind the servers' catalog: try again");
      await pause(clock, CATCH_UP_POLL_MS);
    }
  }
}

/** Until there is a cache, the state machine of the local services authorises requests. */
function authorizedBy(context: Context, incoming: RequestContext): RequestContext {
  const { caller } = incoming;
  caller.open();
  return { ...incoming, caller: new Caller(context, caller.sentSecret) };
}

function stale(message: string): ApiError {
  return new ApiError("stale", message, RETRY);
}

function noServer(): ApiError {
  return new ApiError("no_leader", "No server can be reached from this machine: nothing was done, try again", RETRY);
}
