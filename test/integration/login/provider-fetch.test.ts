import { afterEach, expect, test } from "bun:test";
import { firstToAccept } from "../../../src/app/login/first-to-accept.ts";
import { providerFetch } from "../../../src/app/login/provider-fetch.ts";
import { serveLocally, startJwtProvider, stopJwtProviders } from "../../jwt-provider.ts";
import { createServer, outcomeOf } from "./server.ts";

afterEach(stopJwtProviders);

/** Neither resolves nor connects. */
function fakeNetwork(names, respond = async () => Response.json({}), acceptingAt = 0) {
  const sent: string[] = [];
  const send = async (url, init) => {
    sent.push(`${url} ${init.headers.get("host")}`);
    return respond(url);
  };
  const choose = async (addresses) => addresses[acceptingAt];
  return {
    sent,
    fetch: providerFetch("", { resolve: async (host) => names[host], firstToAccept: choose, send, timeoutMs: 60_000 }),
  };
}

test("no request goes to a metadata address, however it is written or resolved", async () => {
  const { sent, fetch } = fakeNetwork({ "a.test": ["169.254.169.254"], "b.test": ["10.0.0.1", "fd00:ec2::254"] });
  const hosts = ["169.254.169.254", "0xa9fea9fe", "[::ffff:169.254.169.254]", "[fe80::1]", "100.100.100.200"];
  const urls = hosts.flatMap((host) => [`http://${host}/`, `https://${host}/`]);
  for (const url of [...urls, "http://a.test/", "http://b.test/"])
    expect(await outcomeOf(fetch(url))).toMatch(/^provider_unavailable.*metadata service$/);
  expect(await outcomeOf(fetch("file:///keys.json"))).toEndWith("it is not an HTTP URL");
  expect(sent).toEqual([]);
});

test("plain HTTP goes to the addresses that were checked, in turn", async () => {
  const { sent, fetch } = fakeNetwork({ localhost: ["::1", "127.0.0.1"] }, async ({ hostname }) => {
    if (hostname === "[::1]") throw new Error("connection refused");
    return Response.json({});
  });
  expect((await fetch("http://localhost:4646/jwks")).status).toBe(200);
  expect(sent).toEqual(["http://[::1]:4646/jwks localhost:4646", "http://127.0.0.1:4646/jwks localhost:4646"]);
});

test("a POST goes only to the address that accepted a connection, even if it fails there", async () => {
  const closing = async () => Promise.reject(new Error("closed"));
  const { sent, fetch } = fakeNetwork({ "a.test": ["10.0.0.1", "10.0.0.2", "10.0.0.3"] }, closing, 1);
  expect(await outcomeOf(fetch("http://a.test/token", { method: "POST", body: "code" }))).toEndWith("closed");
  expect(sent).toEqual(["http://10.0.0.2/token a.test"]);
});

test("if no address accepts a connection, the reason is named", async () => {
  const failed = firstToAccept(["127.0.0.1", "127.0.0.1"], 1, new AbortController().signal);
  expect(await failed.catch(({ code }) => code)).toBe("ECONNREFUSED");
});

test("a name lookup, a response or a body that never ends is given up", async () => {
  const never = new Promise<never>(() => {});
  const dripping = () => new Response(new ReadableStream({ start: (stream) => stream.enqueue(Buffer.from("{")) }));
  const { url } = await serveLocally(async (request) => (request.url.endsWith("/body") ? dripping() : never));
  const get = providerFetch("", { resolve: async () => never, send: fetch, timeoutMs: 100 });
  for (const target of ["http://a.test/", `${url}/head`, `${url}/body`])
    expect(await outcomeOf(get(target))).toEndWith("no response within 0.1 s");
});

