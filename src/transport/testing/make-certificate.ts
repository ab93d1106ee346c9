import type * as X509 from "@peculiar/x509";

await import("reflect-metadata");
const x509 = await import("@peculiar/x509");

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

export interface Made {
  readonly certificate: X509.X509Certificate;
  readonly keys: CryptoKeyPair;
  readonly cert: string;
  readonly key: string;
}

/** Signed by `issuer`; undefined: by itself. `keys`: those of an earlier certificate, which this one renews. */
export async function make(
  name: string,
  issuer: Made | undefined,
  names: X509.JsonGeneralNames = [],
  {
    days = 1,
    uses = [],
    keys: given,
    beginsInDays = -1 / 1440,
  }: {
    readonly days?: number;
    readonly uses?: readonly string[];
    readonly keys?: CryptoKeyPair;
    readonly beginsInDays?: number;
  } = {},
): Promise<Made> {
  const keys = given ?? (await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: "01",
    subject: `CN=${name}`,
    issuer: issuer === undefined ? `CN=${name}` : issuer.certificate.subject,
    notBefore: new Date(Date.now() + beginsInDays * 86_400_000),
    notAfter: new Date(Date.now() + days * 86_400_000),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    extensions: [
      new x509.BasicConstraintsExtension(names.length === 0, undefined, true),
      ...(uses.length === 0 ? [] : [new x509.ExtendedKeyUsageExtension([...uses])]),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
    ],
  });
  const key = x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
  return { certificate, keys, cert: certificate.toString("pem"), key };
}
