import { CHOSEN_SECRET, isChosenSecretValid, tokenDetail } from "../../../acl/index.ts";
import { hashSecret, type AclEditView } from "../../../app/index.ts";
import { formatGoDuration, NANOSECONDS_PER_MS } from "../../../base/index.ts";
import { ANONYMOUS } from "../../../fsm/index.ts";
import { badRequest, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { GRANT_FIELDS } from "./grants.ts";
import { accessorOf, HIDDEN, type TokenEntry } from "./objects.ts";

/** Fields of responses, which clients send back. Only the server sets them. */
const RESPONSE_FIELDS = `CreateTime Hash ExpandedPolicies ExpandedRoles AgentACLDefaultPolicy AgentACLDownPolicy
  ResolvedByAgent`;
const TOKEN_FIELDS = `AccessorID SecretID Description Local ExpirationTTL ExpirationTime Roles AuthMethod
  ${GRANT_FIELDS} ${RESPONSE_FIELDS}`;

/** Wider than Consul's UUID, as earlier releases accepted names. It must be usable in a path. */
const ACCESSOR = /^\w[\w.:@-]{0,254}$/;
/** That of the built-in tokens and policies. */
const RESERVED_PREFIX = "00000000-0000-0000-0000-0000000000";
/** A shorter TTL is a number of seconds that was sent as nanoseconds. */
const TTL_MS_MIN = 100;
/** The limit of Go's durations. */
const TTL_MS_MAX = 2 ** 63 / NANOSECONDS_PER_MS;

/** What a token gets when it is created, and keeps. */
export interface NewToken {
  readonly accessor: string;
  readonly secret: string;
  /** 0: never. */
  readonly expiresAt: number;
  readonly isLocal: boolean;
}

/** Validates the body of a new token, except for its grants. @throws ConsulError */
export function readNewToken(fields: Fields, now: number): NewToken {
  fields.rejectUnknown(TOKEN_FIELDS);
  if (fields.isSet("AuthMethod") && !isCopy(fields))
    throw serverError("AuthMethod field is disallowed outside of login");
  const accessor = fields.text("AccessorID") || crypto.randomUUID();
  if (!ACCESSOR.test(accessor) || accessor === "self" || accessor === ANONYMOUS)
    throw serverError("Invalid Token: AccessorID is not a valid UUID");
  rejectReserved("AccessorID", accessor);
  const given = fields.text("SecretID");
  // Applications depend on the secret of a migrated token, however short.
  const secret = isCopy(fields) && !["", HIDDEN, ANONYMOUS].includes(given) ? given : chosenSecret(fields, "SecretID");
  if (secret === accessor) throw serverError("Invalid Token: SecretID must differ from AccessorID, which is public");
  return { accessor, secret, expiresAt: expiryOf(fields, now), isLocal: fields.boolean("Local") };
}

/** Rejects a change of what a token keeps. Such a field may be missing, or be sent back. @throws ConsulError */
export function checkTokenUpdate(fields: Fields, look: AclEditView, [accessor, row]: TokenEntry): void {
  // The response of a bootstrap has `ID`.
  fields.rejectUnknown(`${TOKEN_FIELDS} ID`);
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
  const isLocal = tokenDetail(look, accessor)?.isLocal ?? false;
  if (fields.has("Local") && fields.boolean("Local") !== isLocal)
    throw serverError(`Cannot toggle local mode of ${accessor}: Local is ${isLocal}`);
  const time = expirationTimeOf(fields);
  // Some clients drop the fraction of a second.
  const isMoved = time !== undefined && (row.expiresAt === 0 || Math.abs(time - row.expiresAt) >= 1000);
  if (isMoved || (fields.duration("ExpirationTTL") ?? 0) !== 0)
    throw serverError(`Cannot change expiration time of ${accessor}: omit ExpirationTTL and ExpirationTime`);
}

/** The secret in this field, or a random one if it is empty. @throws ConsulError */
export function chosenSecret(fields: Fields, name: string): string {
  const secret = fields.text(name) || crypto.randomUUID();
  if (!isChosenSecretValid(secret))
    throw serverError(`Invalid Token: ${name} is not a valid UUID, nor ${CHOSEN_SECRET}`);
  rejectReserved(name, secret);
  return secret;
}

/** A migration sends a token as another cluster returned it. */
function isCopy(fields: Fields): boolean {
  return fields.isSet("CreateIndex") && fields.isSet("Hash");
}

function rejectReserved(name: string, id: string): void {
  if (id.startsWith(RESERVED_PREFIX))
    throw serverError(`Invalid Token: ${name}: UUIDs with the prefix "${RESERVED_PREFIX}" are reserved`);
}

function expiryOf(fields: Fields, now: number): number {
  const [nanoseconds, time] = [fields.duration("ExpirationTTL") ?? 0, expirationTimeOf(fields)];
  if (nanoseconds === 0) {
    if (time !== undefined && time <= now) throw serverError("ExpirationTime cannot be before CreateTime");
    return time ?? 0;
  }
  const ttlMs = nanoseconds / NANOSECONDS_PER_MS;
  if (ttlMs < TTL_MS_MIN || ttlMs >= TTL_MS_MAX) {
    const wanted = `should be > 0, from ${TTL_MS_MIN}ms to 292 years; a number is nanoseconds`;
    throw serverError(`Token ExpirationTTL '${formatGoDuration(nanoseconds)}' ${wanted}`);
  }
  if (time !== undefined) throw serverError("Token ExpirationTTL and ExpirationTime cannot both be set");
  return Math.floor(now + ttlMs);
}

const RFC_3339 = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;
const GO_ZERO_TIME = Date.parse("0001-01-01T00:00:00Z");

/** Undefined: it is missing, or Go's zero value. */
function expirationTimeOf(fields: Fields): number | undefined {
  const text = fields.text("ExpirationTime");
  if (text === "") return undefined;
  const [day, time] = [RFC_3339.exec(text)?.[1], Date.parse(text)];
  // `Date` turns 30 February into a day of March.
  if (day === undefined || Number.isNaN(time) || !new Date(day).toISOString().startsWith(day))
    throw badRequest(
      `Request decode failed: ExpirationTime must be a time such as 2030-01-31T12:00:00Z, not ${JSON.stringify(text)}`,
    );
  return time === GO_ZERO_TIME ? undefined : time;
}
