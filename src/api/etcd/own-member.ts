import type { ApiRequest, Context } from "../../app/index.ts";
import { readMessage, writeMessage } from "./body.ts";
import type { ApiOptions } from "./call.ts";
import { MemberListResponse } from "./messages.ts";

/** etcd's port on a client agent sets it to the host and port that the client has named. */
export const AUTHORITY_HEADER = "x-konsul-authority";

const HOST_AND_PORT = /^([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?$/i;

/**
 * Replaces the servers in their member list by this client agent. Clients take their endpoints from the list, and may
 * have neither a route to the servers nor their CA.
 */
export async function withOwnMember(
  options: ApiOptions,
  context: Context,
  request: ApiRequest,
  response: Response,
): Promise<Response> {
  if (response.status !== 200) return response;
  const { header } = readMessage(request, MemberListResponse, await response.bytes());
  // Clients match it with the ID in the status.
  const member = { ID: header?.member_id ?? 0n, name: context.ownNodeName(), clientURLs: [ownUrl(options, request)] };
  const body = writeMessage(request, MemberListResponse, { ...(header && { header }), members: [member] });
  const headers = new Headers(response.headers);
  headers.delete("content-length");
  return new Response(body, { headers });
}

/** The client's port may be a published or forwarded one. */
function ownUrl({ port: own, isSecure }: ApiOptions, { headers, url }: ApiRequest): string {
  const [, host = new URL(url).hostname, port = own] = HOST_AND_PORT.exec(headers.get(AUTHORITY_HEADER) ?? "") ?? [];
  return `${isSecure ? "https" : "http"}://${host}:${port}`;
}
