import { refuseIfUntrusted, type ServerContext, type RequestContext } from "../../app/index.ts";
import { bearerOf, type Api, type Handler } from "../http/index.ts";
import { isGrpc, readMessage, refuseWith, statusHeaders, writeMessage } from "./body.ts";
import { Call, type ApiTerms } from "./call.ts";
import { VERSION } from "./cluster.ts";
import { CODE, toEtcdError } from "./errors.ts";
import { health } from "./health.ts";
import type { Method } from "./method.ts";
import { METHODS } from "./methods.ts";
import { STREAMS } from "./streams.ts";

const PREFIX = "/v3/";

/** etcd's API, version 3. gRPC's calls arrive here, too: `grpc.ts` makes a request of each. */
export function etcdApi(terms: ApiTerms): Api {
  return {
    name: "etcd's API",
    prefix: PREFIX,
    addRoutes: (routes) => {
      for (const { path, answer, effect, waits } of STREAMS)
        routes.add("POST", PREFIX + path, { handle: answer.bind(undefined, terms), effect, waits, isStream: true });
      for (const method of METHODS) {
        const { effect, waits } = method;
        const handle = answerCall.bind(undefined, { method, terms });
        for (const path of method.paths) routes.add("POST", PREFIX + path, { handle, effect, waits });
      }
      routes.add("GET", `${PREFIX}version`, { handle: open({ etcdserver: VERSION, etcdcluster: VERSION }) });
      routes.add("GET", `${PREFIX}health`, { handle: health });
    },
    secretOf: ({ headers }) => bearerOf(headers) ?? headers.get("authorization") ?? undefined,
    refuse: (failure, { request, requestId }) =>
      refuseWith(request, toEtcdError(failure, !request.headers.has("authorization")), {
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

interface Answering {
  readonly method: Method;
  readonly terms: ApiTerms;
}

async function answerCall(
  { method, terms }: Answering,
  context: ServerContext,
  incoming: RequestContext,
): Promise<Response> {
  const { request, requestId } = incoming;
  refuseIfUntrusted(context.replica);
  const given = await readMessage(method.request, incoming);
  const call = new Call(context, incoming, terms);
  const body = writeMessage(request, method.response, await method.answer(call, given));
  const headers = isGrpc(request) ? statusHeaders(CODE.ok, "") : { "Content-Type": "application/json" };
  return new Response(body, { headers: { "X-Request-Id": requestId, ...headers } });
}
