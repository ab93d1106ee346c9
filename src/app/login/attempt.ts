// What surrounds every step of a login: limits, the log of refusals, and metrics.
import type { Clock } from "../../base/index.ts";
import { Lane, Shares, type Replica } from "../../replica/index.ts";
import type { Context } from "../context.ts";
import { ApiError, type ErrorCode } from "../errors.ts";
import { refuseIfCancelled } from "../failures.ts";
import { RateLimit } from "../rate-limit.ts";
import { addressOf, type RequestContext } from "../request-context.ts";
import { logFieldsOf } from "./explanation.ts";
import { LOGIN_TOKENS_MAX } from "./load.ts";
import { findMethod, type AuthMethod } from "./method.ts";
import { tooManyLogins } from "./refusals.ts";

export type LoginCall = Pick<RequestContext, "request" | "caller" | "origin" | "trail" | "requestId" | "listener">;

const RESULTS: Partial<Record<ErrorCode, string>> = {
  unauthenticated: "invalid_token",
  too_large: "invalid_token",
  // `error` raises an alert, which a caller's mistake must not.
  bad_request: "invalid_token",
  permission_denied: "no_binding",
  provider_unavailable: "provider_unavailable",
  rate_limited: "rate_limited",
  not_found: "unknown_method",
};
/** The reasons of conflicts that the caller causes. The others need an administrator. */
const CALLERS_CONFLICTS: ReadonlySet<unknown> = new Set(["used", "device-flow-disabled"]);

/** Of one method. The runtime runs 256 requests at once, for the whole process, so a provider that hangs must hold few. */
const PROVIDER_QUEUE = { runningMax: 16, waitingMax: 1000, waitMsMax: 10_000 };
/** An invalid token keeps its place so long. That paces a flood, and locks out no client that shares its address. */
const REJECTED_MS = 200;

const RESERVED_TOKENS = LOGIN_TOKENS_MAX / 16;

/** Of one server. A client is an address or a client agent. */
class Limits {
  /** By method, client and subject. A workload in a restart loop must not use up its method's tokens at once. */
  readonly issued: RateLimit;
  readonly queues = new WeakMap<AuthMethod, Lane>();
  /** By method: the tokens that this server has issued to each subject since the method reached its limit. */
  readonly reserves = new Map<string, Shares>();
  readonly linesOfClient: RateLimit;
  readonly lines: RateLimit;
  /** Refusals since the last line of the log. */
  unloggedCount = 0;

  constructor(clock: Clock) {
    this.issued = new RateLimit(10, clock, 2000);
    this.linesOfClient = new RateLimit(1, clock, 50);
    this.lines = new RateLimit(20, clock, 500);
  }
}

const limitsByReplica = new WeakMap<Replica, Limits>();

/** Runs an unauthenticated step of a login with the method of this name. @throws ApiError */
export async function attemptLogin<T>(
  context: Context,
  call: LoginCall,
  name: string,
  step: (method: AuthMethod) => Promise<T>,
): Promise<T> {
  const client = addressOf(call);
  let known: AuthMethod | undefined;
  try {
    const method = await findMethod(context, name);
    known = method;
    // Checking a signature costs no more than rejecting the request would, so no valid JWT is locked out.
    if (method.row.type === "jwt") return await step(method);
    return await inTurn(context, { method, client }, async () => {
      refuseIfCancelled(call.request);
      return step(method);
    });
  } catch (cause) {
    const result = resultOf(cause);
    // Empty for an unknown method: callers must not choose the labels of a metric.
    const method = known?.name ?? "";
    context.metrics.increase("konsul_acl_logins_total", { method, result });
    call.trail?.noteLogin({ method, result });
    if (cause instanceof ApiError) logRefusal(context, cause, known, { method, client, request_id: call.requestId });
    throw cause;
  }
}

function resultOf(cause: unknown): string {
  if (!(cause instanceof ApiError)) return "error";
  return CALLERS_CONFLICTS.has(cause.fields["reason"]) ? "invalid_token" : (RESULTS[cause.code] ?? "error");
}

/** Counts a token that is about to be created. @throws ApiError */
export function admitToken(context: Context, call: LoginCall, { name }: AuthMethod, subject: string): void {
  const waitSeconds = limitsOf(context).issued.take(`${name} ${addressOf(call)} ${subject}`);
  if (waitSeconds > 0) throw tooManyLogins("This identity logs in too often from this client", waitSeconds);
}

/**
 * How many tokens the auth method may have with this one; undefined: the subject gets none. Above the limit lies a
 * reserve, of which each subject gets a share, so that one subject's leak does not stop the logins of the others.
 */
export function takeTokenSlot(context: Context, { name }: AuthMethod, subject: string): number | undefined {
  const { reserves } = limitsOf(context);
  const count = context.replica.fsm.acl.loginCount(name);
  const tokensMax = LOGIN_TOKENS_MAX + RESERVED_TOKENS;
  if (count < LOGIN_TOKENS_MAX) {
    reserves.delete(name);
    return tokensMax;
  }
  const shares = reserves.getOrInsertComputed(name, () => new Shares());
  if (!shares.admits(subject, 1, tokensMax - count)) return undefined;
  shares.add(subject, 1);
  return tokensMax;
}

/** Each step of these methods may be a request to the provider, which a flood must not pass on. */
async function inTurn<T>(
  context: Context,
  { method, client }: { readonly method: AuthMethod; readonly client: string },
  step: () => Promise<T>,
): Promise<T> {
  const { clock } = context;
  const { queues } = limitsOf(context);
  const { runningMax, waitingMax, waitMsMax } = PROVIDER_QUEUE;
  const queue = queues.getOrInsertComputed(method, () => new Lane(clock, runningMax, waitingMax));
  if (!(await queue.enter(client, 1, waitMsMax)))
    throw tooManyLogins("Too many logins are waiting for the identity provider", 1);
  let isRejected = false;
  try {
    return await step();
  } catch (cause) {
    isRejected = cause instanceof ApiError && cause.code === "unauthenticated";
    throw cause;
  } finally {
    if (isRejected) clock.at(clock.now() + REJECTED_MS, () => queue.leave(1));
    else queue.leave(1);
  }
}

function logRefusal(
  context: Context,
  cause: ApiError,
  method: AuthMethod | undefined,
  fields: Record<"method" | "client" | "request_id", string>,
): void {
  const limits = limitsOf(context);
  if (limits.linesOfClient.take(fields.client) > 0 || limits.lines.take("") > 0) {
    limits.unloggedCount += 1;
    return;
  }
  const skipped = limits.unloggedCount > 0 && { not_logged: limits.unloggedCount };
  context.logger.warn("A login was refused", { ...fields, ...logFieldsOf(cause, method?.config), ...skipped });
  limits.unloggedCount = 0;
}

function limitsOf({ replica, clock }: Context): Limits {
  const limits = limitsByReplica.get(replica) ?? new Limits(clock);
  limitsByReplica.set(replica, limits);
  return limits;
}
