import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { P256 } from "./x509.ts";

export interface NewKey {
  /** PEM. */
  readonly privateKey: string;
  /** SubjectPublicKeyInfo in DER. */
  readonly publicKey: Uint8Array;
}

export function newKey(): NewKey {
  return generateKeyPairSync("ec", {
    namedCurve: "P-256",
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "der" },
  });
}

export function isP256({ asymmetricKeyDetails }: KeyObject): boolean {
  return asymmetricKeyDetails?.namedCurve === "prime256v1";
}

/** A caller's public key, encoded anew so that no other byte of the caller's is signed. Undefined: it is no P-256 key. */
export function readPublicKey(der: Uint8Array): Uint8Array | undefined {
  try {
    const key = createPublicKey({ key: Buffer.from(der), type: "spki", format: "der" });
    return isP256(key) ? key.export({ type: "spki", format: "der" }) : undefined;
  } catch {
    return undefined;
  }
}

export async function signingKeyOf(pem: string, algorithm: { readonly name: string } = P256): Promise<CryptoKey> {
  const der = new Uint8Array(createPrivateKey(pem).export({ type: "pkcs8", format: "der" }));
  return crypto.subtle.importKey("pkcs8", der, algorithm, false, ["sign"]);
}
