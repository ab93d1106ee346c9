// An agent with ACLs for one test file, and its administrator in the API and in a browser.
import { afterAll, afterEach, beforeAll, expect } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { startJwtProvider, stopJwtProviders } from "../jwt-provider.ts";
import { closeBrowser, closeTabs, openTab, type Look } from "./browser.ts";

export const RULES = [{ resource: "kv", prefix: "config/", capabilities: ["read"] }];

export const field = (page: Page, label: string) => page.getByLabel(label, { exact: true }).last();
export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const press = async (page: Page, name: string) => button(page, name).click();

export async function openWith(secret: string, url: string, look: Look = {}) {
  const page = await openTab(look);
  await page.addInitScript((text) => sessionStorage.setItem("konsul-token", text), secret);
  await page.goto(url);
  return page;
}

/** Call it in a `describe`. The agent has the policy `config` and the auth method `people`. */
export function aclAdmin() {
  const admin = {
    node: undefined as unknown as TestAgent,
    secret: "",
    methodConfig: {},
    /** Signs a JWT for the method. */
    jwt: (): string => "",
    async call(request: string, body?: unknown) {
      const response = await admin.node.call(request, body, { "x-konsul-token": admin.secret });
      if (response.status >= 300) throw new Error(`${request}: ${response.text}`);
      return response.body;
    },
    async open(query: string, look: Look = {}) {
      return openWith(admin.secret, `${admin.node.url}/ui/access${query}`, look);
    },
  };
  beforeAll(async () => {
    admin.node = await startAgent({ "acl.enabled": true, "etcd.port": freePorts(1)[0] });
    admin.secret = (await admin.node.call("POST /acl/bootstrap")).body.secret;
    const { jwksUrl, sign } = await startJwtProvider();
    admin.jwt = sign;
    admin.methodConfig = { jwks_url: jwksUrl, bound_audiences: ["konsul"], claim_mappings: { sub: "sub" } };
    await admin.call("PUT /acl/policies/config", { rules: RULES });
    await admin.call("PUT /acl/auth-methods/people", { type: "jwt", config: admin.methodConfig });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
    await stopJwtProviders();
  });
  return admin;
}
