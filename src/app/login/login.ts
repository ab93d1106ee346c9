import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { isWithoutLeader, retryOnConflict, retryWithoutLeader } from "../retry.ts";
import type { WriteCall } from "../write.ts";
import { writeAcl } from "./acl-writes.ts";
import { attemptLogin, type LoginCall } from "./attempt.ts";
import { isDeleted } from "./auth-methods.ts";
import { descriptionOf, issueToken, type IssuedToken, type IssueOptions } from "./issue-token.ts";
import { parseJwt, type Claims, type Jwt } from "./jwt.ts";
import { reviewToken } from "./kubernetes.ts";
import { findMethod, untilCurrent, type AuthMethod } from "./method.ts";
import { wrongMethodType } from "./refusals.ts";
import { replaceEarlierAttempts } from "./repeated.ts";
import { verifyJwt } from "./verify-jwt.ts";

export interface LoginInput extends Pick<IssueOptions, "meta"> {
  readonly method: string;
  readonly bearerToken: string;
}

/** Exchanges a JWT for a token. This server verifies it, and only the write goes to the leader. @throws ApiError */
export async function login(context: Context, call: LoginCall, input: LoginInput): Promise<IssuedToken> {
  const { bearerToken, meta } = input;
  return attemptLogin(context, call, input.method, async (first) => {
    descriptionOf(meta);
    let method = first;
    return retryOnConflict(async () => {
      // An ID token that leaks must not replace the flow that binds it to its user's client.
      if (method.row.type === "oidc") throw wrongMethodType(method, "jwt or kubernetes");
      const claims = await claimsOf(context, method, parseJwt(bearerToken));
      const accessor = await replaceEarlierAttempts(context, call);
      try {
        return await issueToken(context, call, method, claims, { meta, accessor });
      } catch (cause) {
        if (!(cause instanceof ApiError && cause.fields["reason"] === "method-changed")) throw cause;
        method = await findMethod(context, method.name);
        return undefined;
      }
    });
  });
}

/** The verified claims. @throws ApiError */
export async function claimsOf({ clock }: Context, method: AuthMethod, jwt: Jwt): Promise<Claims> {
  return method.row.type === "kubernetes" ? reviewToken(clock, method.config, jwt) : verifyJwt(clock, method, jwt);
}

/** Deletes the caller's own token, if a login created it, and returns its accessor. @throws ApiError */
export async function logout(context: Context, call: WriteCall): Promise<string> {
  const { caller } = call;
  await untilCurrent(context);
  if (caller.isAnonymous) throw new ApiError("unauthenticated", "A logout needs the token that it deletes");
  const { accessor, subject } = caller.judged();
  if (subject === undefined) {
    const message = "Only a token that a login created can log out. An administrator can delete others";
    throw new ApiError("permission_denied", message, { fields: { reason: "not-a-login" } });
  }
  let unknown: ApiError | undefined;
  // A deletion can be repeated.
  const isRepeated = (cause: unknown): boolean => {
    if (cause instanceof ApiError && cause.code === "outcome_unknown") unknown = cause;
    return cause === unknown || isWithoutLeader(cause);
  };
  const attempt = async (): Promise<boolean> =>
    isDeleted(await writeAcl(context, call, { kind: "acl-token-delete", accessor }));
  await retryWithoutLeader(context.clock, attempt, isRepeated).catch((cause: unknown) => {
    // A later refusal does not make the earlier outcome known.
    throw unknown ?? cause;
  });
  return accessor;
}
