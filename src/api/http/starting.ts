import { ApiError, type RequestUrl } from "../../app/index.ts";
import { apiOf, rejectBeforeRouting, type Api, type Joining } from "./api.ts";
import { requestId } from "./request-id.ts";
import { badHost, RequestUrls } from "./request-url.ts";

/** Why this node serves nothing yet. */
export interface NotServingReason {
  /** The code of the error envelope. */
  readonly code: "no_leader" | "untrusted_node";
  readonly reason: string;
  /** Missing: this node joins no other at a client's wish. */
  readonly joining?: Joining;
  /** Which servers this node lacks, and why. It has their addresses, so not every client may read it. */
  readonly formation?: () => string | undefined;
}

export const WAITING_FOR_CLUSTER: NotServingReason = {
  code: "no_leader",
  reason: "this node is waiting to form or join a cluster",
};

/** A member serves again once it has read its data. */
export const STARTING: NotServingReason = { code: "no_leader", reason: "this node starts and does not serve yet" };

const TOKEN_HINT = ". With the bootstrap token, the status says which servers it lacks";

/**
 * The application of a node without a cluster: it is alive, and rejects everything else. `mayReadFormation` judges the
 * token of a request.
 */
export function createStartingApp(
  waiting: () => NotServingReason,
  apis: readonly Api[],
  mayReadFormation: (secret: string | undefined) => boolean = () => false,
): { readonly fetch: (request: Request) => Response | Promise<Response> } {
  const urls = new RequestUrls();
  return {
    fetch: (request) => {
      const url = urls.of(request.url);
      if (url === undefined) return rejectBeforeRouting(apis, { request, url }, badHost());
      const probe = probeOf(url.pathname);
      if (probe === "live" && isLive(request, waiting())) return probed(request, 200, { status: "live" });
      const { code, reason, joining, formation } = waiting();
      if (probe !== undefined) return probed(request, 503, { status: "not ready", reason });
      const member = joining && apiOf(apis, url.pathname).memberNamedBy?.(request, url.pathname, joining.ownAddress);
      if (joining !== undefined && member !== undefined) return join(joining, member, { apis, request, url });
      const own =
        joining && request.method === "GET"
          ? apiOf(apis, url.pathname).whileWaiting?.(url.pathname, joining)
          : undefined;
      if (own !== undefined) return probed(request, 200, own);
      // A TCP load balancer moves only new connections to another server.
      const headers = { "Retry-After": "1", Connection: "close" };
      const lacking = url.pathname.replace(/\/$/, "") === "/cluster/status" ? formation?.() : undefined;
      const isDenied = lacking !== undefined && !mayReadFormation(apiOf(apis, url.pathname).secretOf(request, url));
      const message = `Nothing was done, because ${reason}: use another one${isDenied ? TOKEN_HINT : ""}`;
      const fields = lacking === undefined || isDenied ? {} : { formation: lacking };
      const failure = new ApiError(code, message, { headers, fields });
      return rejectBeforeRouting(apis, { request, url }, failure);
    },
  };
}

async function join(
  { askAt }: Joining,
  address: string,
  { apis, request, url }: { readonly apis: readonly Api[]; readonly request: Request; readonly url: RequestUrl },
): Promise<Response> {
  const problem = await askAt(address);
  if (problem === undefined) return new Response("", { headers: { "X-Request-Id": requestId(request) } });
  return rejectBeforeRouting(
    apis,
    { request, url },
    new ApiError("conflict", `No node responds at ${address}: ${problem}`),
  );
}

/**
 * `?raft` succeeds only once the real application has replaced this one. `?raft_or_waiting` also does while the node
 * waits for other servers or for its disk, as a restart would not end that wait.
 */
function isLive({ url }: Request, reason: NotServingReason): boolean {
  const query = new URL(url).searchParams;
  return !isSet(query.get("raft")) && !(isSet(query.get("raft_or_waiting")) && reason === STARTING);
}

function isSet(value: string | null): boolean {
  return value !== null && value !== "false" && value !== "0";
}

function probed(request: Request, status: number, body: object): Response {
  const headers = { "X-Request-Id": requestId(request), "Cache-Control": "no-store" };
  return Response.json(body, { status, headers: { ...headers, ...(status === 503 ? { "Retry-After": "1" } : {}) } });
}

/**
 * The probes of load balancers and orchestrators. They are served before the node has a cluster, and however often
 * they come.
 */
export const PROBES = { live: "/health/live", ready: "/health/ready" } as const;

/** Undefined: the path is no probe. */
export function probeOf(pathname: string): keyof typeof PROBES | undefined {
  // The whole path counts, because a key may end like a probe.
  const path = pathname.endsWith("/") ? pathname.slice(0, -1) : pathname;
  return path === PROBES.live ? "live" : path === PROBES.ready ? "ready" : undefined;
}
