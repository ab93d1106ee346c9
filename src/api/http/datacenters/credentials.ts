import { tokenDetail, type ConsulPermission } from "../../../acl/index.ts";
import {
  configuredTokenHash,
  ConsulAccess,
  DatacenterError,
  hashSecret,
  isDenial,
  TOKEN_SOURCE_HEADER,
  type Context,
  type RequestContext,
} from "../../../app/index.ts";
import { MANAGEMENT_POLICY, type AclIdentity } from "../../../fsm/index.ts";
import { SEEN_AS, takesLinkToken, type Endpoint } from "../endpoint.ts";

/** What a request is sent with. `withheld`: nothing, although its caller has a token. */
export type Credentials =
  | { readonly kind: "link" | "none" }
  | { readonly kind: "caller"; readonly secret: string }
  | { readonly kind: "withheld"; readonly reason: string };

interface Asked {
  readonly endpoint: Endpoint;
  readonly incoming: RequestContext;
}

/** The rules for tokens of ADR 11. @throws Failure */
export async function credentialsOf(context: Context, asked: Asked): Promise<Credentials> {
  const { caller, request } = asked.incoming;
  caller.open();
  if (caller.isOff) return { kind: "none" };
  if (await mayUseLink(context, asked)) return { kind: "link" };
  if (request.headers.has(SEEN_AS))
    throw new DatacenterError("permission_denied", `${SEEN_AS} names a token that does not count in other datacenters`);
  const { secret } = caller;
  if (secret === undefined) return { kind: "none" };
  const reason = await caller.whenKnown(() => reasonToStay(context, asked.incoming, secret));
  return reason === undefined ? { kind: "caller", secret } : { kind: "withheld", reason };
}

/** Whether the caller may read all that the link token would. It is then held to these permissions. @throws Failure */
async function mayUseLink(context: Context, { endpoint, incoming }: Asked): Promise<boolean> {
  const { caller, url, rawName } = incoming;
  const { catalogRead } = endpoint;
  if (catalogRead === undefined || !takesLinkToken(endpoint, url)) return false;
  const name = catalogRead === "one-service" ? decoded(rawName) : "";
  if (name === undefined) return false;
  const permissions: readonly ConsulPermission[] = [
    { resource: "node", level: "read", name: "", isPrefix: true },
    { resource: "service", level: "read", name, isPrefix: name === "" },
  ];
  const access = new ConsulAccess(context, caller);
  const checkCount = caller.checkCount;
  try {
    await caller.whenKnown(() => permissions.forEach((one) => access.authorize(one)));
    await endpoint.authorize?.(context, incoming);
    caller.open();
    return true;
  } catch (cause) {
    if (!isDenial(cause)) throw cause;
    caller.releaseAfter(checkCount);
    return false;
  }
}

/** Undefined: the other side would reject it. */
function decoded(rawName: string): string | undefined {
  try {
    return decodeURIComponent(rawName);
  } catch {
    return undefined;
  }
}

/** Undefined: the token may travel. @throws ApiError if this server cannot tell */
function reasonToStay(context: Context, { caller, request }: RequestContext, secret: string): string | undefined {
  if (request.headers.has(TOKEN_SOURCE_HEADER)) return "an agent supplied the token in the caller's place";
  if (hashSecret(secret) === configuredTokenHash(context.access)) return "the token is the initial management token";
  const { identity } = caller;
  if (identity !== undefined) return reasonOfKnown(context, identity, secret);
  const stale = caller.staleness();
  if (stale !== undefined) throw stale;
  return undefined;
}

function reasonOfKnown({ replica }: Context, identity: AclIdentity, secret: string): string | undefined {
  const { acl } = replica.fsm;
  const { accessor, subject, policies } = identity;
  if (subject !== undefined) return "the token is from a login";
  const detail = tokenDetail(acl, accessor);
  // Earlier releases did not mark the bootstrap token.
  const isFirst = acl.token(accessor)?.createIndex === acl.bootstrapIndex && policies.includes(MANAGEMENT_POLICY);
  if (isFirst || detail?.isBootstrap === true) return "the token is the bootstrap token";
  if (detail?.secret !== secret) return "the token was created through the native API";
  return detail.isLocal ? "the token is Local" : undefined;
}
