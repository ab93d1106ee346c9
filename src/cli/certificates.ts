import { readTextFile } from "../config/index.ts";
import { issueManually, type KeyPair, type ManualSubject } from "../pki/index.ts";
import { CommandFailed, valueOrFail } from "./errors.ts";

interface CertificateOptions extends ManualSubject {
  /** The files of the signing CA. */
  readonly authority: string;
  readonly authorityKey: string;
}

/** Creates a key and a certificate signed by the CA. @throws CommandFailed */
export async function issueCertificate({ authority, authorityKey, ...subject }: CertificateOptions): Promise<KeyPair> {
  const ca = { certificate: valueOrFail(readTextFile(authority)), key: valueOrFail(readTextFile(authorityKey)) };
  const issued = await issueManually(ca, subject);
  if (issued.ok) return issued.value;
  if (issued.error.kind === "expired")
    throw new CommandFailed(`${authority} expired at ${issued.error.at.toISOString()}: create a new CA first`);
  const messages = {
    "no-certificate": `${authority} is not a certificate: pass the CA certificate with --ca`,
    "no-key": `${authorityKey} is not an unencrypted RSA, ECDSA or Ed25519 private key: pass the CA's key with --ca-key`,
    "other-key": `${authorityKey} is not the key of ${authority}: pass the matching key with --ca-key`,
  };
  throw new CommandFailed(messages[issued.error.kind]);
}
