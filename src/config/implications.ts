import type { Config, Implication } from "./config.ts";

/** The switches that other settings turn on. A written switch stays as it is, also if it is `false`. */
export function implicationsOf(config: Config): readonly Implication[] {
  return Object.entries(requestsOf(config)).flatMap(([setting, requests]) => {
    const by = Object.keys(requests).find((key) => requests[key] === true);
    return by === undefined || config.writtenKeys.includes(setting) ? [] : [{ setting, by }];
  });
}

/** The sentence that the log and `config validate` print. */
export function implicationText({ setting, by }: Implication): string {
  return `${setting} is on, because ${by} is set`;
}

/** The settings that can ask for each switch, and whether they do. Those that only tune a protection are not listed. */
function requestsOf(config: Config): Readonly<Record<string, Readonly<Record<string, boolean>>>> {
  const { tls, raft, autoTls, acl, etcd, auditFile, writtenKeys } = config;
  return {
    "tls.enabled": {
      "tls.cert_file": tls.certFile !== "",
      "tls.key_file": tls.keyFile !== "",
      "tls.client_auth": tls.areClientsChecked,
    },
    "raft.tls.enabled": {
      auto_tls: autoTls.isEnabled,
      "raft.tls.cert_file": raft.tls.certFile !== "",
      "raft.tls.key_file": raft.tls.keyFile !== "",
      "raft.tls.ca_file": raft.tls.caFile !== "",
    },
    "acl.enabled": {
      "acl.initial_management_token_file": acl.initialManagementTokenFile !== "",
      "acl.initial_management_token": acl.initialManagementToken !== "",
      "acl.initial_management_token_hash": acl.initialManagementTokenHash !== "",
      "acl.default_policy": writtenKeys.includes("acl.default_policy") && !acl.isAllowedByDefault,
      "etcd.certificate_tokens": Object.keys(etcd.certificateTokenFiles).length > 0,
    },
    "audit.enabled": {
      "audit.file": auditFile !== "",
      "audit.max_bytes": writtenKeys.includes("audit.max_bytes"),
    },
  };
}
