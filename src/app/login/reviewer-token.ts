import { isObject } from "../../base/index.ts";
import { storedConfig } from "./config-fields.ts";

/** When the token with which an auth method calls Kubernetes expires, in Unix ms. */
export interface ReviewerEnd {
  readonly at: number;
  /** The whole lifetime, if the token says when it was issued. */
  readonly lifetimeMs: number | undefined;
}

/** Reads the end of a method's `ServiceAccountJWT`. Undefined: it has no such token, or that does not expire. */
export function reviewerEndOf(method: { readonly config: string }): ReviewerEnd | undefined {
  const jwt = storedConfig(method)["ServiceAccountJWT"];
  if (typeof jwt !== "string") return undefined;
  try {
    const claims: unknown = JSON.parse(Buffer.from(jwt.split(".")[1] ?? "", "base64url").toString());
    if (!isObject(claims) || typeof claims["exp"] !== "number") return undefined;
    // A time before 1970 would be no valid date.
    const at = Math.max(0, claims["exp"] * 1000);
    return { at, lifetimeMs: typeof claims["iat"] === "number" ? at - claims["iat"] * 1000 : undefined };
  } catch {
    return undefined;
  }
}
