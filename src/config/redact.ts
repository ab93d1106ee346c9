import type { Config } from "./config.ts";
import { withoutArguments } from "./join-source.ts";

/** The configuration without secrets, for logs and support bundles. */
export function redact(config: Config): Config {
  const endpoint = withoutPassword(config.tracing.endpoint);
  const initialManagementToken = config.acl.initialManagementToken === "" ? "" : "(secret)";
  const initialManagementTokenHash = config.acl.initialManagementTokenHash === "" ? "" : "(secret)";
  return {
    ...config,
    checks: { ...config.checks, commands: hidden(config.checks.commands) },
    acl: { ...config.acl, initialManagementToken, initialManagementTokenHash },
    autoTls: { ...config.autoTls, caKey: config.autoTls.caKey === "" ? "" : "(secret)" },
    backup: {
      ...config.backup,
      keys: hidden(config.backup.keys),
      s3: { ...config.backup.s3, endpoint: withoutPassword(config.backup.s3.endpoint) },
    },
    raft: {
      ...config.raft,
      joinAddresses: config.raft.joinAddresses.map(withoutArguments),
      joinTokens: hidden(config.raft.joinTokens),
    },
    agents: { ...config.agents, joinTokens: hidden(config.agents.joinTokens) },
    tracing: { ...config.tracing, endpoint },
  };
}

function hidden(secrets: readonly string[]): readonly string[] {
  return secrets.map(() => "(secret)");
}

/** Redacts a URL's credentials, query and fragment, which may contain tokens. It errs towards hiding too much. */
export function withoutPassword(url: string): string {
  return url.replace(/\/\/.*@/s, "//(secret)@").replace(/([?#]).*$/s, "$1(secret)");
}
