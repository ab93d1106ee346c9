import { ApiError } from "../../../app/index.ts";
import { ConsulError, serverError } from "../consul-error.ts";

/** Waits for the write of an auth method or binding rule, and reports its rejection as Consul does. @throws Failure */
export async function written<T>(kind: "Auth Method" | "Binding Rule", write: Promise<T>): Promise<T> {
  return write.catch((cause: unknown) => {
    const isRejected =
      cause instanceof ApiError && ["bad_request", "not_found", "provider_unavailable"].includes(cause.code);
    throw isRejected ? serverError(`Invalid ${kind}: ${cause.message}`) : cause;
  });
}

/** Waits for a step of a login or for a logout, and reports its refusal as Consul does. @throws Failure */
export async function admitted<T>(step: Promise<T>): Promise<T> {
  return step.catch((cause: unknown) => {
    throw (cause instanceof ApiError ? refusalOf(cause) : undefined) ?? cause;
  });
}

/** Undefined: the mapping of shared errors applies. */
function refusalOf({ code, message, headers, fields: { reason } }: ApiError): ConsulError | undefined {
  if (reason === "unknown-method") return new ConsulError(403, "ACL not found: auth method not found");
  if (reason === "not-a-login") return new ConsulError(403, "Permission denied: token wasn't created via login");
  if (code === "rate_limited") return new ConsulError(429, message, headers);
  return reason === "invalid-token" || code === "bad_request" ? serverError(message) : undefined;
}
