import {
  auditFileProblem,
  namedFiles,
  readSingleToken,
  readTokenFile,
  serviceUserFindings,
  whyUnreadable,
  type Config,
  type ConfigError,
  type Finding,
} from "../config/index.ts";
import { certificateProblems } from "../transport/index.ts";
import { tlsPorts } from "./certificates.ts";
import { loadTlsFiles } from "./tls-files.ts";

export interface FileValidation {
  /** The agent would not start. The source is a setting's key. */
  readonly errors: readonly ConfigError[];
  readonly warnings: readonly Finding[];
}

/**
 * Loads the certificates and tokens as an agent would. A file that this user cannot open is only a warning: the
 * configuration may be meant for another host or user.
 */
export function validateFiles(config: Config, configFiles: readonly string[], now: number): FileValidation {
  const errors: ConfigError[] = [];
  const warnings = [...serviceUserFindings(config, configFiles)];
  const audit = auditFileProblem(config);
  if (audit?.isCertain === true) errors.push({ source: "audit.file", message: audit.message });
  else if (audit !== undefined)
    warnings.push({ code: "unchecked_file", setting: "audit.file", message: audit.message });
  const unopened = new Set<string>();
  for (const { setting, path } of namedFiles(config, [])) {
    const why = whyUnreadable(path);
    const token = why === undefined ? TOKEN_READERS.get(setting)?.(path) : undefined;
    const message =
      why === undefined ? undefined : `names ${path}, which cannot be read here: ${why}. The agent will need it`;
    if (message !== undefined) {
      unopened.add(path);
      warnings.push({ code: "unchecked_file", setting, message });
    } else if (token?.ok === false)
      warnings.push({ code: "invalid_token_file", setting, message: `is invalid: ${token.error}` });
  }
  for (const { key, paths, uses, isCopy } of tlsPorts(config)) {
    if ((paths.certFile === "" && paths.caFile === "") || isCopy?.() === true) continue;
    if ([paths.caFile, paths.certFile, paths.keyFile].some((path) => unopened.has(path))) continue;
    const [loaded, setting] = [loadTlsFiles(paths, { ca: "", cert: "", key: "" }), `${key}.cert_file`];
    if (!loaded.ok) errors.push({ source: key, message: loaded.error });
    // Without its own, etcd's port has the certificate of the HTTP port.
    if (key === "etcd" && config.etcd.certFile === "") continue;
    for (const why of loaded.ok ? certificateProblems(loaded.value.material, { now, uses }) : [])
      warnings.push({ code: "rejected_certificate", setting, message: `will be rejected by peers or clients: ${why}` });
  }
  return { errors, warnings };
}

/** Loading the configuration has already rejected those of these files without which the agent does not start. */
const TOKEN_READERS = new Map<string, typeof readTokenFile | typeof readSingleToken>([
  ["raft.join_token_file", readTokenFile],
  ["agents.join_token_file", readTokenFile],
  ["etcd.certificate_tokens", readSingleToken],
]);
