import { AUDIT } from "./audit-settings.ts";
import { AUTO_TLS } from "./auto-tls-settings.ts";
import { AUTOPILOT } from "./autopilot-settings.ts";
import { BACKUP } from "./backup-settings.ts";
import { AGENTS, IS_CLIENT, MACHINE } from "./client-agent-settings.ts";
import { DNS } from "./dns-settings.ts";
import {
  choice,
  duration,
  flag,
  integer,
  list,
  mapped,
  optional,
  pairs,
  path,
  ratio,
  size,
  text,
  withOrigin,
} from "./kinds.ts";
import { LIMITS } from "./limit-settings.ts";
import { ipVersion } from "./network.ts";
import { DATA_DIR, HEARTBEAT_TIMEOUT, RAFT } from "./raft-settings.ts";
import type { Setting } from "./setting.ts";
import { readSingleToken } from "./text-file.ts";
import { API_TLS } from "./tls-settings.ts";

const DAY_MS = 86_400_000;

const HAS_ACL = flag({
  key: "acl.enabled",
  default: "false",
  help: "require a token with permissions for every request; implied by a configured token, or by acl.default_policy: deny",
});

const INITIAL_TOKEN_FILE = path({
  key: "acl.initial_management_token_file",
  help: "file with the secret of the bootstrap token",
});

/** Reads the token in a file; empty if that fails. `validateConfig` reports the reason. */
function tokenIn(file: string): string {
  const token = file === "" ? undefined : readSingleToken(file);
  return token?.ok === true ? token.value : "";
}

function tokenHashProblem(hash: string): string | undefined {
  if (hash === "") return undefined;
  if (!/^sha256:[0-9a-fA-F]{64}$/.test(hash)) return "must be sha256: and 64 hex digits";
  // What a script computes from an unset variable.
  return hash.toLowerCase() === `sha256:${Bun.CryptoHasher.hash("sha256", "", "hex")}`
    ? "must not be the hash of an empty secret"
    : undefined;
}

