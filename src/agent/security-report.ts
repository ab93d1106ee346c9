import { createHash } from "node:crypto";
import type { Context } from "../app/index.ts";
import { inTime } from "../base/index.ts";
import { implicationText, impliedProtections, securityFindings, type Config, type Finding } from "../config/index.ts";
import { readAuthority } from "../pki/index.ts";
import type { StartOptions } from "./start-options.ts";

/** Some findings depend on files, which may change. They are read again only on request. */
const CACHE_MS = 5000;
/** With a slower disk, a request gets the previous findings. */
const READ_MS_MAX = 100;

type Options = Pick<StartOptions, "config" | "clock" | "polls" | "logger" | "isDev" | "findings">;

/** Logs the implied protections, and the findings about this agent's configuration. Returns the findings for the status. */
export function startSecurityReport({
  config,
  clock,
  polls,
  logger,
  isDev,
  findings: find,
}: Options): Context["security"] {
  for (const implication of impliedProtections(config)) logger.info(implicationText(implication));
  let findings: readonly Finding[] = [];
  const read = (): readonly Finding[] => find?.(config) ?? securityFindings(config, { isDev, configFiles: [] });
  const reads = polls.follow(undefined, read, (found) => {
    const before = findings;
    findings = found;
    for (const { code, setting, message } of findings)
      if (!before.some((one) => one.setting === setting && one.message === message))
        logger.warn(`Insecure configuration: ${setting} ${message}`, { code });
  });
  const { acl, tls, raft } = config;
  const settings = {
    "acl.enabled": String(acl.isEnabled),
    "acl.default_policy": acl.isEnabled && !acl.isAllowedByDefault ? "deny" : "allow",
    "acl.status_needs_admin": String(acl.isEnabled && acl.isStatusForAdmins),
    "tls.enabled": String(tls.isEnabled),
    "tls.client_auth": tls.isEnabled && tls.areClientsChecked ? "require" : "off",
    "raft.tls.enabled": String(raft.tls.isEnabled),
  };
  let last = { at: clock.now(), done: Promise.resolve() };
  return async () => {
    if (clock.now() - last.at >= CACHE_MS)
      last = { at: clock.now(), done: inTime(clock, clock.now() + READ_MS_MAX, reads.run(), undefined) };
    await last.done;
    return { settings: { ...settings, ...credentialsOf(config) }, findings };
  };
}

/** Names for the current CA and join token, by which the status finds a server that a rotation has missed. */
function credentialsOf({ autoTls, raft }: Config): Readonly<Record<string, string>> {
  const authority = autoTls.caKey === "" ? undefined : readAuthority(autoTls.ca, autoTls.caKey);
  if (authority?.ok !== true) return {};
  const digest = createHash("sha256").update(raft.joinTokens[0] ?? "");
  return {
    "auto_tls.ca": authority.value.root.subject.replace(/^CN=/, ""),
    "raft.join_tokens": `token ${digest.digest("hex").slice(0, 4)}`,
  };
}
