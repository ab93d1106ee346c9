import { ApiError } from "../../../app/index.ts";
import type { Rejection } from "../../../base/index.ts";

/** The response to a request that was refused or evicted before anything was done. */
export function refusalOf({ limit, reason }: Pick<Rejection, "limit" | "reason">): ApiError {
  if (limit === "deadline")
    return new ApiError("bad_request", `Nothing was done: the agent ${reason}`, {
      status: 408,
      headers: { Connection: "close" },
    });
  return new ApiError("overloaded", `Nothing was done, because ${reason}: try again later`, {
    status: 429,
    headers: { "Retry-After": "1", ...(limit === "buffered_bytes" ? {} : { Connection: "close" }) },
  });
}

/** The same as the bytes on a connection, for a request that no API can respond to. */
export function rawRefusalOf(rejection: Rejection): string {
  const { status, message } = refusalOf(rejection);
  const head = status === 408 ? "408 Request Timeout" : "429 Too Many Requests\r\nRetry-After: 1";
  return `HTTP/1.1 ${head}\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: ${message.length}\r\n\r\n${message}`;
}
