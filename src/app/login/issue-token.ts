import { ACL_LIMITS, type AclCommand, type AclResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { ApiError, badRequest } from "../errors.ts";
import { retryOnConflict, retryWithoutLeader } from "../retry.ts";
import { loginCommand } from "../roles.ts";
import { hashSecret } from "../secret-hash.ts";
import { unexpectedResult } from "../write.ts";
import { writeAcl } from "./acl-writes.ts";
import { admitToken, takeTokenSlot, type LoginCall } from "./attempt.ts";
import { bind, type Bindings } from "./bind.ts";
import { explained } from "./explanation.ts";
import { identityOf, subjectOf, type Identity } from "./fields.ts";
import type { Claims } from "./jwt.ts";
import { LOGIN_TOKENS_MAX } from "./load.ts";
import { isUnchanged, untilCurrent, type AuthMethod } from "./method.ts";
import { methodChanged, noBinding } from "./refusals.ts";

export interface IssuedToken {
  readonly accessor: string;
  readonly secret: string;
  /** Wall clock, ms since 1970; 0: never. */
  readonly expiresAt: number;
  readonly method: string;
  readonly subject: string;
}

export interface IssueOptions {
  /** The client's notes, for the token's description. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** Makes a login single-use: it is a `conflict` while a token with this accessor exists. Default: a random one. */
  readonly accessor?: string | undefined;
}

interface Login extends Pick<IssueOptions, "accessor"> {
  readonly method: AuthMethod;
  readonly identity: Identity;
  readonly subject: string;
  readonly description: string;
}

const REASONS_LOGGED_MAX = 8;

/** Applies the binding rules to verified claims, and creates the token. This server knows it afterwards. @throws ApiError */
// oxlint-disable-next-line max-params -- the first two are those of every write
export async function issueToken(
  context: Context,
  call: LoginCall,
  method: AuthMethod,
  claims: Claims,
  { meta, accessor }: IssueOptions = {},
): Promise<IssuedToken> {
  const subject = subjectOf(method.row.type, method.config, claims);
  // If the rest fails, `attemptLogin` corrects the result.
  call.trail?.noteLogin({ method: method.name, name: subject, result: "success" });
  const explanation = { identity: { subject, claims, sources: method.sources } };
  let identity: Identity;
  try {
    identity = identityOf(method.sources, claims);
  } catch (cause) {
    throw explained(cause, explanation);
  }
  const login = { method, subject, accessor, identity, description: descriptionOf(meta) };
  admitToken(context, call, method, subject);
  let unknownCount = 0;
  const issued = await retryOnConflict(async () => {
    const secret = crypto.randomUUID();
    const command = commandFor(context, call, login, hashSecret(secret));
    const token = { accessor: command.accessor, secret, expiresAt: command.expiresAt, method: method.name, subject };
    const result = await writeOrFindOut(context, call, command);
    if (result === undefined && (unknownCount += 1) > 1) throw unknownOutcome();
    return result !== undefined && isCreated(method, result) ? token : undefined;
  }).catch((cause: unknown) => {
    // "Nothing was done" is no longer certain.
    const failure = unknownCount > 0 && cause instanceof ApiError ? unknownOutcome() : cause;
    throw explained(failure, explanation);
  });
  context.metrics.increase("konsul_acl_logins_total", { method: method.name, result: "success" });
  return issued;
}

/** As in Consul, whose clients find their tokens by it. @throws ApiError */
export function descriptionOf(meta: IssueOptions["meta"] = {}): string {
  const sorted = Object.entries(meta).toSorted(([one], [other]) => (one < other ? -1 : 1));
  const notes = sorted.length === 0 ? "" : `: ${JSON.stringify(Object.fromEntries(sorted))}`;
  const description = `token created via login${notes}`;
  if (Buffer.byteLength(description) <= ACL_LIMITS.descriptionBytesMax) return description;
  throw badRequest("meta", `must fit into a token's description, which has ${ACL_LIMITS.descriptionBytesMax} bytes`);
}

function commandFor(
  context: Context,
  { origin, requestId }: LoginCall,
  login: Login,
  secretHash: string,
): AclCommand<"acl-login"> {
  const { method, identity, subject, description, accessor = crypto.randomUUID() } = login;
  const { acl } = context.replica.fsm;
  if (!isUnchanged(context, method)) throw methodChanged(method.name);
  const bindings = bind(context, method, identity);
  const { grants, denials, problem } = bindings;
  if (problem !== undefined) throw explained(noBinding(), { reason: problem });
  // The state machine checks it too, but a full method should not fill the log.
  const tokensMax = takeTokenSlot(context, method, subject);
  if (tokensMax === undefined) throw tooManyTokens(method);
  logUnknownRules(context, requestId, login, bindings);
  const { maxTokenTtlMs, isGlobal } = method.row;
  return loginCommand(context, acl, {
    ...grants,
    denials,
    method: method.name,
    revision: acl.methodRevision(method.name),
    tokensMax,
    subject,
    node: origin.kind === "client-agent" ? origin.node : "",
    accessor,
    secretHash,
    description,
    expiresAt: maxTokenTtlMs === 0 ? 0 : Math.floor(context.clock.wall()) + maxTokenTtlMs,
    isLocal: !isGlobal,
  });
}

/** An optional claim that is absent, or one that no rule needs, is not worth a line for each login. */
function logUnknownRules(
  { logger }: Context,
  requestId: string,
  { method, subject, identity }: Login,
  { denials, unknown }: Bindings,
): void {
  const gaps = [...identity.gaps.values()].filter(({ text }) => unknown.some((rule) => rule.includes(text)));
  if (denials.length === 0 && gaps.every(({ kind }) => kind === "missing")) return;
  logger.warn("A login lacks claims", {
    method: method.name,
    subject,
    missing: gaps
      .slice(0, REASONS_LOGGED_MAX)
      .map(({ text }) => text)
      .join("; "),
    rules: unknown.slice(0, REASONS_LOGGED_MAX).join("; "),
    denials: denials.length,
    request_id: requestId,
  });
}

/**
 * Undefined: the write was lost in a failover, and the token does not exist so far. If it still appears, it is
 * harmless: the next attempt has another secret, and nobody learns this one.
 */
async function writeOrFindOut(
  context: Context,
  call: LoginCall,
  command: AclCommand<"acl-login">,
): Promise<AclResult | undefined> {
  try {
    return await retryWithoutLeader(context.clock, async () => writeAcl(context, call, command));
  } catch (cause) {
    if (!(cause instanceof ApiError && cause.code === "outcome_unknown")) throw cause;
  }
  await untilCurrent(context).catch(() => {
    throw unknownOutcome();
  });
  const row = context.replica.fsm.acl.token(command.accessor);
  return row?.secretHash === command.secretHash ? { kind: "acl-changed", modifyIndex: row.modifyIndex } : undefined;
}

/** False: the binding rules have changed, or a role or policy is gone. @throws ApiError */
function isCreated(method: AuthMethod, result: AclResult): boolean {
  if (result.kind === "acl-too-many") throw tooManyTokens(method);
  if (result.kind === "acl-exists") throw alreadyCompleted();
  if (result.kind !== "acl-changed" && result.kind !== "acl-moved") throw unexpectedResult(result);
  return result.kind === "acl-changed";
}

export function alreadyCompleted(): ApiError {
  return new ApiError("conflict", "This login was already completed: log in again", { fields: { reason: "used" } });
}

function tooManyTokens({ name }: AuthMethod): ApiError {
  const message = `The auth method ${name} has ${LOGIN_TOKENS_MAX} tokens, which is its limit, and this subject has used its share of the reserve: an administrator must delete unused ones`;
  return new ApiError("conflict", message, { fields: { reason: "too-many-tokens" } });
}

function unknownOutcome(): ApiError {
  return new ApiError(
    "outcome_unknown",
    "A token may or may not have been created, but nobody has its secret: log in again",
  );
}