/** All settings in the shape of `Config`, in the order of the help and the reference. */
export const SETTING_TREE = {
  hosts: mapped(
    list({
      key: "host",
      default: "127.0.0.1",
      help: "listen addresses of the HTTP API; repeatable, or comma-separated",
    }),
    // In a URL an IPv6 address has brackets, so users write them here, too.
    (hosts): readonly string[] => [...new Set(hosts.map((host) => host.replace(/^\[(.*)\]$/, "$1")))],
  ),
  port: integer({ key: "port", default: "8888", max: 65_535, help: "port of the HTTP API; 0: any free port" }),
  /** Empty: host and port. */
  httpAdvertiseAddress: text({
    key: "http_advertise_addr",
    help: "HOST:PORT at which peers and clients reach the HTTP API",
  }),
  dataDir: DATA_DIR,
  datacenter: withOrigin(
    text({
      key: "datacenter",
      default: "dc1",
      check: datacenterProblem,
      help: "name of the cluster in the web UI, Consul's API and DNS; must be the same on all nodes",
    }),
  ),
  /** Empty: none. */
  nodeIp: text({
    key: "node_ip",
    check: (address) => (ipVersion(address) === 0 ? "must be an IP address" : undefined),
    help: "IP address that DNS returns for this server if it advertises a name; unset: a CNAME to that name",
  }),
  nodeMeta: pairs({
    key: "node_meta",
    check: metadataProblem,
    help: "node metadata for Consul's API, as NAME=TEXT; repeatable, or comma-separated",
  }),
  logLevel: choice({
    key: "log_level",
    isReloadable: true,
    default: "info",
    choices: ["debug", "info", "warn", "error"],
    synonyms: new Map([
      ["trace", "debug"],
      ["warning", "warn"],
      ["err", "error"],
    ] as const),
    help: "minimum level of log messages",
  }),
  logFormat: choice({
    key: "log_format",
    default: "text",
    choices: ["text", "json"],
    help: "format of log messages",
  }),
  isInsecure: flag({
    key: "insecure",
    default: "false",
    help: "allow listening on non-loopback addresses without ACLs, join tokens or certificates",
  }),
  followerWrites: choice({
    key: "follower_writes",
    isReloadable: true,
    default: "forward",
    choices: ["redirect", "forward"],
    help: "how a follower handles a write: forward it to the leader, or redirect the client there",
  }),
  services: {
    /** 0: none. */
    ttlMs: duration({
      key: "service_ttl",
      isReloadable: true,
      default: "0s",
      max: DAY_MS,
      help: "default TTL of service instances; 0: no TTL",
    }),
    /** 0: never; undefined: 10 TTLs. */
    deregisterAfterMs: optional(
      duration({
        key: "deregister_after",
        isReloadable: true,
        max: 366 * DAY_MS,
        help: "default time without a heartbeat after which a service instance is deregistered; unset: 10 TTLs; 0: never",
      }),
    ),
  },
  checks: {
    /** Networks in the form that `parseNetwork` reads. */
    allow: list({
      key: "checks.allow",
      isReloadable: true,
      default: "",
      defaultInDev: "127.0.0.0/8,::1/128",
      help: "networks that health checks may connect to, such as 10.0.0.0/8; empty: network checks are disabled. A client agent may always check its own machine; --dev allows loopback",
    }),
    hasScripts: flag({
      key: "checks.scripts",
      isReloadable: true,
      default: "false",
      help: "enable script checks on this machine; any token that can register a service can then run commands here",
    }),
    commands: list({
      key: "checks.commands",
      isReloadable: true,
      // Commands contain commas, and sometimes passwords.
      isSecret: true,
      default: "",
      help: 'commands that script checks may run even without checks.scripts, each as a JSON list such as ["/bin/check", "-v"]',
    }),
    usesAgentTls: flag({
      key: "checks.agent_tls",
      default: "false",
      help: "health checks present the certificate of raft.tls or auto_tls, and trust only its CA; whoever may register a check can then use that certificate",
    }),
  },
  acl: {
    isEnabled: HAS_ACL,
    isAllowedByDefault: mapped(
      choice({
        key: "acl.default_policy",
        default: "deny",
        choices: ["deny", "allow"],
        help: "decision for a request that no rule covers",
      }),
      (word) => word === "allow",
    ),
    staleMsMax: duration({
      key: "acl.max_stale",
      default: "30s",
      min: 1000,
      max: DAY_MS,
      help: "an agent whose state is older than this serves only operators' requests; at a client agent without a leader, only if it is set there",
    }),
    isMetricsPublic: flag({
      key: "http.metrics_public",
      default: "true",
      computeDefault: (of) => !of(HAS_ACL),
      help: "serve /metrics without a token; unset: true unless acl.enabled",
    }),
    isStatusForAdmins: flag({
      key: "acl.status_needs_admin",
      default: "false",
      help: "the cluster's status needs cluster:admin instead of cluster:read; set it on all servers",
    }),
    /** Empty: none. */
    initialManagementToken: text({
      key: "acl.initial_management_token",
      computeDefault: (of) => tokenIn(of(INITIAL_TOKEN_FILE)),
      isSecret: true,
      help: "secret of the bootstrap token, which has all permissions; created when the cluster starts without tokens",
    }),
    initialManagementTokenFile: INITIAL_TOKEN_FILE,
    /** Empty: none. */
    initialManagementTokenHash: text({
      key: "acl.initial_management_token_hash",
      // The secret itself may be put here by mistake, and a weak one can be guessed from its hash.
      isSecret: true,
      check: tokenHashProblem,
      help: "in place of the bootstrap token's secret, its SHA-256 hash: sha256: and 64 hex digits",
    }),
    hasInitialPolicies: flag({
      key: "acl.initial_policies",
      default: "false",
      help: "create the policies read-only, daily-work, operator, monitoring and backup together with the configured bootstrap token",
    }),
  },
  tls: API_TLS,
  autoTls: AUTO_TLS,
  hasUi: flag({ key: "http.ui", isReloadable: true, default: "true", help: "serve the web UI at /ui" }),
  hasSwagger: flag({
    key: "http.swagger",
    isReloadable: true,
    default: "true",
    help: "serve the OpenAPI document and Swagger UI at /swagger",
  }),
  corsOrigins: list({
    key: "http.cors_origins",
    isReloadable: true,
    default: "",
    help: "origins allowed to call the API from a browser (CORS); * for all",
  }),
  /** Requests per second for each client address; 0: no limit. */
  rateLimit: integer({
    key: "http.rate_limit",
    isReloadable: true,
    default: "0",
    help: "requests per second for each client address, not counting heartbeats, check results and session renewals; 0: no limit",
  }),
  consul: {
    /** 0: off. */
    port: integer({
      key: "consul.port",
      default: "0",
      max: 65_535,
      help: "a second port for the HTTP API, for clients that expect Consul's 8500; 0: off",
    }),
  },
  etcd: {
    /** 0: off. */
    port: integer({
      key: "etcd.port",
      default: "0",
      max: 65_535,
      help: "port of etcd's API, usually 2379; must be the same on all servers; 0: off",
    }),
    clientAuth: choice({
      key: "etcd.client_auth",
      default: "inherit",
      choices: ["inherit", "optional", "require"],
      help: "client certificates on etcd.port alone: optional verifies one that is presented; inherit: as tls.client_auth",
    }),
    caFile: path({
      key: "etcd.ca_file",
      isReloadable: true,
      default: "",
      help: "with etcd.client_auth: CA certificates for verifying clients on etcd.port; unset: tls.ca_file",
    }),
    certFile: path({
      key: "etcd.cert_file",
      isReloadable: true,
      default: "",
      help: "with tls.enabled: certificate for etcd.port alone; unset: that of the API",
    }),
    keyFile: path({ key: "etcd.key_file", isReloadable: true, default: "", help: "private key of etcd.cert_file" }),
    certificateTokenFiles: pairs({
      key: "etcd.certificate_tokens",
      help: "NAME=FILE: on etcd.port, a client certificate with this common name stands for the token in this file",
    }),
  },
  dns: DNS,
  isClient: IS_CLIENT,
  raft: RAFT,
  agents: AGENTS,
  machine: MACHINE,
  limits: LIMITS,
  ...AUDIT,
  history: {
    keptMs: duration({
      key: "history.keep",
      default: "168h",
      max: 366 * DAY_MS,
      help: "retention of the history on this server: past values of keys, and who changed what; 0: no history",
    }),
    bytesMax: size({
      key: "history.max_bytes",
      default: "2GiB",
      max: 2 ** 45,
      help: "maximum size of the history file; old values of keys that change often are dropped first, then the oldest changes",
    }),
    exclude: list({
      key: "history.exclude",
      isReloadable: true,
      default: "",
      help: "key prefixes whose past values this server does not retain, such as vault/; adding one erases those that it has",
    }),
  },
  health: {
    lagEntriesMax: integer({
      key: "health.max_lag_entries",
      isReloadable: true,
      default: "10000",
      max: 1e9,
      help: "maximum replication lag, in entries, at which a node is ready",
    }),
    lagMsMax: duration({
      key: "health.max_lag",
      isReloadable: true,
      default: "5s",
      min: 100,
      help: "a server that lacks committed entries is not ready if its state is older than this",
    }),
    lastContactMsMax: duration({
      key: "health.max_last_contact",
      isReloadable: true,
      computeDefault: (of) => 2 * of(HEARTBEAT_TIMEOUT),
      min: 100,
      help: "time without contact after which a peer is unreachable, or a follower is not ready; unset: twice raft.heartbeat_timeout. A peer without a connection is unreachable at once",
    }),
    recentElectionsMax: integer({
      key: "health.recent_elections",
      isReloadable: true,
      default: "3",
      min: 1,
      help: "number of leader changes in five minutes that causes a warning",
    }),
  },
  autopilot: AUTOPILOT,
  backup: BACKUP,
  snapshots: {
    sendsMax: integer({
      key: "snapshots.max_concurrent_sends",
      default: "2",
      min: 1,
      max: 16,
      help: "maximum number of concurrent snapshot transfers to other nodes",
    }),
    /** Limit for each snapshot that is sent; Infinity: no limit. */
    bytesPerSecond: mapped(
      size({
        key: "snapshots.max_bytes_per_second",
        default: "0",
        max: 2 ** 40,
        help: "rate limit of each snapshot transfer; 0: no limit",
      }),
      (bytes) => (bytes === 0 ? Infinity : bytes),
    ),
  },
  tracing: {
    isEnabled: flag({
      key: "tracing.enabled",
      default: "false",
      help: "send traces to an OpenTelemetry collector (OTEL_TRACES_EXPORTER=otlp)",
    }),
    endpoint: text({
      key: "tracing.endpoint",
      default: "http://127.0.0.1:4318/v1/traces",
      help: "OTLP/HTTP URL of the collector's trace receiver (OTEL_EXPORTER_OTLP_ENDPOINT)",
    }),
    sampleRatio: ratio({
      key: "tracing.sample_ratio",
      default: "1",
      help: "fraction of new traces that is sampled, 0 to 1; a client's sampling decision takes precedence (OTEL_TRACES_SAMPLER)",
    }),
  },
};

