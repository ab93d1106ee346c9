import { truthOf, type Result } from "../base/index.ts";
import { readBackupKeys } from "./backup-keys.ts";
import { endpointProblem, parseBackupUrl } from "./backup-url.ts";
import type { Config } from "./config.ts";
import { readCertificates } from "./pem-file.ts";
import type { RawValue } from "./raw-value.ts";
import { readS3Credentials } from "./s3-credentials.ts";

type Report = (key: string, message: string, related?: readonly string[]) => void;

/** Its errors show neither URL, as one may contain a password. `isChecked`: whether to load a file. */
export function checkBackup({ backup, isClient }: Config, report: Report, isChecked: (path: string) => boolean): void {
  if (isClient) return;
  // Every later message about the file would show the key.
  if (backup.keyFile.includes("AGE-SECRET-KEY-")) {
    report("backup.key_file", "is a key, not the name of a file: set backup.key instead");
    return;
  }
  if (backup.url === "") {
    // With these, new servers would serve an empty store, even if the empty URL is the operator's choice.
    if (backup.isRestoredOnBootstrap) report("backup.restore_on_bootstrap", "needs backup.url", ["backup.url"]);
    if (backup.isReadOnly) report("backup.read_only", "needs backup.url", ["backup.url"]);
    return;
  }
  const location = parseBackupUrl(backup.url);
  if (!location.ok) report("backup.url", location.error);
  checkKeys(backup, report, isChecked);
  if (location.ok && location.value.kind === "s3") checkS3(backup.s3, report, isChecked);
}

/** Rejects backup settings without a store. A URL that is written as empty turns the backup off. */
export function checkIdleBackupSettings(
  { isClient }: Config,
  rawValues: ReadonlyMap<string, RawValue>,
  report: Report,
): void {
  if (isClient || rawValues.has("backup.url")) return;
  // `checkBackup` reports these.
  const reported = ["backup.restore_on_bootstrap", "backup.read_only"];
  for (const [key, { texts }] of rawValues) {
    const text = texts.join("");
    if (key.startsWith("backup.") && !reported.includes(key) && text !== "" && truthOf(text) !== false)
      report(key, "has no effect, and nothing would be backed up: set backup.url, or remove it", ["backup.url"]);
  }
}

function checkKeys(backup: Config["backup"], report: Report, isChecked: (path: string) => boolean): void {
  const { keys, keyFile, isEncrypted } = backup;
  const related = ["backup.key", "backup.key_file", "backup.encrypt"];
  const key = keyFile === "" ? "backup.key" : "backup.key_file";
  if (keyFile === "" && keys.length === 0) {
    const message = "needs a key: set backup.key_file to a file of konsul backup keygen, or backup.encrypt to false";
    if (isEncrypted) report("backup.url", message, related);
  } else if (!isEncrypted) report("backup.encrypt", `is false, but ${key} is set: remove one of the two`, related);
  else if (keyFile !== "" && keys.length > 0) report(key, "conflicts with backup.key: remove one of the two");
  else if (keyFile === "" || isChecked(keyFile)) reportFailure(report, key, readBackupKeys(backup));
}

function checkS3(s3: Config["backup"]["s3"], report: Report, isChecked: (path: string) => boolean): void {
  const { endpoint, caFile, credentialsFile, credentials, serverSideEncryption, kmsKeyId } = s3;
  const problem = endpoint === "" ? undefined : endpointProblem(endpoint);
  if (problem !== undefined) report("backup.s3.endpoint", problem);
  if (caFile !== "" && /^http:/i.test(endpoint))
    report("backup.s3.ca_file", "has no effect, because backup.s3.endpoint is plain HTTP: use https://, or remove it");
  else if (isChecked(caFile)) reportFailure(report, "backup.s3.ca_file", readCertificates(caFile));
  if (credentialsFile !== "" && credentials === "aws")
    report("backup.s3.credentials_file", "conflicts with backup.s3.credentials: aws: remove one of the two");
  else if (isChecked(credentialsFile))
    reportFailure(report, "backup.s3.credentials_file", readS3Credentials(credentialsFile, {}));
  if (kmsKeyId !== "" && !serverSideEncryption.startsWith("aws:kms"))
    report("backup.s3.kms_key_id", "needs backup.s3.server_side_encryption: aws:kms or aws:kms:dsse");
}

function reportFailure(report: Report, key: string, loaded: Result<unknown, string>): void {
  if (!loaded.ok) report(key, loaded.error);
}
