// What crosses a link, in either direction. Anything that is not listed is dropped.
import {
  ANY_CASE_HEADER,
  VIEW_HEADER,
  type LinkView,
  type RemoteRequest,
  type RequestContext,
} from "../../../app/index.ts";
import type { Credentials } from "./credentials.ts";

const OF_REQUEST = [
  "accept",
  "accept-encoding",
  "content-type",
  "idempotency-key",
  "idempotency-ttl",
  "last-event-id",
  "traceparent",
  "x-consul-namespace",
  "x-consul-partition",
  "x-konsul-record",
];

const OF_RESPONSE = [
  "age",
  "allow",
  "content-encoding",
  "retry-after",
  "x-accel-buffering",
  "x-cache",
  "x-consul-contenthash",
  "x-consul-default-acl-policy",
  "x-consul-effective-consistency",
  "x-consul-index",
  "x-consul-knownleader",
  "x-consul-lastcontact",
  "x-consul-query-backend",
  "x-consul-results-filtered-by-acls",
  "x-konsul-cluster",
  "x-konsul-expires",
  "x-konsul-flags",
  "x-konsul-index",
  "x-konsul-known-leader",
  "x-konsul-last-contact",
  "x-konsul-last-old-event",
  "x-konsul-left-out",
  "x-konsul-modify-index",
  "x-konsul-token-revoked",
];

/** The types that a browser does not run. */
const INERT_TYPE = /^(?:application\/(?:json|x-gzip)|text\/(?:plain|event-stream))(?:; ?charset=utf-8)?$/i;

interface Sent {
  readonly credentials: Credentials;
  readonly body: RemoteRequest["body"];
  /** Of this agent's span; undefined: the client's own passes. */
  readonly traceparent: string | undefined;
}

export function requestHeadersOf({ request, requestId }: RequestContext, sent: Sent): RemoteRequest["headers"] {
  const { credentials, body, traceparent } = sent;
  const headers = listed(
    request.headers,
    body instanceof ReadableStream ? [...OF_REQUEST, "content-length"] : OF_REQUEST,
  );
  headers.set("x-request-id", requestId);
  // A follower then passes a write to its leader, instead of redirecting it.
  headers.set("x-konsul-forward", "true");
  if (traceparent !== undefined) headers.set("traceparent", traceparent);
  if (credentials.kind === "caller") headers.set("x-konsul-token", headerText(credentials.secret));
  if (credentials.kind === "withheld") headers.set(VIEW_HEADER, "complete" satisfies LinkView);
  if (credentials.kind === "link" && !credentials.seesNodes)
    headers.set(VIEW_HEADER, "without-nodes" satisfies LinkView);
  if (credentials.kind !== "link" || credentials.seesAllServices) headers.set(ANY_CASE_HEADER, "true");
  return [...headers];
}

export function responseHeadersOf(remote: Headers, requestId: string): Record<string, string> {
  const type = remote.get("content-type") ?? "";
  return {
    ...Object.fromEntries(listed(remote, OF_RESPONSE)),
    "content-type": INERT_TYPE.test(type) ? type : "application/octet-stream",
    "cache-control": "no-store",
    "content-security-policy": "sandbox; default-src 'none'",
    "x-content-type-options": "nosniff",
    "x-request-id": requestId,
  };
}

/** The other parameters keep their bytes: a key need not be UTF-8. */
export function withoutToken(search: string): string {
  const kept = search
    .slice(1)
    .split("&")
    .filter((pair) => !new URLSearchParams(pair).has("token"))
    .join("&");
  return kept === "" ? "" : `?${kept}`;
}

function listed(headers: Pick<Headers, "get">, names: readonly string[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const name of names) {
    const value = headers.get(name);
    if (value !== null) found.set(name, value);
  }
  return found;
}

/** A secret from `?token=` may be any text. One that no header can hold is valid nowhere. */
function headerText(secret: string): string {
  return secret.replaceAll(/[^\x20-\x7e]/g, "?");
}
