import { dnsHostsOf, type Config, type Implication } from "./config.ts";
import { isLoopback } from "./network.ts";

/** The switches that other settings turn on. A written switch stays as it is, also if it is `false`. */
export function implicationsOf(config: Config): readonly Implication[] {
  return Object.entries(requestsOf(config)).flatMap(([setting, requests]) => {
    const by = Object.keys(requests).find((key) => requests[key] === true);
    return by === undefined || config.writtenKeys.includes(setting) ? [] : [{ setting, by }];
  });
}

/** What the log and `config validate` name: the implied switches, and DNS on loopback beside an API that is not. */
export function impliedProtections(config: Config): readonly Implication[] {
  const { dns, hosts, implications } = config;
  const isDnsLimited = dns.port.value !== 0 && dns.hosts.length === 0 && dnsHostsOf(config).every(isLoopback);
  if (!isDnsLimited || hosts.every(isLoopback)) return implications;
  return [...implications, { setting: "dns.host", by: "tls.client_auth" }];
}

/** The sentence that the log and `config validate` print. */
export function implicationText({ setting, by }: Implication): string {
  if (setting === "dns.host")
    return `DNS listens only on loopback, because it cannot check ${by}: set ${setting} to serve other hosts`;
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
