import type { Endpoint } from "../../api/http/index.ts";
import {
  ApiError,
  AUDIT_HEADER,
  AuditTrail,
  Caller,
  Failure,
  hashSecret,
  type RequestContext,
} from "../../app/index.ts";
import { commandSince } from "../../fsm/index.ts";
import type { ClusterInfo } from "../cluster-info.ts";
import type { AclCache } from "./acl-cache.ts";
import type { AnswerOf } from "./compose-app.ts";
import { forwardToServer, type ForwardOptions } from "./forward.ts";
import type { RegistryCache } from "./registry-cache.ts";
import type { MachineServices } from "./service-host.ts";

export interface RequestRouterOptions extends ForwardOptions {
  readonly copy: RegistryCache;
  readonly rights: AclCache;
  readonly access: Pick<ClusterInfo["access"], "isEnabled">;
  readonly services: Pick<MachineServices, "own" | "parts">;
  readonly clusterVersion: () => number;
}

/** Routes that this process answers for itself: a server has no better answer, or would take itself for the one that is meant. */
const OF_PROCESS =
  /^\/(?:ui\/|health\/live$|metrics$|leave$|v1\/agent\/(?:self|host|version|metrics|monitor|reload|leave|token\/.*)$)/;
/** Reads whose answers follow from the registry, by the patterns of their paths. */
const OF_COPY = /^\/(?:v1\/(?:catalog|health|status)\/|v1\/agent\/members$|services\/|health\/(?:service\/|checks$))/;
/** What is asked of this machine's own services. */
const OF_MACHINE = /^\/(?:v1\/agent\/(?:services?|checks?|health|maintenance)(?:\/|$)|register$)/;
/** The same, but any server knows these as well: they may be about a service of the cluster. */
const OF_SERVICE = /^\/(?:deregister|heartbeat|services|health\/check)\//;
/** Parameters that only a server can meet. */
const FOR_SERVERS = /[?&](?:consistent|max_stale|detail)(?:[=&]|$)/;

type Deps = Parameters<Endpoint["answer"]>[0];

/** Decides who answers a request of this machine's clients: this process, its copy of the registry, or a server. */
export class RequestRouter {
  readonly #options: RequestRouterOptions;
  /** Clients of this machine have changed the registry, up to this index. */
  #writtenTo = 0;

  constructor(options: RequestRouterOptions) {
    this.#options = options;
  }

  /** Their indexes belong to another history: the present copy may never reach them. */
  forgetWrites(): void {
    this.#writtenTo = 0;
    this.#options.services.own.writtenTo = 0;
  }

  readonly answerOf: AnswerOf = (method, path, endpoint) => {
    if (OF_PROCESS.test(path)) return async (deps, asked) => this.#byProcess(endpoint, deps, asked);
    if (OF_MACHINE.test(path)) return async (deps, asked) => this.#byMachine(endpoint, deps, asked);
    if (method !== "GET" && OF_SERVICE.test(path))
      return async (deps, asked) => this.#byMachineOrServer(endpoint, deps, asked);
    if (method === "GET" && OF_COPY.test(path)) return async (deps, asked) => this.#byCopy(endpoint, deps, asked);
    return async (_, asked) => this.#byServer(asked);
  };

