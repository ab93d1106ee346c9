import { createPublicKey, X509Certificate, type KeyObject } from "node:crypto";
import type { JWK } from "jose";
import { isObject } from "../../base/index.ts";
import type { MethodConfig } from "./config-fields.ts";
import { discover, type DiscoveryDocument } from "./discovery.ts";
import { failureAt, fetchObject, providerFetch } from "./provider-fetch.ts";

export interface SigningKeys {
  readonly keys: readonly JWK[];
  /** Of a method with a discovery URL. */
  readonly document?: DiscoveryDocument;
}

/** A JWT without `kid` is tried with each key. */
const KEYS_MAX = 256;
const RSA_BITS_MIN = 2048;

/** A method's keys, from its configuration or its provider. @throws ApiError */
export async function loadKeys(config: MethodConfig): Promise<SigningKeys> {
  if (config.JWKSURL !== "") return { keys: await fetchKeys(config.JWKSURL, config.JWKSCACert) };
  if (config.OIDCDiscoveryURL === "") return { keys: config.JWTValidationPubKeys.map(publicKeyOf) };
  const document = await discover(config);
  return { document, keys: await fetchKeys(document.jwks_uri, config.OIDCDiscoveryCACert) };
}

/** @throws Error that says what is wrong with the key */
export function publicKeyOf(pem: string): JWK {
  // The runtime would derive the public key, and the private one would be stored for all to read.
  if (pem.includes("PRIVATE KEY")) throw new Error("it is a private key; give its public key");
  if (pem.split("-----BEGIN ").length > 2) throw new Error("it has several keys; give each as an element of the list");
  const key = parseKey(pem);
  if (key === undefined || !["rsa", "ec", "ed25519"].includes(key.asymmetricKeyType ?? ""))
    throw new Error("it is no RSA, ECDSA or Ed25519 public key or certificate in PEM format");
  if ((key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_BITS_MIN)
    throw new Error(`an RSA key needs at least ${RSA_BITS_MIN} bits`);
  return key.export({ format: "jwk" });
}

function parseKey(pem: string): KeyObject | undefined {
  try {
    return pem.includes("BEGIN CERTIFICATE") ? new X509Certificate(pem).publicKey : createPublicKey(pem);
  } catch {
    return undefined;
  }
}

async function fetchKeys(url: string, ca: string): Promise<readonly JWK[]> {
  const { keys } = await fetchObject(providerFetch(ca), url);
  if (!Array.isArray(keys)) throw failureAt(url, 'its response is no JSON Web Key Set, which has a list "keys"');
  if (keys.length > KEYS_MAX) throw failureAt(url, `it has more than ${KEYS_MAX} keys`);
  // An empty set is valid: the provider has revoked all keys, or has none yet.
  return keys.filter(isAsymmetric).map(forVerifying);
}

/** A published key may also list `sign`, for which the runtime cannot import a public key. */
function forVerifying(key: JWK): JWK {
  return Array.isArray(key.key_ops) && key.key_ops.includes("verify") ? { ...key, key_ops: ["verify"] } : key;
}

function isAsymmetric(key: unknown): key is JWK {
  return isObject(key) && (key["kty"] === "RSA" || key["kty"] === "EC" || key["kty"] === "OKP");
}
