import { loadLogin, LOGIN_BODY_BYTES_MAX, type IssuedToken } from "../../../app/index.ts";
import { admitted } from "../acl/login-errors.ts";
import { tokenFields, tokenWith } from "../acl/objects.ts";
import { readAclFields } from "../body.ts";
import { ConsulError } from "../consul-error.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";

export const LOGIN_ROUTES: readonly Route[] = [
  {
    method: "POST",
    path: "acl/login",
    needs: "nothing",
    summary: "Exchanges a JWT for a token",
    body: { json: "AuthMethod and BearerToken, and optionally Meta" },
    isRepeatable: true,
    handle: logIn,
  },
  {
    method: "POST",
    path: "acl/logout",
    needs: "nothing",
    summary: "Deletes the token of the request, if a login created it",
    isRepeatable: true,
    handle: logOut,
  },
];

/** The response to a login. It is the only one with the secret, which is stored as a hash. @throws ConsulError */
export function loginReply({ context }: Call, { accessor, secret }: IssuedToken): Reply {
  const { acl } = context.replica.fsm;
  const token = tokenWith(acl, accessor);
  // Its auth method has just been deleted.
  if (token === undefined) throw new ConsulError(403, "ACL not found");
  return json({ ...tokenFields(acl, token, false), SecretID: secret });
}

async function logIn(call: ServerCall): Promise<Reply> {
  const fields = await readAclFields(call.request, false, LOGIN_BODY_BYTES_MAX);
  fields.rejectUnknown("AuthMethod BearerToken Meta");
  const given = {
    method: fields.text("AuthMethod"),
    bearerToken: fields.text("BearerToken"),
    meta: fields.stringMap("Meta"),
  };
  const { login } = await loadLogin();
  return loginReply(call, await admitted(login(call.context, call, given)));
}

async function logOut(call: ServerCall): Promise<Reply> {
  if (call.caller.isAnonymous) throw new ConsulError(401, "Supplied token does not exist");
  const { logout } = await loadLogin();
  await admitted(logout(call.context, call));
  return json(true);
}
