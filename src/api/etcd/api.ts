import { readFailure, refuseIfUntrusted, type Context, type RequestContext } from "../../app/index.ts";
import { bearerOf, type Api, type Endpoint } from "../http/index.ts";
import { isGrpc, readMessage, refuseWith, statusHeaders, writeMessage } from "./body.ts";
import { Call, type ApiTerms } from "./call.ts";
import { VERSION } from "./cluster.ts";
import { CODE, toEtcdError } from "./errors.ts";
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
      for (const { path, answer } of STREAMS)
        routes.add("POST", PREFIX + path, { answer: answer.bind(undefined, terms), takesLong: true });
      for (const method of METHODS)
        for (const path of method.paths)
          routes.add("POST", PREFIX + path, {
            answer: answerCall.bind(undefined, { method, terms }),
            takesLong: method.takesLong,
          });
      routes.add("GET", `${PREFIX}version`, { answer: open({ etcdserver: VERSION, etcdcluster: VERSION }) });
      routes.add("GET", `${PREFIX}health`, { answer: health });
    },
    secretOf: ({ headers }) => bearerOf(headers) ?? headers.get("authorization") ?? undefined,
    refuse: (failure, { request, requestId }) =>
      refuseWith(request, toEtcdError(failure, !request.headers.has("authorization")), {
        ...failure.headers,
        "X-Request-Id": requestId,
      }),
  };
}

function open(json: object): Endpoint["answer"] {
  return (_, { caller }) => {
    caller.open();
    return Response.json(json);
  };
}

/** Healthy is a server that can read the latest state. */
async function health(deps: Context, { caller }: RequestContext): Promise<Response> {
  caller.open();
  const failure = await deps.replica.prepareRead({ isConsistent: true });
  return failure === undefined
    ? Response.json({ health: "true", reason: "" })
    : Response.json({ health: "false", reason: readFailure(failure).message }, { status: 503 });
}

interface Answering {
  readonly method: Method;
  readonly terms: ApiTerms;
}

async function answerCall({ method, terms }: Answering, deps: Context, asked: RequestContext): Promise<Response> {
  const { request, requestId } = asked;
  refuseIfUntrusted(deps.replica);
  const given = await readMessage(method.request, asked);
  const call = new Call(deps, asked, terms);
  const body = writeMessage(request, method.response, await method.answer(call, given));
  const headers = isGrpc(request) ? statusHeaders(CODE.ok, "") : { "Content-Type": "application/json" };
  return new Response(body, { headers: { "X-Request-Id": requestId, ...headers } });
}
