import { refuseIfUntrusted, type ServerContext, type RequestContext } from "../../app/index.ts";
import {
  bearerOf,
  LightRequest,
  LightResponse,
  readBytes,
  type Api,
  type ApiResponse,
  type Handler,
} from "../http/index.ts";
import { BODY_BYTES_MAX, isGrpc, readMessage, refuseWith, statusHeaders, writeMessage } from "./body.ts";
import { Call, type ApiOptions } from "./call.ts";
import { VERSION } from "./cluster.ts";
import { CODE, toEtcdError } from "./errors.ts";
import { health } from "./health.ts";
import type { Method } from "./method.ts";
import { METHODS } from "./methods.ts";
import { STREAMS } from "./streams.ts";

const PREFIX = "/v3/";

/** etcd's API, version 3. gRPC's calls arrive here, too: `grpc.ts` makes a request of each. */
export function etcdApi(options: ApiOptions): Api {
  return {
    name: "etcd's API",
    prefix: PREFIX,
    addRoutes: (routes) => {
      for (const { path, handle, effect, waits } of STREAMS)
        routes.add("POST", PREFIX + path, { handle: handle.bind(undefined, options), effect, waits, isStream: true });
      for (const method of METHODS) {
        const { effect, waits } = method;
        const handle = handleCall.bind(undefined, { method, options });
        for (const path of method.paths) routes.add("POST", PREFIX + path, { handle, effect, waits });
      }
      routes.add("GET", `${PREFIX}version`, { handle: open({ etcdserver: VERSION, etcdcluster: VERSION }) });
      routes.add("GET", `${PREFIX}health`, { handle: health });
    },
    // Konsul's own CLI sends the last one.
    secretOf: ({ headers }) =>
      bearerOf(headers) ?? headers.get("authorization") ?? headers.get("x-konsul-token") ?? undefined,
    refuse: (failure, { request, requestId }) =>
      refuseWith(request, toEtcdError(failure, request), {
        ...failure.headers,
        "X-Request-Id": requestId,
      }),
  };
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

const GRPC_HEADERS = statusHeaders(CODE.ok, "");
const JSON_HEADERS = { "Content-Type": "application/json" };

async function handleCall(
  { method, options }: BoundMethod,
  context: ServerContext,
  incoming: RequestContext,
): Promise<ApiResponse> {
  const { request, requestId } = incoming;
  refuseIfUntrusted(context.replica);
  const isLight = request instanceof LightRequest;
  const bytes = isLight ? request.bodyBytes : await readBytes(request, BODY_BYTES_MAX);
  const given = readMessage(request, method.request, bytes);
  const call = new Call(context, incoming, options);
  call.checkLeader();
  const body = writeMessage(request, method.response, await method.handle(call, given));
  const response = new LightResponse(body, isGrpc(request) ? GRPC_HEADERS : JSON_HEADERS, requestId);
  return isLight ? response : response.toResponse();
}