  async #byProcess(endpoint: Endpoint, deps: Deps, asked: RequestContext): Promise<Response> {
    const { rights, access } = this.#options;
    if (access.isEnabled) await rights.know(hashSecret(asked.caller.secret) ?? "");
    return endpoint.answer(deps, asked);
  }

  async #byMachine(endpoint: Endpoint, deps: Deps, asked: RequestContext): Promise<Response> {
    const { copy, rights, access, services, link, clusterVersion } = this.#options;
    // Before that, the cluster knows no machines, and the services of this one are those of its servers.
    if (link.server !== undefined && clusterVersion() < commandSince("registry-machine")) return this.#byServer(asked);
    const isKnown = !access.isEnabled || (await rights.know(hashSecret(asked.caller.secret) ?? ""));
    if (!isKnown && link.server === undefined) throw alone();
    const parts = { ...deps, ...services.parts };
    const response = await endpoint.answer(parts, copy.isThere ? asked : judgedBy(parts, asked));
    const { own } = services;
    this.#writtenTo = Math.max(this.#writtenTo, own.writtenTo);
    if (asked.method !== "GET" && own.isPending) response.headers.set("X-Konsul-Pending", "true");
    return response;
  }

  /** A service that this machine does not know may be one of the cluster. */
  async #byMachineOrServer(endpoint: Endpoint, deps: Deps, asked: RequestContext): Promise<Response> {
    const { request, url } = asked;
    const { method, headers } = request;
    const body = await request.bytes();
    const again = (): RequestContext => {
      const given = body.length === 0 ? {} : { body };
      const copy = new Request(request.url, { method, headers, ...given });
      AuditTrail.of(request)?.follow(copy);
      return { ...asked, request: copy };
    };
    // Without an id, all instances of the name are meant: here and elsewhere. The servers come first, as a refusal says
    // that nothing was done.
    const isForAll = method === "DELETE" && !/[?&]id=/.test(url.search);
    const others = isForAll ? await this.#byServer(again()) : undefined;
    if (others !== undefined && !others.ok && others.status !== 404) return others;
    const own = await this.#byMachine(endpoint, deps, again()).catch((cause: unknown) => {
      if (cause instanceof Failure && cause.status === 404) return undefined;
      throw cause;
    });
    if (others === undefined) return own ?? this.#byServer(again());
    return others.ok ? others : (own ?? others);
  }

  async #byCopy(endpoint: Endpoint, deps: Deps, asked: RequestContext): Promise<Response> {
    const { copy, rights, access } = this.#options;
    if (!copy.isThere || FOR_SERVERS.test(asked.url.search)) return this.#byServer(asked);
    // A program must find what it has just registered. If no server can say it, an old answer is better than none.
    if (copy.index < this.#writtenTo) {
      const answer = await this.#byServer(asked).catch(() => undefined);
      if (answer !== undefined && answer.status < 500) return answer;
    }
    const isKnown = !access.isEnabled || (await rights.know(hashSecret(asked.caller.secret) ?? ""));
    return isKnown ? endpoint.answer(deps, ofCopy(asked)) : this.#byServer(asked);
  }

  /** @throws ApiError */
  async #byServer({ request, requestId, caller }: RequestContext): Promise<Response> {
    // The server decides about the client's rights.
    caller.open();
    const headers = [...request.headers].filter(([name]) => name !== "x-request-id" && name !== AUDIT_HEADER);
    if (AuditTrail.of(request) !== undefined) headers.push([AUDIT_HEADER, "names"]);
    const outcome = await forwardToServer(this.#options, request, [...headers, ["x-request-id", requestId]]);
    if (outcome.kind === "answer") {
      if (request.method !== "GET") this.#writtenTo = Math.max(this.#writtenTo, outcome.index);
      return outcome.response;
    }
    if (outcome.kind === "none") throw alone();
    throw new ApiError(
      "outcome_unknown",
      `This write may or may not have happened: it was handed to a server, and ${outcome.reason}. Read to find out`,
    );
  }
}

/** Before there is a copy of the cluster, the state of this machine's own services knows the rights of their owners. */
function judgedBy(deps: Deps, asked: RequestContext): RequestContext {
  const { caller } = asked;
  caller.open();
  return { ...asked, caller: new Caller(deps, caller.secret) };
}

function alone(): ApiError {
  return new ApiError("no_leader", "No server can be reached from this machine: nothing was done, try again", {
    headers: { "Retry-After": "1" },
  });
}

/** Without these words, Consul's API would promise the leader's state. */
function ofCopy(asked: RequestContext): RequestContext {
  if (!asked.url.pathname.startsWith("/v1/")) return asked;
  const url = new URL(asked.url.href);
  url.searchParams.set("stale", "");
  return { ...asked, url };
}
