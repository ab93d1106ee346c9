import { printable } from "../../base/index.ts";
import { isTransientStatus } from "../../client/index.ts";
import { failure, type ApiResponse, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { text } from "../terminal/output.ts";
import { webUrlOf } from "./open-browser.ts";

/** What RFC 8628 adds to the interval after each `slow_down`. */
const SLOW_DOWN_MS = 5000;

/** Shows a code to enter on any device, and polls until the user has. Returns the response with the token. @throws CommandFailed */
export async function signInByDevice(
  client: Client,
  request: { readonly auth_method: string; readonly meta: Readonly<Record<string, string>> },
): Promise<ApiResponse> {
  const started = await client.json("POST", "/acl/oidc/device", request);
  const url = webUrlOf(started["verification_uri_complete"] ?? started["verification_uri"]);
  const code = printable(text(started["user_code"]));
  say.info(`To sign in, open this page on any device:\n\n  ${url.href}\n\nEnter or confirm the code ${code}`);
  const deadline = Date.now() + started.expires_in_ms;
  let intervalMs = started.interval_ms;
  while (Date.now() < deadline) {
    await Bun.sleep(intervalMs);
    const response = await poll(client, { auth_method: request.auth_method, device_code: started["device_code"] });
    if (response?.status === 200) return response;
    if (response !== undefined && toRecord(response.bytes)["status"] === "slow_down") intervalMs += SLOW_DOWN_MS;
  }
  throw new CommandFailed("The code has expired: log in again");
}

/** Undefined: an outage, which may end before the code expires. */
async function poll(client: Client, body: unknown): Promise<ApiResponse | undefined> {
  try {
    const response = await client.request("POST", "/acl/oidc/device/token", body);
    if (response.status < 300) return response;
    throw isTransientStatus(response.status) ? new Unreachable(failure(response).message) : failure(response);
  } catch (cause) {
    if (!(cause instanceof Unreachable)) throw cause;
    say.info(`Retrying: ${cause.message}`);
    return undefined;
  }
}
