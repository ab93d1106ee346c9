export const BIND_TYPES = ["service", "node", "role", "policy", "templated-policy"] as const;

/** Of one auth method. */
export const LOGIN_TOKENS_MAX = 100_000;

/** An agent that has no logins loads neither this code nor `jose`. */
export async function loadLogin(): Promise<typeof import("./index.ts")> {
  return import("./index.ts");
}
