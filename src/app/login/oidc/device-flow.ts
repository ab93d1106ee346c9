// The device authorization grant (RFC 8628). The client polls, and each poll is one request to the provider.
import { initiateDeviceAuthorization } from "openid-client";
import type { Context } from "../../context.ts";
import { ApiError } from "../../errors.ts";
import { attemptLogin, type LoginCall } from "../attempt.ts";
import { explained, explanationOf } from "../explanation.ts";
import { descriptionOf, type IssuedToken } from "../issue-token.ts";
import { invalidToken } from "../refusals.ts";
import { FlowState } from "./flow-state.ts";
import { grantRejected, misconfigured, Provider, ProviderRefusal } from "./provider.ts";
import { notSignedIn, redeem } from "./redeem.ts";

const ENDPOINT = "device_authorization_endpoint";
const GRANT_TYPE = "urn:ietf:params:oauth:grant-type:device_code";
const LIFETIME_MS_MAX = 30 * 60_000;
const DEFAULT_INTERVAL_SECONDS = 5;

export interface DeviceAuthorization {
  /** The sealed state, so that only a flow which started here causes requests to the provider. */
  readonly deviceCode: string;
  readonly userCode: string;
  readonly verificationUri: string;
  readonly verificationUriComplete: string | undefined;
  readonly intervalMs: number;
  readonly expiresInMs: number;
}

export type DevicePoll =
  | { readonly kind: "pending" | "slow_down" }
  | { readonly kind: "issued"; readonly token: IssuedToken };

/** @throws ApiError */
export async function startDeviceFlow(
  context: Context,
  call: LoginCall,
  { method: name, meta }: { readonly method: string; readonly meta: Readonly<Record<string, string>> },
): Promise<DeviceAuthorization> {
  return attemptLogin(context, call, name, async (method) => {
    descriptionOf(meta);
    const instead = "log in with a browser instead";
    if (method.config.OIDCDisableDeviceFlow) {
      const message = `The device flow is disabled for the auth method ${name}: ${instead}`;
      throw new ApiError("conflict", message, { fields: { reason: "device-flow-disabled" } });
    }
    const provider = await Provider.of(method);
    if (provider.document[ENDPOINT] === undefined)
      throw misconfigured(`The identity provider of the auth method ${name} has no device flow: ${instead}`);
    // A server of 1.1.0 that gets the poll sends the verifier only with `hasChallenge`.
    const state = new FlowState(
      { method, flow: "device", clientNonce: "" },
      { expiresAt: 0, meta, detail: "", hasChallenge: true },
    );
    const parameters = { ...provider.authorization, ...state.codeChallenge };
    const started = await provider
      .call(ENDPOINT, async (configuration) => initiateDeviceAuthorization(configuration, parameters))
      .catch((cause: unknown) => {
        if (!(cause instanceof ProviderRefusal)) throw cause;
        const message = `The identity provider rejected the device flow of the auth method ${name} (${cause.code}): ${instead}. An administrator finds the provider's reason in the server's log`;
        throw explained(misconfigured(message), explanationOf(cause));
      });
    const expiresInMs = Math.min(Math.round(started.expires_in * 1000), LIFETIME_MS_MAX);
    const complete = started.verification_uri_complete;
    return {
      deviceCode: state.with({ expiresAt: context.clock.wall() + expiresInMs, detail: started.device_code }).seal(),
      userCode: started.user_code,
      verificationUri: provider.checkedUrl("verification_uri", started.verification_uri),
      verificationUriComplete:
        complete === undefined ? undefined : provider.checkedUrl("verification_uri_complete", complete),
      intervalMs: Math.ceil(started.interval ?? DEFAULT_INTERVAL_SECONDS) * 1000,
      expiresInMs,
    };
  });
}

/** @throws ApiError */
export async function pollDeviceFlow(
  context: Context,
  call: LoginCall,
  input: { readonly method: string; readonly deviceCode: string },
): Promise<DevicePoll> {
  return attemptLogin(context, call, input.method, async (method) => {
    const provider = await Provider.of(method);
    const state = FlowState.open(context.clock, { method, flow: "device", clientNonce: "" }, input.deviceCode);
    const parameters = { device_code: state.content.detail, code_verifier: state.codeVerifier };
    try {
      const token = await redeem(context, call, { provider, state, type: GRANT_TYPE, parameters, nonce: undefined });
      return { kind: "issued", token };
    } catch (cause) {
      if (!(cause instanceof ProviderRefusal)) throw cause;
      if (cause.code === "authorization_pending") return { kind: "pending" };
      if (cause.code === "slow_down") return { kind: "slow_down" };
      throw explained(endOf(cause.code), explanationOf(cause));
    }
  });
}

function endOf(code: string): ApiError {
  if (code === "expired_token") return invalidToken("The code has expired: log in again");
  return code === "invalid_grant" ? grantRejected() : notSignedIn(code);
}
