import { loadLogin, type Context, type IssuedToken } from "../../../app/index.ts";
import { LOGIN_WRITE_FAILURES, requireEnabled } from "../acl-writes.ts";
import { readDryRun, readLogin } from "../bodies/login-body.ts";
import { DRY_RUN_BODY, LOGIN_BODY } from "../bodies/login-schemas.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { ACL_ADMIN } from "../permissions.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { TOKEN_CREATED } from "../schemas/acl.ts";
import { LOGGED_OUT, LOGIN_DRY_RUN } from "../schemas/login.ts";
import { grantFields, tokenFields } from "../token-fields.ts";
import { NO_METHOD } from "./auth-methods.ts";

export function loginRoutes(router: Router): void {
  router
    .post("/acl/login", login, {
      needs: "open",
      isRepeatable: true,
      summary: "Exchanges a JWT for a token",
      body: jsonBody(LOGIN_BODY),
      responses: {
        200: TOKEN_CREATED,
        ...LOGIN_WRITE_FAILURES,
        401: "the JWT is not valid",
        403: "no binding rule grants anything",
        404: NO_METHOD,
        409: "the method has too many tokens, or ACLs are disabled",
        503: "no token was created, as the provider or a leader cannot be reached",
      },
    })
    .post("/acl/login/dry-run", dryRun, {
      needs: ACL_ADMIN,
      effect: "read",
      summary: "Shows the claims of a login and the result of each binding rule. Creates no token",
      body: jsonBody(DRY_RUN_BODY),
      responses: { 200: LOGIN_DRY_RUN, 404: NO_METHOD, 409: LOGIN_WRITE_FAILURES[409] },
    })
    .post("/acl/logout", logout, {
      // The token is its own permission, and `logout` checks it.
      needs: "open",
      isRepeatable: true,
      summary: "Deletes the token of the request, if a login created it",
      responses: {
        200: LOGGED_OUT,
        ...LOGIN_WRITE_FAILURES,
        401: "the request has no valid token",
        403: "no login created the token",
      },
    });
}

/** The only response with the token's secret. */
export function loginResponse(
  { replica }: Context,
  { respond }: Call<typeof TOKEN_CREATED>,
  { accessor, secret }: IssuedToken,
): Response {
  return respond.json({ ...tokenFields(replica.fsm.acl, accessor), secret });
}

async function login(context: Context, call: Call<typeof TOKEN_CREATED>): Promise<Response> {
  requireEnabled(context);
  const input = await readLogin(call.request);
  return loginResponse(context, call, await (await loadLogin()).login(context, call, input));
}

async function dryRun(context: Context, call: Call<typeof LOGIN_DRY_RUN>): Promise<Response> {
  requireEnabled(context);
  const input = await readDryRun(call.request);
  const result = await (await loadLogin()).dryRun(context, call, input);
  const { grants } = result;
  return call.respond.json({
    allowed: result.isAccepted,
    problem: result.problem ?? null,
    subject: result.subject ?? null,
    claims: result.claims,
    fields: result.fields,
    rules: result.rules.map(({ id, selector, bindType, isMatch, binding = null, problem = null }) => ({
      id,
      selector,
      bind_type: bindType,
      matches: isMatch,
      binding,
      problem,
    })),
    grants: {
      ...grantFields(grants),
      roles: grants.roles.flatMap((id) => context.replica.fsm.acl.role(id)?.name ?? []),
    },
  });
}

async function logout(context: Context, call: Call<typeof LOGGED_OUT>): Promise<Response> {
  requireEnabled(context);
  const accessor = await (await loadLogin()).logout(context, call);
  return call.respond.json({ message: "Logged out", accessor_id: accessor });
}
