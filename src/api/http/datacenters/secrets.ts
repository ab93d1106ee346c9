import {
  DatacenterError,
  hashSecret,
  type LinkedDatacenters,
  type RemoteFailure,
  type RemoteRequest,
  type RequestContext,
  type ServerContext,
} from "../../../app/index.ts";
import type { Endpoint } from "../endpoint.ts";
import type { Credentials } from "./credentials.ts";
import { withoutToken } from "./headers.ts";

/** `Token`, `BearerToken` and the like, at any depth, also in JSON that is not valid. */
const TOKEN_FIELD = /token"\s*:\s*"([^"]+)"/gi;
/** A shorter part of a URL may equal a weak secret by chance. */
const SECRET_LENGTH_MIN = 32;

interface Outgoing {
  readonly name: string;
  readonly endpoint: Endpoint;
  readonly incoming: RequestContext;
  readonly credentials: Credentials;
  readonly body: RemoteRequest["body"];
}

/**
 * The credentials without a secret that is not valid in the other datacenter. @throws DatacenterError if the request has
 * a secret of this datacenter in a place from which it cannot be removed
 */
export async function verifiedCredentials(
  context: ServerContext,
  links: LinkedDatacenters,
  outgoing: Outgoing,
): Promise<Credentials | { readonly failure: RemoteFailure }> {
  const { name, incoming, credentials } = outgoing;
  if (incoming.caller.isOff) return credentials;
  for (const secret of await embeddedSecrets(context, outgoing)) {
    const verdict = await links.verifySecret(name, secret);
    if ("reason" in verdict) return { failure: verdict };
    if (verdict.kind === "invalid")
      throw new DatacenterError(
        "permission_denied",
        `The request was not sent: its URL or body has the secret of a token that is not valid in ${name}`,
      );
  }
  if (credentials.kind !== "caller") return credentials;
  const verdict = await links.verifySecret(name, credentials.secret);
  if ("reason" in verdict) return { failure: verdict };
  if (verdict.kind === "valid") return credentials;
  // An unknown secret may be a valid one with a typo. The other side rejects a random one just the same.
  if (incoming.caller.identity === undefined) return { ...credentials, secret: crypto.randomUUID() };
  return { kind: "withheld", reason: "the token is not valid there", lacks: credentials.lacks };
}

/** The secrets of this datacenter's tokens in the path, the query and the token fields of the body. */
async function embeddedSecrets({ replica }: ServerContext, outgoing: Outgoing): Promise<readonly string[]> {
  const { endpoint, incoming, body } = outgoing;
  const json = endpoint.hasTokenFields === true && body instanceof Uint8Array ? new TextDecoder().decode(body) : "";
  const inBody = Array.from(json.matchAll(TOKEN_FIELD), ([, secret = ""]) => secret);
  // A follower may have yet to apply a new token.
  if (inBody.length > 0) await replica.prepareRead({ isConsistent: true });
  const inUrl = [incoming.rawName, ...new URLSearchParams(withoutToken(incoming.url.search)).values()];
  const texts = new Set([...inBody, ...inUrl.filter(({ length }) => length >= SECRET_LENGTH_MIN)]);
  return [...texts].filter((text) => replica.fsm.acl.identify(hashSecret(text)) !== undefined);
}
