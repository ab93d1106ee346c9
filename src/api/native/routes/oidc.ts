import { loadOidc, LOGIN_BODY_BYTES_MAX, signInMethods, type Context, type ObjectSchema } from "../../../app/index.ts";
import { LOGIN_WRITE_FAILURES, requireEnabled } from "../acl-writes.ts";
import { readStrictly } from "../bodies/acl-body.ts";
import { AUTH_URL_BODY, CALLBACK_BODY, checkNonce, DEVICE_BODY, DEVICE_POLL_BODY } from "../bodies/oidc-body.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { TOKEN_CREATED } from "../schemas/acl.ts";
import { AUTH_URL, DEVICE_AUTHORIZATION, DEVICE_PENDING, SIGN_IN_METHODS } from "../schemas/oidc.ts";
import { NO_METHOD } from "./auth-methods.ts";
import { loginResponse } from "./login.ts";

const START_FAILURES = {
  404: NO_METHOD,
  409: "the provider rejects the method's client, or ACLs are disabled",
  503: "the provider or a leader cannot be reached",
} as const;

const END_FAILURES = {
  ...LOGIN_WRITE_FAILURES,
  ...START_FAILURES,
  401: "the person did not sign in, or the login has expired or is of another client",
  403: "no binding rule grants anything",
  409: `the login was already completed, its method has changed, ${START_FAILURES[409]}`,
} as const;

/** Single sign-on. */
export function oidcRoutes(router: Router): void {
  router
    .get("/acl/oidc/methods", listMethods, {
      needs: "open",
      summary: "Lists the auth methods with which a person can sign in",
      responses: { 200: SIGN_IN_METHODS },
    })
    .post("/acl/oidc/auth-url", authUrl, {
      needs: "open",
      effect: "read",
      summary: "Starts a login by browser, and returns the provider's URL",
      body: jsonBody(AUTH_URL_BODY),
      responses: { 200: AUTH_URL, ...START_FAILURES },
    })
    .post("/acl/oidc/callback", callback, {
      needs: "open",
      summary: "Ends a login by browser: exchanges the provider's response for a token",
      body: jsonBody(CALLBACK_BODY),
      responses: { 200: TOKEN_CREATED, ...END_FAILURES },
    })
    .post("/acl/oidc/device", startDevice, {
      needs: "open",
      effect: "read",
      summary: "Starts a login with a code that the person enters on another device",
      body: jsonBody(DEVICE_BODY),
      responses: { 200: DEVICE_AUTHORIZATION, ...START_FAILURES },
    })
    .post("/acl/oidc/device/token", pollDevice, {
      needs: "open",
      summary: "Polls for the token of a login by device code",
      body: jsonBody(DEVICE_POLL_BODY),
      responses: { 200: TOKEN_CREATED, 202: DEVICE_PENDING, ...END_FAILURES },
    });
}

function listMethods(context: Context, { respond }: Call<typeof SIGN_IN_METHODS>): Response {
  const methods = signInMethods(context).map(({ name, displayName }) => ({ name, display_name: displayName }));
  return respond.json({ auth_methods: methods });
}

async function authUrl(context: Context, call: Call<typeof AUTH_URL>): Promise<Response> {
  const body = await bodyOf(context, call, AUTH_URL_BODY);
  const input = {
    method: body.auth_method,
    redirectUri: body.redirect_uri,
    clientNonce: checkNonce(body.client_nonce),
    meta: body.meta ?? {},
  };
  return call.respond.json({ auth_url: await (await loadOidc()).startCodeFlow(context, call, input) });
}

async function callback(context: Context, call: Call<typeof TOKEN_CREATED>): Promise<Response> {
  const body = await bodyOf(context, call, CALLBACK_BODY);
  const input = {
    method: body.auth_method,
    clientNonce: checkNonce(body.client_nonce),
    response: new URLSearchParams(body.response),
  };
  return loginResponse(context, call, await (await loadOidc()).finishCodeFlow(context, call, input));
}

async function startDevice(context: Context, call: Call<typeof DEVICE_AUTHORIZATION>): Promise<Response> {
  const body = await bodyOf(context, call, DEVICE_BODY);
  const input = { method: body.auth_method, meta: body.meta ?? {} };
  const started = await (await loadOidc()).startDeviceFlow(context, call, input);
  return call.respond.json({
    device_code: started.deviceCode,
    user_code: started.userCode,
    verification_uri: started.verificationUri,
    verification_uri_complete: started.verificationUriComplete,
    interval_ms: started.intervalMs,
    expires_in_ms: started.expiresInMs,
  });
}

async function pollDevice(
  context: Context,
  call: Call<typeof TOKEN_CREATED | typeof DEVICE_PENDING>,
): Promise<Response> {
  const body = await bodyOf(context, call, DEVICE_POLL_BODY);
  const input = { method: body.auth_method, deviceCode: body.device_code };
  const poll = await (await loadOidc()).pollDeviceFlow(context, call, input);
  return poll.kind === "issued"
    ? loginResponse(context, call, poll.token)
    : call.respond.json({ status: poll.kind }, 202);
}

async function bodyOf<Value>(context: Context, { request }: Call, schema: ObjectSchema<Value>): Promise<Value> {
  requireEnabled(context);
  return readStrictly(request, schema, LOGIN_BODY_BYTES_MAX);
}