/** A tree of settings. */
export interface Section {
  readonly [name: string]: Section | Setting;
}

export function isSetting(part: Section | Setting): part is Setting {
  return typeof part["read"] === "function";
}

function settingsOf(section: Section): readonly Setting[] {
  return Object.values(section).flatMap((part) => (isSetting(part) ? [part] : settingsOf(part)));
}

export const SETTINGS: readonly Setting[] = settingsOf(SETTING_TREE);

const PAIRS_MAX = 64;

const TEXT_LENGTH_MAX = 512;

/** Validates node metadata by Consul's rules. Returns the error, if any. */
function metadataProblem(metadata: Readonly<Record<string, string>>): string | undefined {
  const all = Object.entries(metadata);
  if (all.length > PAIRS_MAX) return `must have at most ${PAIRS_MAX} pairs`;
  for (const [name, value] of all) {
    if (!/^(?!consul-)[A-Za-z0-9_-]{1,128}$/.test(name))
      return `must have names of 1 to 128 of the characters A-Z a-z 0-9 _ - that do not begin with consul-: "${name}" is invalid`;
    if (value.length > TEXT_LENGTH_MAX)
      return `must have values of at most ${TEXT_LENGTH_MAX} characters: the value of ${name} is longer`;
  }
  return undefined;
}

/** Why this cannot be the name of a cluster; undefined: it can. */
export function datacenterProblem(name: string): string | undefined {
  return /^[A-Za-z0-9_-]{1,64}$/.test(name) ? undefined : "must be 1 to 64 of the characters A-Z a-z 0-9 _ -";
}
