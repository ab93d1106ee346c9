import { err, ok, shellWord, type Result } from "../base/index.ts";
import { readCall } from "../disk/index.ts";
import { decodeText, named, readTextFile } from "./text-file.ts";

/** Reads one or more PEM certificates. The error names the file and its actual format. */
export function readCertificates(path: string, source?: string): Result<string, string> {
  return readPem({ path, source }, "certificate");
}

/** Certificates that a flag or variable holds in place of a file's name. The error names `source`, not the text. */
export function certificatesIn(text: string, source: string): Result<string, string> {
  const pem = rewrap(text);
  const begun = pem.split("-----BEGIN CERTIFICATE-----").length - 1;
  if (begun === 0) return err(`${source} contains no PEM certificate`);
  const intact = Array.from(pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g)).filter(
    ([, body = ""]) => sequenceIn(Buffer.from(body, "base64")) !== undefined,
  );
  if (intact.length < begun) return err(`${source} contains an incomplete certificate: copy all its lines, in quotes`);
  return ok(intact.map(([block]) => `${block}\n`).join(""));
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
  const form = guessFormat(path);
  return text.ok || form !== undefined ? err(`${named(path, source)} contains no PEM ${kind}${form ?? ""}`) : text;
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

/** Guesses the format of a file that is not PEM, for the error message. */
function guessFormat(path: string): string | undefined {
  let bytes: Uint8Array;
  try {
    bytes = readCall("readFile", path);
  } catch {
    return undefined;
  }
  if (bytes.length === 0) return ": it is empty";
  const body = sequenceIn(bytes);
  if (body === undefined) return decodeText(bytes).ok ? "" : undefined;
  // PKCS#12 begins with its version, the number 3.
  return body.subarray(0, 3).join() === "2,1,3"
    ? `: it is PKCS#12, which openssl pkcs12 -in ${shellWord(path)} -nodes -out NEW.pem converts`
    : `: it is DER, which openssl x509 or openssl pkey with -inform der converts`;
}

/** The content, if the bytes are a single DER sequence. */
function sequenceIn(bytes: Uint8Array): Uint8Array | undefined {
  const [tag, first = 0] = bytes;
  const lengthSize = first < 0x80 ? 0 : first - 0x80;
  const length =
    lengthSize === 0 ? first : bytes.subarray(2, 2 + lengthSize).reduce((sum, byte) => sum * 256 + byte, 0);
  const body = bytes.subarray(2 + lengthSize);
  return tag === 0x30 && body.length === length ? body : undefined;
}
