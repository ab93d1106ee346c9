import type { ApiRequest } from "../../app/index.ts";
import type { Tracing } from "../../telemetry/index.ts";
import type { ApiResponse } from "./light.ts";

export interface TracedRequest {
  readonly request: ApiRequest;
  /** The name of the span: it must never contain a key. */
  readonly route: string;
  readonly requestId: string;
  /** Traced only if the client sends a trace. */
  readonly isPolled: boolean;
}

/** Runs `work` in a span, which continues the client's trace. */
export function traceRequest(
  tracing: Tracing,
  { request, route, requestId, isPolled }: TracedRequest,
  work: () => ApiResponse | Promise<ApiResponse>,
): ApiResponse | Promise<ApiResponse> {
  const { method, headers } = request;
  const parent = headers.get("traceparent") ?? undefined;
  if (parent === undefined && isPolled) return work();
  const size = headers.get("content-length");
  const span = tracing.start(`${method} ${route}`, {
    parent,
    kind: "server",
    fields: {
      "http.request.method": method,
      "http.route": route,
      "url.scheme": request.url.startsWith("https:") ? "https" : "http",
      "konsul.request_id": requestId,
      ...(size === null ? {} : { "http.request.body.size": Number(size) }),
    },
  });
  const finish = (response: ApiResponse): ApiResponse => {
    const { status } = response;
    span.end({ "http.response.status_code": status }, status >= 500 ? `status ${status}` : undefined);
    return response;
  };
  const answer = tracing.within(span, work);
  return answer instanceof Promise ? answer.then(finish) : finish(answer);
}
