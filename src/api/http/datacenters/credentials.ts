import { tokenDetail, type ConsulPermission } from "../../../acl/index.ts";
import {
  ALL_NODES,
  configuredTokenHash,
  ConsulAccess,
  DatacenterError,
  hashSecret,
  isDenial,
  mayDoNothing,
  permissionsToReadAll,
  TOKEN_SOURCE_HEADER,
  type Context,
  type RequestContext,
} from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import { MANAGEMENT_POLICY, WITHHELD_SECRET, type AclIdentity, type AclQueries } from "../../../fsm/index.ts";
import { SEEN_AS, takesLinkToken, type Endpoint } from "../endpoint.ts";

/**
 * What a request is sent with. `withheld`: nothing, although its caller has a token or permissions here. `lacks`: the
 * local permission for want of which a catalog read does not get the link token.
 */
export type Credentials =
  | { readonly kind: "none" }
  | { readonly kind: "link"; readonly seesNodes: boolean; readonly seesAllServices: boolean }
  | { readonly kind: "caller"; readonly secret: string; readonly lacks: string | undefined }
  | { readonly kind: "withheld"; readonly reason: string; readonly lacks: string | undefined };

interface Asked {
  readonly endpoint: Endpoint;
  readonly incoming: RequestContext;
}

/** The rules for tokens of ADR 11. @throws Failure */
export async function credentialsOf(context: Context, asked: Asked): Promise<Credentials> {
  const { caller, request } = asked.incoming;
  caller.open();
  if (caller.isOff) return { kind: "none" };
  const linked = await linkCredentials(context, asked);
  if (typeof linked === "object") return linked;
  if (request.headers.has(SEEN_AS))
    throw new DatacenterError("permission_denied", `${SEEN_AS} names a token that does not count in other datacenters`);
  const { secret } = caller;
  const lacks = mayDoNothing(context, caller) ? undefined : linked;
  if (secret === undefined)
    return lacks === undefined ? { kind: "none" } : { kind: "withheld", reason: "the caller sent none", lacks };
  const reason = await caller.whenKnown(() => reasonToStay(context, asked.incoming, secret));
  return reason === undefined ? { kind: "caller", secret, lacks } : { kind: "withheld", reason, lacks };
}

/**
 * The link token, if no row of the read would be hidden from the caller here. It is then held to these permissions.
 * Otherwise the permission that it lacks; undefined: the route does not take a link token. @throws Failure
 */
async function linkCredentials(context: Context, asked: Asked): Promise<Credentials | string | undefined> {
  const { endpoint, incoming } = asked;
  const { caller, url, rawName } = incoming;
  const { catalogRead } = endpoint;
  const name = decoded(rawName);
  if (catalogRead === undefined || name === undefined || !takesLinkToken(endpoint, url)) return undefined;
  const access = new ConsulAccess(context, caller);
  const checkCount = caller.checkCount;
  let lacks: string | undefined;
  try {
    const view = await caller.whenKnown(() => {
      for (const permission of permissionsToReadAll(catalogRead, name)) {
        lacks = permissionText(permission);
        access.authorize(permission);
      }
      const isOfHealth = catalogRead === "service-health";
      const allServices = permissionsToReadAll("all-services", "").map((one) => Object.assign({ isOfHealth }, one));
      return { seesNodes: holdsAll(access, [ALL_NODES]), seesAllServices: holdsAll(access, allServices) };
    });
    lacks = undefined;
    await endpoint.authorize?.(context, incoming);
    caller.open();
    return { kind: "link", ...view };
  } catch (cause) {
    if (!isDenial(cause)) throw cause;
    caller.releaseAfter(checkCount);
    return lacks ?? `the route's own permission (${messageOf(cause)})`;
  }
}

/** Whether the caller has these permissions. If so, it is held to them. */
function holdsAll(access: ConsulAccess, permissions: readonly ConsulPermission[]): boolean {
  if (!permissions.every((permission) => access.allows(permission))) return false;
  for (const permission of permissions) access.authorize(permission);
  return true;
}

function permissionText({ resource, name, isPrefix, ofService }: ConsulPermission): string {
  if (resource === "service") return `service:read on ${isPrefix === true ? "all services" : `"${name}"`}`;
  return `node:read on all nodes${ofService === undefined ? " (in a native policy: cluster:read)" : ""}`;
}

/** Undefined: the other side would reject it. */
function decoded(rawName: string): string | undefined {
  try {
    return decodeURIComponent(rawName);
  } catch {
    return undefined;
  }
}

/** Undefined: the token may travel if it is valid there. @throws ApiError if this server cannot tell */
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
  const { accessor, subject } = identity;
  if (subject !== undefined) return "the token is from a login";
  const detail = tokenDetail(acl, accessor);
  if (detail?.isBootstrap === true || isUnmarkedBootstrap(acl, accessor)) return "the token is the bootstrap token";
  if (detail === undefined || ![secret, WITHHELD_SECRET].includes(detail.secret))
    return "the token was created through the native API";
  return detail.isLocal ? "the token is Local" : undefined;
}

/** Earlier releases set no mark. A restore gives all tokens the bootstrap's index: then only the description tells. */
function isUnmarkedBootstrap(acl: AclQueries, accessor: string): boolean {
  const token = acl.token(accessor);
  if (token?.policies.includes(MANAGEMENT_POLICY) !== true || token.createIndex !== acl.bootstrapIndex) return false;
  if (token.description === "Bootstrap Token (Global Management)") return true;
  return !acl.tokens().some(([id, { createIndex }]) => id !== accessor && createIndex === token.createIndex);
}
