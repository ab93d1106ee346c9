// An identity provider for tests: it publishes keys and a discovery document, and signs JWTs. The signatures come from
// `node:crypto`, so they do not depend on the library that verifies them.
import { constants, generateKeyPairSync, sign as signBytes, type KeyObject } from "node:crypto";
import { make } from "../src/transport/testing/make-certificate.ts";
import { afterTests } from "./clean-up.ts";

export interface SigningKey {
  readonly alg: string;
  readonly kid: string;
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

type Json = Readonly<Record<string, unknown>>;
type Handler = (request: Request) => Response | undefined | Promise<Response | undefined>;

export type JwtProvider = Awaited<ReturnType<typeof startJwtProvider>>;

const CURVES = { ES256: "P-256", ES384: "P-384", ES512: "P-521" };
const running = new Set<() => Promise<void>>();

afterTests(stopJwtProviders);

export function createKey(alg = "RS256", kid: string = crypto.randomUUID()): SigningKey {
  if (alg.startsWith("Ed")) return { alg, kid, ...generateKeyPairSync("ed25519") };
  if (alg in CURVES) return { alg, kid, ...generateKeyPairSync("ec", { namedCurve: CURVES[alg] }) };
  return { alg, kid, ...generateKeyPairSync("rsa", { modulusLength: 2048 }) };
}

export function jwkOf({ alg, kid, publicKey }: SigningKey) {
  return { ...publicKey.export({ format: "jwk" }), alg, kid, use: "sig" };
}

export function pemOf({ publicKey }: SigningKey) {
  return String(publicKey.export({ type: "spki", format: "pem" }));
}

export function encodePart(part: unknown) {
  return Buffer.from(JSON.stringify(part)).toString("base64url");
}

/** Signs exactly these claims. */
export function signJwt({ alg, kid, privateKey }: SigningKey, claims: unknown, header: Json = {}) {
  const signed = `${encodePart({ alg, kid, typ: "JWT", ...header })}.${encodePart(claims)}`;
  const padding = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
  const options = { key: privateKey, dsaEncoding: "ieee-p1363", ...(alg.startsWith("PS") ? padding : {}) } as const;
  const signature = signBytes(alg.startsWith("Ed") ? null : `sha${alg.slice(2)}`, Buffer.from(signed), options);
  return `${signed}.${signature.toString("base64url")}`;
}

/** Serves on 127.0.0.1; with `tls`, with a certificate of a private CA for that address and `localhost`. */
export async function serveLocally(handle: Handler, { tls = false } = {}) {
  // These certificates have no key identifiers, so two CAs in one bundle need different names.
  const ca = tls ? await make(`CA ${crypto.randomUUID()}`, undefined) : undefined;
  const names = [
    { type: "ip", value: "127.0.0.1" },
    { type: "dns", value: "localhost" },
  ] as const;
  const leaf = ca && (await make("provider", ca, [...names]));
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    ...(leaf && { tls: { cert: leaf.cert, key: leaf.key } }),
    fetch: async (request) => (await handle(request)) ?? new Response("not found", { status: 404 }),
  });
  const stop = async () => {
    running.delete(stop);
    // Not awaited: it would wait for handlers that never respond.
    void server.stop(true);
  };
  running.add(stop);
  return { url: `${tls ? "https" : "http"}://127.0.0.1:${server.port}`, caPem: ca?.cert ?? "", stop };
}

/** Its issuer is its `url`. */
export async function startJwtProvider({ tls = false, alg = "RS256" } = {}) {
  const server = await serveLocally(
    async (request) => {
      const { pathname } = new URL(request.url);
      provider.requests.push(pathname);
      const own = await provider.intercept?.(request);
      if (own !== undefined) return own;
      if (pathname === "/jwks") return Response.json({ keys: provider.keys.map(jwkOf) });
      if (pathname !== "/.well-known/openid-configuration") return undefined;
      return Response.json({ issuer: provider.url, jwks_uri: provider.jwksUrl });
    },
    { tls },
  );
  const provider = {
    ...server,
    jwksUrl: `${server.url}/jwks`,
    /** The published keys. The first one signs. */
    keys: [createKey(alg)],
    /** The paths of all requests so far. */
    requests: [] as string[],
    /** Responds in place of the provider, unless it returns undefined. */
    intercept: undefined as Handler | undefined,
    publicKeyPem: (): string => pemOf(provider.keys[0]),
    /** Adds `iss`, `sub`, `aud` ("konsul"), `iat` and `exp` (in an hour). A claim that is undefined is left out. */
    sign: (claims: Json = {}, { key, header }: { key?: SigningKey; header?: Json } = {}): string => {
      const iat = Math.floor(Date.now() / 1000);
      const usual = { iss: server.url, sub: "workload", aud: "konsul", iat, exp: iat + 3600 };
      return signJwt(key ?? provider.keys[0], { ...usual, ...claims }, header);
    },
    /** Signs with a new key from now on. The earlier keys stay published, unless `revokes` is set. */
    rotate: ({ revokes = false } = {}): void => {
      provider.keys = [createKey(alg), ...(revokes ? [] : provider.keys)];
    },
  };
  return provider;
}

/** For `afterEach` or `afterAll`. */
export async function stopJwtProviders() {
  await Promise.all([...running].map(async (stop) => stop()));
}
