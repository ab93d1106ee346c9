// An OpenID provider that we did not write (npm's oidc-provider), on loopback and in the test's own process.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { Provider } from "oidc-provider";
import { make } from "../src/transport/testing/make-certificate.ts";
import { afterTests } from "./clean-up.ts";

export const CLIENT_ID = "konsul";
export const CLIENT_SECRET = "client-secret-for-tests-0123456789";
export const CLI_REDIRECT_URI = "http://localhost:8550/oidc/callback";

/** By login name; any password is accepted. Only the userinfo endpoint has these claims, the ID token has not. */
export const ACCOUNTS = {
  operator: { email: "operator@example.com", preferred_username: "operator", groups: ["operators", "staff"] },
  developer: { email: "developer@example.com", preferred_username: "developer", groups: ["developers", "staff"] },
  guest: { email: "guest@example.com", preferred_username: "guest", groups: [] },
};

/** Shared by all providers, as a new one takes long. */
const KEY = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

export interface ProviderOptions {
  /** Default: the command line's. The web UI's is ORIGIN/ui/oidc/callback. */
  redirectUris?: string[];
  hasDeviceFlow?: boolean;
  /** A client without a secret. */
  isPublicClient?: boolean;
  /** Rejects a client secret in the body of a request. */
  needsBasicAuthentication?: boolean;
  /** Its discovery does not say how a client authenticates. */
  listsNoAuthentication?: boolean;
  /** HTTPS, with a certificate of a private CA. */
  hasTls?: boolean;
  accounts?: Record<string, Record<string, unknown>>;
}

export type TestProvider = Awaited<ReturnType<typeof startProvider>>;

/**
 * In a browser: fill `input[name=login]` and `input[name=password]`, submit, and submit the consent page too. The link
 * "[ Cancel ]" denies.
 */
export async function startProvider(options: ProviderOptions = {}) {
  const { redirectUris = [CLI_REDIRECT_URI], isPublicClient = false } = options;
  const ca = options.hasTls ? await make("Test CA", undefined) : undefined;
  const leaf = ca && (await make("provider", ca, [{ type: "ip", value: "127.0.0.1" }]));
  const server = leaf ? createTlsServer({ cert: leaf.cert, key: leaf.key }) : createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const issuer = `${ca ? "https" : "http"}://127.0.0.1:${(server.address() as { port: number }).port}`;
  const provider = new Provider(issuer, configurationOf({ ...options, redirectUris }));
  const site = { issuer, tls: { ca: ca?.cert } };
  const running = {
    issuer,
    /** "METHOD /path" of each request so far. */
    requests: [] as string[],
    /** Sees each response before it is sent, as Koa's context, and may change it. */
    onResponse: undefined as ((context: any) => void | Promise<void>) | undefined,
    /** The `Config` of an auth method for this provider, with the field names of Consul's API. */
    config: {
      OIDCDiscoveryURL: issuer,
      ...(ca && { OIDCDiscoveryCACert: ca.cert }),
      OIDCClientID: CLIENT_ID,
      ...(isPublicClient ? {} : { OIDCClientSecret: CLIENT_SECRET }),
      OIDCScopes: ["profile", "email", "groups"],
      AllowedRedirectURIs: redirectUris,
      ClaimMappings: { email: "email" },
      ListClaimMappings: { groups: "groups" },
    },
    /** Follows an authorization URL as a person would. Returns the URL that the provider redirects to, unvisited. */
    signIn: async (url: string, login: string) => new URL((await browse(site, url, login)).url),
    /** The same, but cancels at the provider. */
    deny: async (url: string) => new URL((await browse(site, url, undefined)).url),
    /** Confirms a device's code at `verification_uri_complete`; without a login name, cancels. */
    confirmDevice: async (url: string, login?: string) => void (await browse(site, url, login)),
    stop: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  provider.use(async (context, next) => {
    running.requests.push(`${context.method} ${context.path}`);
    await next();
    // Its pages load a font from the internet.
    if (typeof context.body === "string") context.body = context.body.replaceAll(/@import url\([^)]*\);/g, "");
    if (options.listsNoAuthentication) delete context.body?.token_endpoint_auth_methods_supported;
    await running.onResponse?.(context);
  });
  server.on("request", provider.callback());
  afterTests(running.stop);
  return running;
}

function configurationOf(options: ProviderOptions) {
  const { redirectUris, hasDeviceFlow = true, isPublicClient, needsBasicAuthentication, accounts = ACCOUNTS } = options;
  const client = {
    client_id: CLIENT_ID,
    ...(isPublicClient ? { token_endpoint_auth_method: "none" } : { client_secret: CLIENT_SECRET }),
    redirect_uris: redirectUris,
    grant_types: ["authorization_code", ...(hasDeviceFlow ? ["urn:ietf:params:oauth:grant-type:device_code"] : [])],
  };
  const lifetimes = ["AccessToken", "AuthorizationCode", "DeviceCode", "Grant", "IdToken", "Interaction", "Session"];
  return {
    clients: [client],
    ...(needsBasicAuthentication ? { clientAuthMethods: ["client_secret_basic"] } : {}),
    jwks: { keys: [{ ...KEY, kid: randomUUID(), use: "sig" }] },
    cookies: { keys: [randomUUID()] },
    claims: { openid: ["sub"], email: ["email"], profile: ["preferred_username"], groups: ["groups"] },
    features: { deviceFlow: { enabled: hasDeviceFlow } },
    pkce: { required: () => true },
    ttl: Object.fromEntries(lifetimes.map((name) => [name, 600])),
    findAccount: (_context, id) => ({ accountId: id, claims: () => ({ sub: id, ...accounts[id] }) }),
  };
}

/** A browser without scripts: follows redirects and submits each form, until it leaves the provider or no form is left. */
async function browse({ issuer, tls }, start: string, login: string | undefined): Promise<{ url: string }> {
  const cookies = new Map<string, string>();
  let url = start;
  let body: URLSearchParams | undefined;
  for (let step = 0; step < 20; step++) {
    if (new URL(url).origin !== issuer) return { url };
    const headers = { cookie: [...cookies.values()].join("; "), accept: "text/html" };
    const response = await fetch(url, { method: body ? "POST" : "GET", body, headers, tls, redirect: "manual" });
    for (const line of response.headers.getSetCookie()) cookies.set(line.split("=")[0], line.split(";")[0]);
    const page = await response.text();
    if (response.status >= 400) throw new Error(`The provider responded ${response.status} at ${url}: ${page}`);
    const cancel = login === undefined ? /href="([^"]*\/abort)"/.exec(page)?.[1] : undefined;
    const next = response.headers.get("location") ?? cancel;
    const form = /<form[^>]*action="([^"]*)"/.exec(page)?.[1];
    if (next === undefined && (form === undefined || page.includes('name="user_code" placeholder'))) return { url };
    const hidden = [...page.matchAll(/type="hidden" name="([^"]*)" value="([^"]*)"/g)].map(([, ...pair]) => pair);
    const typed = page.includes('name="login"') ? Object.entries({ login, password: "any" }) : [];
    body = next === undefined ? new URLSearchParams([...hidden, ...typed]) : undefined;
    url = new URL(next ?? form, url).href;
  }
  throw new Error(`The sign-in did not end; the last page was ${url}`);
}
