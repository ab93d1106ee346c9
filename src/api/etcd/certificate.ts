// The identity of a client with a verified certificate.
import type { TLSSocket } from "node:tls";
import { TOKEN_SOURCE_HEADER, type ApiRequest, type RequestHeaders } from "../../app/index.ts";
import type { Http2Stream } from "../../http2/index.ts";
import type { Client } from "./client.ts";

/** Where any API takes a token, or etcd's gateway does. */
const TOKEN_HEADERS = ["token", "authorization", "grpc-metadata-token", "x-konsul-token", "x-consul-token"];

/** Logins, probes and metrics do not wait until a server has asked the leader about the user of a certificate. */
export const ANONYMOUS_PATH = /\/(?:health|version$|metrics$|auth\/authenticate$)/;

export interface ClientCertificate {
  /** As in etcd, the last of several. */
  readonly commonName: string | undefined;
  /** By the wall clock. */
  readonly expiresAt: number;
}

/** Undefined: the client has no verified certificate. */
export function certificateOf(socket: TLSSocket): ClientCertificate | undefined {
  if (!socket.authorized) return undefined;
  // An empty object if there is no certificate.
  const { subject, valid_to }: { readonly subject?: { readonly CN?: unknown }; readonly valid_to?: string } =
    socket.getPeerCertificate();
  if (valid_to === undefined) return undefined;
  const name: unknown = [subject?.CN].flat().at(-1);
  return { commonName: typeof name === "string" ? name : undefined, expiresAt: Date.parse(valid_to) };
}

/** Why the certificate that a client presented is not valid; undefined: it is, or there is none. */
export function certificateProblemOf(socket: TLSSocket): string | undefined {
  const isPresented = !socket.authorized && socket.getPeerX509Certificate() !== undefined;
  return isPresented ? String(socket.authorizationError) : undefined;
}

/** Such a request never gets the token of its certificate, even if its API does not look where it has its own. */
export function hasOwnToken(headers: Pick<RequestHeaders, "get">, query?: URLSearchParams): boolean {
  return TOKEN_HEADERS.some((name) => (headers.get(name) ?? "") !== "") || (query?.get("token") ?? "") !== "";
}

/** The token in a gRPC call's metadata. */
export function ownTokenOf(stream: Http2Stream): string | undefined {
  for (const name of TOKEN_HEADERS) {
    const token = stream.header(name);
    if (token !== undefined) return token;
  }
  return undefined;
}

/** What a request with a verified certificate gets in place of a token of its own. Undefined: it stands for none. */
export function certificateHeaders(token: string | undefined): Readonly<Record<string, string>> {
  return { ...(token === undefined ? {} : { authorization: `Bearer ${token}` }), [TOKEN_SOURCE_HEADER]: "certificate" };
}

const following = new WeakMap<ApiRequest, Client>();

/** The request has the token of its client's certificate, which may be rotated while it runs. */
export function followToken(request: ApiRequest, client: Client): void {
  following.set(request, client);
}

/** The token for which the request's certificate stands now; undefined: it has none, or one of its own. */
export function currentTokenOf(request: ApiRequest): string | undefined {
  return following.get(request)?.certificateToken();
}
