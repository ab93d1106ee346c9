export { PUBLIC_JOIN_TOKEN } from "./client-agent-settings.ts";
export { isCertificateName } from "./auto-tls-settings.ts";
export { readBackupKeys, type BackupKeys } from "./backup-keys.ts";
export { BUCKET_PLACEHOLDER, parseBackupUrl, type BackupLocation } from "./backup-url.ts";
export { dnsHostsOf, isAclUndecided, setOwnAddress, type Config, type TlsPaths } from "./config.ts";
export { misspeltCliVariables, misspeltSettingVariables } from "./environment.ts";
export { implicationText, impliedProtections } from "./implications.ts";
export { parseJoinSource, withoutArguments, type JoinSource } from "./join-source.ts";
export { loadConfig } from "./load-config.ts";
export { localHttpsApi } from "./local-api.ts";
export { availableMemoryBytes, isOvercommitStrict, memoryFor } from "./memory.ts";
export { certificatesIn, readCertificates, readPrivateKey } from "./pem-file.ts";
export { parseDuration } from "./quantities.ts";
export { redact } from "./redact.ts";
export { applyReload, reloadProblem } from "./reload.ts";
export { readS3Credentials, type S3Credentials } from "./s3-credentials.ts";
export { flagOf, variableOf, type ConfigError, type Setting } from "./setting.ts";
export { settingsBySection } from "./sections.ts";
export { datacenterProblem, SETTINGS } from "./settings.ts";
export type { Sources } from "./sources.ts";
export { suggestion } from "../base/index.ts";
export { fetchWithSystemCas } from "./system-cas.ts";
export {
  decodeText,
  readErrorReason,
  readSingleToken,
  readTextFile,
  readTokenFile,
  userName,
  whyUnreadable,
} from "./text-file.ts";
export { auditFileProblem } from "./validate-audit.ts";
export { looksLikeHcl, looksLikeJson, parseYaml } from "./yaml-text.ts";
export * from "./network.ts";
export { securityFindings } from "./file-findings.ts";
export { joinTokenPlaceholders, type Finding } from "./findings.ts";
export { namedFiles } from "./named-files.ts";
export { serviceUserFindings } from "./service-user.ts";
