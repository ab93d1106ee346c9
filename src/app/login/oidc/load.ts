import type { Context } from "../../context.ts";

/** An agent without single sign-on loads neither this code nor `openid-client`. */
export async function loadOidc(): Promise<typeof import("./index.ts")> {
  return import("./index.ts");
}

/** All that a caller without a token learns about the auth methods: those with which a person can sign in. */
export function signInMethods({ access, replica }: Context): readonly { name: string; displayName: string }[] {
  if (!access.isEnabled) return [];
  return [...replica.fsm.acl.authMethods()]
    .filter(([, { type }]) => type === "oidc")
    .map(([name, { displayName }]) => ({ name, displayName }));
}
