import { loadOidc, LOGIN_BODY_BYTES_MAX } from "../../../app/index.ts";
import { admitted } from "../acl/login-errors.ts";
import { readAclFields } from "../body.ts";
import { json, type Reply } from "../reply.ts";
import type { Route, ServerCall } from "../route.ts";
import { loginReply } from "./acl-login.ts";

export const OIDC_ROUTES: readonly Route[] = [
  {
    method: "POST",
    path: "acl/oidc/auth-url",
    needs: "nothing",
    effect: "read",
    summary: "Starts a login with single sign-on, and returns the provider's URL",
    body: { json: "AuthMethod and RedirectURI, and optionally ClientNonce and Meta" },
    handle: authUrl,
  },
  {
    method: "POST",
    path: "acl/oidc/callback",
    needs: "nothing",
    summary: "Exchanges the provider's code for a token",
    body: { json: "AuthMethod, State and Code, and the ClientNonce with which the login started" },
    handle: callback,
  },
];

async function authUrl(call: ServerCall): Promise<Reply> {
  const fields = await readAclFields(call.request, false, LOGIN_BODY_BYTES_MAX);
  fields.rejectUnknown("AuthMethod RedirectURI ClientNonce Meta");
  const given = {
    method: fields.text("AuthMethod"),
    redirectUri: fields.text("RedirectURI"),
    clientNonce: fields.text("ClientNonce"),
    meta: fields.stringMap("Meta"),
  };
  const { startCodeFlow } = await loadOidc();
  return json({ AuthURL: await admitted(startCodeFlow(call.context, call, given)) });
}

async function callback(call: ServerCall): Promise<Reply> {
  const fields = await readAclFields(call.request, false, LOGIN_BODY_BYTES_MAX);
  fields.rejectUnknown("AuthMethod State Code ClientNonce");
  const given = {
    method: fields.text("AuthMethod"),
    clientNonce: fields.text("ClientNonce"),
    response: new URLSearchParams({ state: fields.text("State"), code: fields.text("Code") }),
  };
  const { finishCodeFlow } = await loadOidc();
  return loginReply(call, await admitted(finishCodeFlow(call.context, call, given)));
}
