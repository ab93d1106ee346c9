// An auth method for the test provider, and the client's side of a login.
import { expect } from "bun:test";
import { CLI_REDIRECT_URI, type TestProvider } from "../oidc-provider.ts";
import type { TestAgent } from "./agent.ts";

export const CLIENT_NONCE = "a nonce that only this client knows";

export interface Admin {
  readonly agent: TestAgent;
  readonly token: string;
}

/** Sends a request with the management token, and expects success. */
export async function manage({ agent, token }: Admin, request: string, body?: unknown) {
  const response = await agent.call(request, body, { "x-konsul-token": token });
  expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
  return response.body;
}

/** The group `operators` may write all keys, and `developers` may read them. */
export async function addRoles(admin: Admin) {
  for (const [name, capabilities] of Object.entries({ operators: ["read", "write"], developers: ["read"] })) {
    await manage(admin, `PUT /acl/policies/${name}`, { rules: [{ resource: "kv", prefix: "", capabilities }] });
    await manage(admin, `PUT /acl/roles/${name}`, { policies: [name] });
  }
}

/** With a binding rule for each role. `changes`: to the provider's `Config`. */
export async function addMethod(admin: Admin, name: string, provider: TestProvider, changes = {}) {
  const Config = { ...provider.config, ...changes };
  await manage(admin, "PUT /v1/acl/auth-method", {
    Name: name,
    Type: "oidc",
    DisplayName: "Company",
    MaxTokenTTL: "8h",
    Config,
  });
  for (const role of ["operators", "developers"]) {
    const rule = { AuthMethod: name, Selector: `${role} in list.groups`, BindType: "role", BindName: role };
    await manage(admin, "PUT /v1/acl/binding-rule", rule);
  }
}

export async function startLogin(agent: TestAgent, method: string, more = {}) {
  const body = { auth_method: method, redirect_uri: CLI_REDIRECT_URI, client_nonce: CLIENT_NONCE, ...more };
  return agent.call("POST /acl/oidc/auth-url", body);
}

export async function authUrl(agent: TestAgent, method: string): Promise<string> {
  const { status, text, body } = await startLogin(agent, method);
  expect([status, text]).toEqual([200, text]);
  return body.auth_url;
}

export async function finishLogin(agent: TestAgent, method: string, callback: URL, clientNonce = CLIENT_NONCE) {
  const body = { auth_method: method, client_nonce: clientNonce, response: callback.search };
  return agent.call("POST /acl/oidc/callback", body);
}
