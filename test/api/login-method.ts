// Tokens from logins, for tests that are about something else.
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";

const KEY = createKey("ES256");

/**
 * Creates an auth method with one binding rule, which every login matches. `login` is the body for `POST /acl/login`.
 * `send` has a management token, and returns the body of a successful response.
 */
export async function addLoginMethod(send: (request: string, body?: unknown) => Promise<any>, binding: object) {
  const name = crypto.randomUUID();
  const config = { jwt_validation_pub_keys: [pemOf(KEY)], jwt_supported_algs: ["ES256"], bound_audiences: ["konsul"] };
  await send(`PUT /acl/auth-methods/${name}`, { type: "jwt", config });
  const rule = await send("POST /acl/binding-rules", { auth_method: name, ...binding });
  const iat = Math.floor(Date.now() / 1000);
  const jwt = signJwt(KEY, { sub: "workload", aud: "konsul", iat, exp: iat + 86_400 });
  return { rule, login: { auth_method: name, bearer_token: jwt } };
}
