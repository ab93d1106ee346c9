import { AUTOPILOT } from "./autopilot-settings.ts";
import { DNS } from "./dns-settings.ts";
import { choice, duration, flag, integer, list, mapped, optional, pairs, ratio, size, path, text } from "./kinds.ts";
import { LIMITS } from "./limit-settings.ts";
import { AGENTS, IS_CLIENT, MACHINE } from "./machine-settings.ts";
import { metadataProblem } from "./node-metadata.ts";
import { DATA_DIR, HEARTBEAT_TIMEOUT, RAFT } from "./raft-settings.ts";
import type { Setting } from "./setting.ts";
import { readSingleToken } from "./text-file.ts";
import { API_TLS } from "./tls-settings.ts";

const DAY_MS = 86_400_000;

const HAS_ACL = flag({ key: "acl.enabled", standard: "false", help: "every request needs a token that allows it" });

const INITIAL_TOKEN_FILE = path({
  key: "acl.initial_management_token_file",
  help: "file with this secret, instead of the secret itself",
});

/** Reads the token in a file; empty if that fails. `contradictions` reports the reason. */
function tokenIn(file: string): string {
  const token = file === "" ? undefined : readSingleToken(file);
  return token?.ok === true ? token.value : "";
}

/** All settings, at their places in `Config`, in the order of help and docs. */
export const ENTRIES = {
  hosts: mapped(
    list({
      key: "host",
      standard: "127.0.0.1",
      help: "addresses of the HTTP API; repeatable, or a comma list",
    }),
    // In a URL an IPv6 address has brackets, so people write them here, too.
    (hosts): readonly string[] => [...new Set(hosts.map((host) => host.replace(/^\[(.*)\]$/, "$1")))],
  ),
  port: integer({ key: "port", standard: "8888", max: 65_535, help: "port of the HTTP API; 0: any free one" }),
  /** Empty: host and port. */
  httpAdvertiseAddress: text({
    key: "http_advertise_addr",
    help: "HOST:PORT at which peers and clients reach the HTTP API",
  }),
  dataDir: DATA_DIR,
  datacenter: text({
    key: "datacenter",
    standard: "dc1",
    check: (name) =>
      /^[A-Za-z0-9_-]{1,64}$/.test(name) ? undefined : "must be 1 to 64 of the characters A-Z a-z 0-9 _ -",
    help: "name of the cluster on its web page, in Consul's API and in DNS; the same on all nodes",
  }),
  nodeMeta: pairs({
    key: "node_meta",
    check: metadataProblem,
    help: "NAME=TEXT that Consul's API shows with this node; repeatable, or a comma list",
  }),
  logLevel: choice({
    key: "log_level",
    isLive: true,
    standard: "info",
    choices: ["debug", "info", "warn", "error"],
    help: "lowest level that is logged",
  }),
  logFormat: choice({
    key: "log_format",
    standard: "text",
    choices: ["text", "json"],
    help: "form of the log lines",
  }),
  isInsecure: flag({
    key: "insecure",
    standard: "false",
    help: "allow an API without tokens or certificates on addresses other than loopback",
  }),
  followerWrites: choice({
    key: "follower_writes",
    isLive: true,
    standard: "redirect",
    // Clients drop the token when they are sent to another host, so that a redirect would be of no use to them.
    implied: (of) => (of(HAS_ACL) ? "forward" : undefined),
    choices: ["redirect", "forward"],
    help: "what a follower does with a write: redirect the client to the leader, or forward the write itself (the default with acl.enabled)",
  }),
  services: {
    /** 0: none. */
    ttlMs: duration({
      key: "service_ttl",
      isLive: true,
      standard: "0s",
      max: DAY_MS,
      help: "TTL of instances that set none; 0: no TTL",
    }),
    /** 0: never; undefined: 10 TTLs. */
    deregisterAfterMs: optional(
      duration({
        key: "deregister_after",
        isLive: true,
        max: 366 * DAY_MS,
        help: "time without a heartbeat after which an instance is removed, if it sets none itself; unset: 10 TTLs; 0: never",
      }),
    ),
  },
  checks: {
    /** Networks in the form that `parseNetwork` reads. */
    allow: list({
      key: "checks.allow",
      isLive: true,
      standard: "",
      standardInDev: "127.0.0.0/8,::1/128",
      help: "networks that checks may connect to, such as 10.0.0.0/8; none: these checks are off; with --dev: this machine; with client: also this machine",
    }),
    hasScripts: flag({
      key: "checks.scripts",
      isLive: true,
      standard: "false",
      help: "run the commands of script checks on this machine; tokens that register services can then run any command here",
    }),
    commands: list({
      key: "checks.commands",
      isLive: true,
      // Commands hold commas, and sometimes passwords.
      isSecret: true,
      standard: "",
      help: 'commands that script checks may run even without checks.scripts, each as a JSON list of its words such as ["/bin/check", "-v"]',
    }),
  },
  acl: {
    isEnabled: HAS_ACL,
    isAllowedByDefault: mapped(
      choice({
        key: "acl.default_policy",
        standard: "deny",
        choices: ["deny", "allow"],
        help: "decision if no rule covers a request",
      }),
      (word) => word === "allow",
    ),
    staleMsMax: duration({
      key: "acl.max_stale",
      standard: "30s",
      min: 1000,
      max: DAY_MS,
      help: "a node that has had no leader for longer answers only operators",
    }),
    isMetricsPublic: flag({
      key: "http.metrics_public",
      standard: "true",
      implied: (of) => !of(HAS_ACL),
      help: "/metrics needs no token; unset: only while acl.enabled is false",
    }),
    /** Empty: none. */
    initialManagementToken: text({
      key: "acl.initial_management_token",
      implied: (of) => tokenIn(of(INITIAL_TOKEN_FILE)),
      isSecret: true,
      help: "secret of the first token, which may do everything; the cluster makes it when it starts without tokens",
    }),
    initialManagementTokenFile: INITIAL_TOKEN_FILE,
  },
  tls: API_TLS,
  hasUi: flag({ key: "http.ui", isLive: true, standard: "true", help: "serve the page for people at /ui" }),
  hasSwagger: flag({
    key: "http.swagger",
    isLive: true,
    standard: "true",
    help: "serve the API's description at /swagger",
  }),
  corsOrigins: list({
    key: "http.cors_origins",
    isLive: true,
    standard: "",
    help: "origins whose pages may use the API; * for all",
  }),
  /** Requests a second for each client address; 0: no limit. */
  rateLimit: integer({
    key: "http.rate_limit",
    isLive: true,
    standard: "0",
    help: "requests a second for each client address, without heartbeats, results of checks and renewals of sessions; 0: no limit",
  }),
  consul: {
    /** 0: off. */
    port: integer({
      key: "consul.port",
      standard: "0",
      max: 65_535,
      help: "a second port of the HTTP API, for clients that expect Consul's 8500; 0: off",
    }),
  },
  etcd: {
    /** 0: off. */
    port: integer({
      key: "etcd.port",
      standard: "0",
      max: 65_535,
      help: "port of etcd's API, for its clients, which expect 2379; the same on all servers; 0: off",
    }),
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
  auditFile: path({
    key: "audit.file",
    help: "file that gets a line of JSON for each request that changes something, and for each denied one",
  }),
  history: {
    keptMs: duration({
      key: "history.keep",
      standard: "168h",
      max: 366 * DAY_MS,
      help: "how long this server remembers changes: old values of keys, and who changed what; 0: not at all",
    }),
    bytesMax: size({
      key: "history.max_bytes",
      standard: "2GiB",
      max: 2 ** 45,
      help: "size of the file with these changes above which the oldest go",
    }),
  },
  health: {
    lagEntriesMax: integer({
      key: "health.max_lag_entries",
      isLive: true,
      standard: "10000",
      max: 1e9,
      help: "entries behind the leader at which a node is still ready",
    }),
    lagMsMax: duration({
      key: "health.max_lag",
      isLive: true,
      standard: "5s",
      min: 100,
      help: "a node that has been behind the committed entries for longer is not ready",
    }),
    lastContactMsMax: duration({
      key: "health.max_last_contact",
      isLive: true,
      implied: (of) => 2 * of(HEARTBEAT_TIMEOUT),
      min: 100,
      help: "a peer that was silent for longer is unreachable, and a node without contact to its leader for longer is not ready; unset: twice raft.heartbeat_timeout",
    }),
    recentElectionsMax: integer({
      key: "health.recent_elections",
      isLive: true,
      standard: "3",
      min: 1,
      help: "number of new leaders in five minutes that is reported as a warning",
    }),
  },
  autopilot: AUTOPILOT,
  snapshots: {
    sendsMax: integer({
      key: "snapshots.max_concurrent_sends",
      standard: "2",
      min: 1,
      max: 16,
      help: "number of snapshots that are sent to other nodes at the same time",
    }),
    /** Limit for each snapshot that is sent; Infinity: no limit. */
    bytesPerSecond: mapped(
      size({
        key: "snapshots.max_bytes_per_second",
        standard: "0",
        max: 2 ** 40,
        help: "highest rate of each snapshot that is sent to another node, a second; 0: no limit",
      }),
      (bytes) => (bytes === 0 ? Infinity : bytes),
    ),
  },
  tracing: {
    isEnabled: flag({
      key: "tracing.enabled",
      standard: "false",
      help: "send traces to an OpenTelemetry collector (OTEL_TRACES_EXPORTER=otlp)",
    }),
    endpoint: text({
      key: "tracing.endpoint",
      standard: "http://127.0.0.1:4318/v1/traces",
      help: "URL of the collector's traces over OTLP/HTTP (OTEL_EXPORTER_OTLP_ENDPOINT)",
    }),
    sampleRatio: ratio({
      key: "tracing.sample_ratio",
      standard: "1",
      help: "share of the traces begun here that is sent, 0 to 1; a client's own decision holds (OTEL_TRACES_SAMPLER)",
    }),
  },
};

/** Sections of settings, or settings. */
export interface Section {
  readonly [name: string]: Section | Setting;
}

export function isSetting(part: Section | Setting): part is Setting {
  return typeof part["read"] === "function";
}

function settingsOf(section: Section): readonly Setting[] {
  return Object.values(section).flatMap((part) => (isSetting(part) ? [part] : settingsOf(part)));
}

export const SETTINGS: readonly Setting[] = settingsOf(ENTRIES);
