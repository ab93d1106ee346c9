import { etcdNameOf, weaknessOfSecret, type TokenGrants } from "../../../acl/index.ts";
import { hashSecret, type AclEditView } from "../../../app/index.ts";
import { isPlaceholder } from "../../../base/index.ts";
import { ANONYMOUS } from "../../../fsm/index.ts";
import { badRequest, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { GRANT_FIELDS, GRANT_LISTS } from "./grants.ts";
import { accessorOf, HIDDEN, type TokenEntry } from "./objects.ts";

/** Fields of responses, which clients send back. Only the server sets them. That of a bootstrap has `ID`. */
const RESPONSE_FIELDS = `ID CreateTime Hash Legacy ExpandedPolicies ExpandedRoles AgentACLDefaultPolicy
  AgentACLDownPolicy ResolvedByAgent`;
/** They restrict nothing, and are not stored. Any other unknown field may be a misspelled restriction. */
const IGNORED_FIELDS = ["Name", "Meta", "Type"] as const;
const TOKEN_FIELDS = `AccessorID SecretID Description Local ExpirationTTL ExpirationTime Roles AuthMethod
  ${GRANT_FIELDS} ${RESPONSE_FIELDS} ${IGNORED_FIELDS.join(" ")}`;

/** Wider than Consul's UUID, as earlier releases accepted names. It must be usable in a path. */
const ACCESSOR = /^(?!(?:\.\.?|self)$)[\w.-]{1,128}$/;

/** Validates the body of a new token, except for its grants and expiry. @throws ConsulError */
export function readCredentials(fields: Fields): { readonly accessor: string; readonly secret: string } {
  fields.rejectUnknown(TOKEN_FIELDS);
  if (fields.isSet("AuthMethod") && !isCopy(fields))
    throw serverError("AuthMethod field is disallowed outside of login");
  const accessor = fields.text("AccessorID") || crypto.randomUUID();
  if (!ACCESSOR.test(accessor)) throw serverError("Invalid Token: AccessorID is not a valid UUID");
  if (accessorOf(accessor) === ANONYMOUS) throw serverError("Invalid Token: AccessorID is already in use");
  if (etcdNameOf(accessor) !== undefined)
    throw serverError("Invalid Token: AccessorID is reserved for a user of etcd's API");
  const secret = chosenSecret(fields, "SecretID");
  if (secret === accessor) throw serverError("Invalid Token: SecretID must differ from AccessorID, which is public");
  return { accessor, secret };
}

/** The secret of a bootstrap token. @throws ConsulError */
export function readBootstrapSecret(fields: Fields): string {
  fields.rejectUnknown(`BootstrapSecret Description ${IGNORED_FIELDS.join(" ")}`);
  if (isPlaceholder(fields.text("BootstrapSecret")))
    throw badRequest("BootstrapSecret is a variable that was not expanded");
  return chosenSecret(fields, "BootstrapSecret");
}

/** The body of an update or a clone may repeat what identifies the token, but not change it. @throws ConsulError */
export function checkSameToken(fields: Fields, look: AclEditView, [accessor, row]: TokenEntry): void {
  fields.rejectUnknown(TOKEN_FIELDS);
  // A copy that was made without its auth method stays an ordinary token.
  const method = look.links(accessor).login?.method ?? (isCopy(fields) ? fields.text("AuthMethod") : "");
  if (![method, ""].includes(fields.text("AuthMethod"))) throw serverError(`Cannot change AuthMethod of ${accessor}`);
  if (fields.isSet("AccessorID") && accessorOf(fields.text("AccessorID")) !== accessor)
    throw badRequest("AccessorID in URL and payload do not match");
  for (const name of ["SecretID", "ID"]) {
    const secret = fields.text(name);
    const isSame = accessor === ANONYMOUS ? secret === ANONYMOUS : hashSecret(secret) === row.secretHash;
    if (secret !== "" && secret !== HIDDEN && !isSame) throw serverError(`Changing a token's ${name} is not permitted`);
  }
}

/** A clone has the grants of its source, so its body must not ask for fewer. @throws ConsulError */
export function checkClonedGrants(fields: Fields, asked: TokenGrants, source: TokenGrants): void {
  if (!Object.keys(GRANT_LISTS).some((field) => fields.isSet(field))) return;
  for (const [field, list] of Object.entries(GRANT_LISTS)) {
    const stated = new Set(asked[list].map((one) => JSON.stringify(one)));
    if (source[list].some((one) => !stated.has(JSON.stringify(one))))
      throw badRequest(`A clone has all ${field} of its source: omit the grants, or create a token instead`);
  }
}

/** What was accepted, but is weak or has no effect. `secretField`: where the body chooses a new secret. */
export function* bodyWarnings(fields: Fields, secretField?: string): Generator<string> {
  const secret = secretField === undefined ? "" : fields.text(secretField);
  const weakness = secret === "" ? undefined : weaknessOfSecret(secret);
  if (weakness !== undefined) yield `${secretField} ${weakness}. Replace that token`;
  const ignored: string[] = IGNORED_FIELDS.filter((name) => fields.isSet(name));
  // Before Consul 1.4, it was the secret.
  if (secretField !== undefined && ![secret, ""].includes(fields.text("ID"))) ignored.push("ID");
  if (ignored.length > 0) yield `Ignored fields that a token does not have: ${ignored.join(", ")}`;
}

/** The secret in this field, or a random one if it is empty. */
function chosenSecret(fields: Fields, name: string): string {
  const secret = fields.text(name) || crypto.randomUUID();
  if (secret === HIDDEN || secret === ANONYMOUS)
    throw serverError(`Invalid Token: ${name} must not be ${secret}, which everybody knows`);
  return secret;
}

/** A migration sends a token as another cluster returned it. */
function isCopy(fields: Fields): boolean {
  return fields.isSet("CreateIndex") && fields.isSet("Hash");
}
