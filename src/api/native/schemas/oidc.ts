import { array, choice, integer, model, object, string } from "./schema.ts";

export const SIGN_IN_METHODS = model("SignInMethods", "the auth methods of type oidc", {
  auth_methods: array(
    object("an auth method", { name: string("its name"), display_name: string("its name for people; may be empty") }),
    "empty while ACLs are disabled",
  ),
});

export const AUTH_URL = model("AuthUrl", "the login has started", {
  auth_url: string("the provider's page for the browser; valid for 10 minutes"),
});

export const DEVICE_AUTHORIZATION = model("DeviceAuthorization", "the login has started", {
  device_code: string("for polling; keep it secret"),
  user_code: string("what the person enters at the provider"),
  verification_uri: string("where the person enters it"),
  "verification_uri_complete?": string("the same page with the code filled in"),
  interval_ms: integer("the time between two polls"),
  expires_in_ms: integer("how long the codes are valid"),
});

export const DEVICE_PENDING = model("DevicePending", "the person has not confirmed the code yet", {
  status: choice(["pending", "slow_down"], "`slow_down`: add 5 s to the interval"),
});
