import type * as x509Library from "@peculiar/x509";

export type X509 = typeof x509Library;

export const P256 = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

/** A subject alternative name. */
export interface Name {
  readonly type: "dns" | "ip" | "url";
  readonly value: string;
}

/** Loaded at first use: only a process that signs certificates needs it. */
export async function x509Of(): Promise<X509> {
  // The library's dependency injection needs this loaded first.
  await import("reflect-metadata");
  return import("@peculiar/x509");
}

export function newSerial(): string {
  // The first bit must be 0, or the number would be negative.
  return `4${Buffer.from(crypto.getRandomValues(new Uint8Array(16)))
    .toString("hex")
    .slice(1)}`;
}

/** Tools derive key identifiers differently, so it is copied from the CA certificate (RFC 5280, 4.2.1.1). */
export function authorityIdentifier(x509: X509, ca: x509Library.X509Certificate): readonly x509Library.Extension[] {
  const found = ca.getExtension(x509.SubjectKeyIdentifierExtension);
  return found === null ? [] : [new x509.AuthorityKeyIdentifierExtension(found.keyId)];
}
