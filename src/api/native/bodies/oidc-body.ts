// The bodies of single sign-on. See `request-schemas.ts`.
import { badRequest, object, text } from "../../../app/index.ts";
import { META } from "./login-schemas.ts";

const NONCE_LENGTH_MIN = 16;
const NONCE_LENGTH_MAX = 256;

const authMethod = text("company", { description: "the name of an auth method of type oidc" });
const clientNonce = text("0b7e1c52-5d0a-4c39-9f6e-2a8d41f3b6c7", {
  description: `${NONCE_LENGTH_MIN} to ${NONCE_LENGTH_MAX} random characters, which only the client knows; the same in both requests of a login`,
});

export const AUTH_URL_BODY = object(
  {
    auth_method: authMethod,
    redirect_uri: text("http://localhost:8550/oidc/callback", { description: "one of the method's allowed URIs" }),
    client_nonce: clientNonce,
    meta: META,
  },
  { required: ["auth_method", "redirect_uri", "client_nonce"] },
);

export const CALLBACK_BODY = object(
  {
    auth_method: authMethod,
    client_nonce: clientNonce,
    response: text("code=abc&state=xyz", {
      description: "the query with which the provider has redirected the browser",
    }),
  },
  { required: ["auth_method", "client_nonce", "response"] },
);

export const DEVICE_BODY = object({ auth_method: authMethod, meta: META }, { required: ["auth_method"] });

export const DEVICE_POLL_BODY = object(
  { auth_method: authMethod, device_code: text("xyz", { description: "from the response that started the login" }) },
  { required: ["auth_method", "device_code"] },
);

/** @throws ApiError */
export function checkNonce(nonce: string): string {
  if (nonce.length >= NONCE_LENGTH_MIN && nonce.length <= NONCE_LENGTH_MAX) return nonce;
  throw badRequest("client_nonce", `must have ${NONCE_LENGTH_MIN} to ${NONCE_LENGTH_MAX} random characters`);
}
