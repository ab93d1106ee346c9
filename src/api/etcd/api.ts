import { refuseIfUntrusted, type ServerContext, type RequestContext } from "../../app/index.ts";
import {
  bearerOf,
  LightRequest,
  LightResponse,
  readBytes,
  type Api,
  type ApiResponse,
  type Handler,
  type RouteTraits,
} from "../http/index.ts";
import {
  BODY_BYTES_MAX,
  isGrpc,
  readMessage,
  refuseWith,
  SMALL_MESSAGE_BYTES_MAX,
  statusHeaders,
  writeMessage,
} from "./body.ts";
import { Call, type ApiOptions } from "./call.ts";
import { VERSION } from "./cluster.ts";
import { CODE, EtcdError, toEtcdError } from "./errors.ts";
import { health } from "./health.ts";
import type { Method } from "./method.ts";
import { isLargeResponse, jsonInSteps } from "./json-in-steps.ts";
import { METHODS } from "./methods.ts";
import { withOwnMember } from "./own-member.ts";
import { pacerOf, screen } from "./screening.ts";
import { STREAMS } from "./streams.ts";

const PREFIX = "/v3/";

/** etcd's API, version 3. gRPC's calls arrive here, too: `grpc.ts` makes a request of each. */
export function etcdApi(options: ApiOptions): Api {
  return {
    prefix: PREFIX,
    isDirect: true,
    addRoutes: (routes) => {
      for (const { name, path, handle, effect, waits } of STREAMS)
        routes.add("POST", PREFIX + path, {
          handle: handle.bind(undefined, options),
          effect,
          waits,
          isStream: true,
          ...traitsOf(name),
        });
      for (const method of METHODS) {
        const { effect, waits } = method;
        const handle = handleCall.bind(undefined, { method, options });
        const rewriteAtClient =
          method.name === "Cluster/MemberList" ? withOwnMember.bind(undefined, options) : undefined;
        for (const path of method.paths)
          routes.add("POST", PREFIX + path, { handle, effect, waits, rewriteAtClient, ...traitsOf(method.name) });
      }
      routes.add("GET", `${PREFIX}version`, {
        handle: open({ etcdserver: VERSION, etcdcluster: VERSION }),
        skipsDetour: true,
      });
      routes.add("GET", `${PREFIX}health`, { handle: health, skipsDetour: true });
    },
    // Konsul's own CLI sends the last one.
    secretOf: ({ headers }) =>
      bearerOf(headers) ?? headers.get("authorization") ?? headers.get("x-konsul-token") ?? undefined,
    refuse: (failure, { request, requestId, context }) => {
      // Before dispatch, the ACLs have denied nothing: the message says which host or origin is not accepted.
      const isForeign = context === undefined && failure.status === 403;
      const error = isForeign ? new EtcdError(CODE.permissionDenied, failure.message) : toEtcdError(failure, request);
      return refuseWith(request, error, { ...failure.headers, "X-Request-Id": requestId });
    },
  };
}

/** These services of etcd are about one member. */
function traitsOf(name: string): RouteTraits {
  return { skipsDetour: /^(?:Maintenance|Health)\//.test(name) ? true : undefined };
}

function open(json: object): Handler<ServerContext> {
  return (_, { caller }) => {
    caller.open();
    return Response.json(json);
  };
}

interface BoundMethod {
  readonly method: Method;
  readonly options: ApiOptions;
}

/** The port paces the number of requests, which is enough for these. */
const UNPACED_BYTES = 512;
const GRPC_HEADERS = statusHeaders(CODE.ok, "");
const JSON_HEADERS = { "Content-Type": "application/json" };

async function handleCall(
  { method, options }: BoundMethod,
  context: ServerContext,
  incoming: RequestContext,
): Promise<ApiResponse> {
  const { request, requestId, caller } = incoming;
  refuseIfUntrusted(context.replica);
  const screened = screen(context, caller, method.needs);
  if (screened !== undefined) await screened;
  const isLight = request instanceof LightRequest;
  const bytesMax = method.needs === undefined ? 2 * SMALL_MESSAGE_BYTES_MAX : BODY_BYTES_MAX;
  const bytes = await (isLight ? request.bytes() : readBytes(request, bytesMax));
  caller.bodyBytes = bytes.length;
  const pacer = pacerOf(context);
  const decode = (): unknown => readMessage(request, method.request, bytes);
  const given = bytes.length < UNPACED_BYTES ? decode() : await pacer.run(decode, bytes.length);
  const call = new Call(context, incoming, options);
  call.checkLeader();
  const result = await method.handle(call, given);
  const encoded =
    !isGrpc(request) && isLargeResponse(result)
      ? context.replica.lists.run(jsonInSteps(method.response, result))
      : pacer.run(() => writeMessage(request, method.response, result));
  const body = encoded instanceof Promise ? await encoded : encoded;
  const response = new LightResponse(body, isGrpc(request) ? GRPC_HEADERS : JSON_HEADERS, requestId);
  return isLight ? response : response.toResponse();
}