test("writing a method checks its provider, and repeats nothing of the response", async () => {
  const provider = await startJwtProvider({ alg: "ES256" });
  const elsewhere = await startJwtProvider({ alg: "ES256" });
  const server = createServer();
  const endless = () => new ReadableStream({ pull: (stream) => stream.enqueue(Buffer.alloc(65_536, "SECRET")) });
  const gzip = { headers: { "content-encoding": "gzip" } };
  const cases = [
    [() => new Response("SECRET", { status: 403 }), "it responded with status 403"],
    [() => new Response(null, { status: 204 }), "its response is not a JSON object"],
    [() => new Response("<html>SECRET"), "its response is not a JSON object"],
    [() => new Response(Bun.gzipSync(Buffer.alloc(50e6, " ")), gzip), "its response is not a JSON object"],
    [() => Response.json({ SECRET: 1 }), 'its response is no JSON Web Key Set, which has a list "keys"'],
    [() => Response.json({ keys: Array.from({ length: 257 }, () => ({})) }), "it has more than 256 keys"],
    [() => Response.redirect(elsewhere.jwksUrl), "it responded with a redirect (302), which is not followed"],
    [() => new Response(endless()), "its response has more than 1048576 bytes"],
  ] as const;
  const failed = `bad_request: error checking JWKSURL: The request to the identity provider at ${provider.jwksUrl} failed`;
  for (const [respond, why] of cases) {
    provider.intercept = respond;
    expect(await outcomeOf(server.putMethod({ JWKSURL: `${provider.jwksUrl}?key=SECRET` }))).toBe(`${failed}: ${why}`);
  }
  expect(elsewhere.requests).toEqual([]);
  expect(server.acl.authMethods()).toEqual([]);
  provider.intercept = undefined;
  expect(await outcomeOf(server.putMethod({ JWKSURL: provider.jwksUrl.replace("127.0.0.1", "localhost") }))).toBe("ok");
});

test("a provider that is down is named, in the API's own spelling", async () => {
  const { url, stop } = await serveLocally(() => undefined);
  await stop();
  // Another test may get the port, so the reason is open.
  expect(await outcomeOf(createServer().putMethod({ jwks_url: url }, { casing: "native" }))).toStartWith(
    `bad_request: error checking jwks_url: The request to the identity provider at ${url}/ failed: `,
  );
});

test("TLS needs the method's own CA, also if another method has just connected", async () => {
  const provider = await startJwtProvider({ tls: true, alg: "ES256" });
  const other = await serveLocally(() => undefined, { tls: true });
  const server = createServer();
  const put = async (JWKSCACert) => outcomeOf(server.putMethod({ JWKSURL: provider.jwksUrl, JWKSCACert }));
  const savedOnWindows = `\uFEFF${other.caPem}\n${provider.caPem}\n`.replaceAll("\n", "\r\n");
  for (const ca of [provider.caPem, savedOnWindows]) expect(await put(ca)).toBe("ok");
  for (const ca of ["", other.caPem]) expect(await put(ca)).toMatch(/error checking JWKSURL.*its certificate/);
});

test("a discovery document counts only with its own issuer, and keeps to TLS", async () => {
  const provider = await startJwtProvider({ tls: true, alg: "ES256" });
  const plain = await startJwtProvider({ alg: "ES256" });
  const server = createServer();
  const config = { OIDCDiscoveryURL: provider.url, OIDCDiscoveryCACert: provider.caPem };
  const cases = [
    [{ issuer: plain.url, jwks_uri: plain.jwksUrl }, "must be the same as the discovery URL"],
    [{ issuer: provider.url, jwks_uri: plain.jwksUrl }, "its jwks_uri does not use HTTPS"],
    [{ issuer: provider.url }, "is no discovery document"],
  ] as const;
  for (const [document, why] of cases) {
    provider.intercept = () => Response.json(document);
    expect(await outcomeOf(server.putMethod(config))).toMatch(new RegExp(`error checking OIDCDiscoveryURL: .*${why}`));
  }
  expect(plain.requests).toEqual([]);
  provider.intercept = undefined;
  expect(await outcomeOf(server.putMethod({ ...config, BoundIssuer: "x" }))).toContain("BoundIssuer differs");
});
