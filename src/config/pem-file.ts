import { err, ok, shellWord, type Result } from "../base/index.ts";
import { named, readTextFile, whyUnreadable } from "./text-file.ts";

/** Loaded at first use, as it would slow the start of every command. */
declare function require(name: "node:crypto"): typeof import("node:crypto");

/** Reads one or more PEM certificates. The error names the file. */
export function readCertificates(path: string, source?: string): Result<string, string> {
  return readPem({ path, source }, "certificate");
}

/** Certificates that a flag or variable holds in place of a file's name. The error names `source`, not the text. */
export function certificatesIn(text: string, source: string): Result<string, string> {
  const pem = rewrap(text);
  const begun = pem.split("-----BEGIN CERTIFICATE-----").length - 1;
  if (begun === 0) return err(`${source} contains no PEM certificate`);
  const intact = Array.from(
    pem.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g),
    ([block]) => block,
  ).filter(isCertificate);
  if (intact.length < begun) return err(`${source} contains an incomplete certificate: copy all its lines, in quotes`);
  return ok(intact.map((block) => `${block}\n`).join(""));
}

/** Reads a private key in PEM. The file may also contain certificates. */
export function readPrivateKey(path: string, source?: string): Result<string, string> {
  const pem = readPem({ path, source }, "private key");
  if (!pem.ok || !/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(pem.value)) return pem;
  return err(
    `The private key in ${named(path, source)} is encrypted: openssl pkey -in ${shellWord(path)} -out NEW.pem decrypts it`,
  );
}

function readPem(
  { path, source }: { readonly path: string; readonly source: string | undefined },
  kind: "certificate" | "private key",
): Result<string, string> {
  const text = readTextFile(path, source);
  const label = kind === "certificate" ? "CERTIFICATE" : "PRIVATE KEY";
  if (text.ok && text.value.includes(`${label}-----`)) return ok(rewrap(text.value));
  if (!text.ok && whyUnreadable(path) !== undefined) return text;
  const remedy = text.ok ? "" : ": save it as UTF-8, or if it is DER or PKCS#12, convert it with openssl";
  return err(`${named(path, source)} contains no PEM ${kind}${remedy}`);
}

/** Environment variables and web forms turn newlines into spaces or `\n`, but the TLS library needs lines. */
export function rewrap(pem: string): string {
  return pem.replaceAll(
    /(-----BEGIN [A-Z0-9 ]+-----)([A-Za-z0-9+/=\s\\]+)(-----END [A-Z0-9 ]+-----)/g,
    (_, begin: string, body: string, end: string) => {
      const lines = body.replaceAll(/\\n|\s/g, "").match(/.{1,64}/g) ?? [];
      return [begin, ...lines, end, ""].join("\n");
    },
  );
}

function isCertificate(pem: string): boolean {
  try {
    return new (require("node:crypto").X509Certificate)(pem).raw.length > 0;
  } catch {
    return false;
  }
}
