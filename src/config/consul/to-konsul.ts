import { parseDuration } from "../../base/index.ts";
import { parseJoinSource, PUBLIC_JOIN_TOKEN } from "../index.ts";
import {
  bracketed,
  clientAddress,
  hostsIn,
  joinsIn,
  peerAddresses,
  serverPort,
  type PeerAddresses,
} from "./addresses.ts";
import { scriptsOf } from "./definitions.ts";
import { MAPPED } from "./mapped.ts";
import type { InterfaceAddress } from "./interface-addresses.ts";
import type { Settings } from "./settings.ts";
import { apiTls, checkTls, datacenterOf, peerTls } from "./tls.ts";

type Values = Readonly<Record<string, unknown>>;

/** These mean the same in Konsul, under the name in `MAPPED`. */
const SAME = [
  "autopilot.cleanup_dead_servers",
  "autopilot.last_contact_threshold",
  "autopilot.max_trailing_logs",
  "autopilot.min_quorum",
  "autopilot.server_stabilization_time",
  "dns_config.max_stale",
  "dns_config.only_passing",
  "dns_config.service_ttl.*",
  "limits.kv_max_value_size",
  "limits.txn_max_req_len",
  "max_query_time",
  "node_id",
  "node_meta.*",
  "node_name",
  "non_voting_server",
  "raft_snapshot_interval",
  "raft_snapshot_threshold",
  "raft_trailing_logs",
  "read_replica",
] as const;

/** The settings that Consul's client agents ignore, so one file can serve both roles. */
const OF_SERVERS: ReadonlySet<string> = new Set(["non_voting_server", "read_replica"]);

/** The settings for which Consul takes zero to mean the default. */
const ZERO_IS_DEFAULT: ReadonlySet<string> = new Set([
  "max_query_time",
  "raft_snapshot_interval",
  "raft_snapshot_threshold",
  "reconnect_timeout",
]);

/** Consul takes it as the name of a directory. Konsul's own settings reject it. */
export const TILDE = /^~(?:\/|$)/;

const FORGET_MS_MAX = 366 * 24 * 3_600_000;

const LEVELS: Readonly<Record<string, string>> = { trace: "debug", err: "error" };

/** Consul's configuration in Konsul's terms. */
export interface Translated {
  /** By the keys of Konsul's configuration file. */
  readonly values: Values;
  /** Undefined: this server has no peer port. */
  readonly peers: PeerAddresses | undefined;
}

export interface Role {
  readonly isDev: boolean;
  readonly isServer: boolean;
  /** Other files may still make it a server, so the settings of neither role are checked. */
  readonly isOpen?: boolean;
}

/** @throws SettingsError that names the unsupported Consul setting */
export function toKonsul(
  settings: Settings,
  { own, ...role }: Role & { readonly own: readonly InterfaceAddress[] },
): Translated {
  const { isDev } = role;
  const isIgnored = (name: string): boolean => !role.isServer && OF_SERVERS.has(name);
  const same = SAME.filter((name) => !isUnset(settings, name) && !isIgnored(name)).map(
    (name) => [MAPPED[name] ?? name, settings.value(name)] as const,
  );
  const level = settings.text("log_level")?.toLowerCase();
  const { peers, values } = raftOf(settings, role, own);
  return {
    peers,
    values: {
      ...Object.fromEntries(same),
      // Consul binds to any address without a safety check, and so does this command.
      insecure: true,
      datacenter: datacenterOf(settings),
      "dns.domain": domainOf(settings),
      "dns.max_addresses": addressLimitOf(settings),
      ...(settings.boolean("dns_config.allow_stale") === false ? { "dns.max_stale": "0s" } : {}),
      data_dir: isDev ? undefined : settings.text("data_dir")?.replace(TILDE, "./$&"),
      log_level: level === undefined ? undefined : (LEVELS[level] ?? level),
      log_format: settings.boolean("log_json") === true ? "json" : undefined,
      "http.ui": settings.boolean("ui_config.enabled") ?? settings.boolean("ui"),
      "http.cors_origins": originsOf(settings),
      ...listeningOf(settings, own),
      ...accessOf(settings),
      "checks.allow": ["0.0.0.0/0", "::/0"],
      "checks.scripts": settings.boolean("enable_script_checks"),
      "checks.commands": isLimitedToLocalScripts(settings) ? scriptsOf(settings) : undefined,
      ...checkTls(settings),
      // Consul has no history, so its files cannot say this, and a store such as Vault's needs it.
      "history.exclude": process.env["KONSUL_HISTORY_EXCLUDE"],
      ...values,
    },
  };
}

function isLimitedToLocalScripts(settings: Settings): boolean {
  return settings.boolean("enable_local_script_checks") === true && settings.boolean("enable_script_checks") !== true;
}

function isUnset(settings: Settings, name: string): boolean {
  return settings.isEmpty(name) || (ZERO_IS_DEFAULT.has(name) && /^0+[a-z]*$/.test(settings.text(name) ?? ""));
}

/** Consul has no value for "never", so files give many years. @throws SettingsError */
function forgetAfter(settings: Settings): string | undefined {
  const name = "reconnect_timeout";
  if (isUnset(settings, name)) return undefined;
  return (parseDuration(settings.text(name) ?? "") ?? 0) > FORGET_MS_MAX ? `${FORGET_MS_MAX}ms` : settings.text(name);
}

/** Konsul always serves the domain "consul", so only the other of the two domains needs to be configured. */
function domainOf(settings: Settings): string | undefined {
  const domain = domainIn(settings, "domain");
  return domain === undefined || /^consul\.?$/i.test(domain) ? (domainIn(settings, "alt_domain") ?? domain) : domain;
}

/** Consul starts with a domain such as `.consul`. @throws SettingsError */
export function domainIn(settings: Settings, name: "domain" | "alt_domain"): string | undefined {
  return settings.text(name)?.replace(/^\.(?=.)/, "");
}

/** A value out of range means no limit. */
function addressLimitOf(settings: Settings): number | undefined {
  const limit = Number(settings.value("dns_config.a_record_limit"));
  return Number.isInteger(limit) && limit > 0 && limit <= 65_535 ? limit : undefined;
}

/**
 * CORS headers are supported. Other headers may be security measures, so they are not ignored. @throws SettingsError
 */
function originsOf(settings: Settings): readonly string[] | undefined {
  const name = "http_config.response_headers.*";
  const headers = new Map(Object.entries(settings.map(name)).map(([header, value]) => [header.toLowerCase(), value]));
  const other = headers.keys().find((header) => !header.startsWith("access-control-"));
  if (other !== undefined)
    throw settings.error(name, `can only have Access-Control- headers here: have a proxy before the API add ${other}`);
  const origin = headers.get("access-control-allow-origin");
  return origin === undefined ? undefined : [origin];
}

function accessOf(settings: Settings): Values {
  const first = ["acl.tokens.initial_management", "acl.tokens.master", "acl_master_token"];
  return {
    // Before the `acl` block existed, `acl_datacenter` enabled ACLs.
    "acl.enabled": settings.boolean("acl.enabled") ?? settings.text("acl_datacenter") !== undefined,
    "acl.default_policy": settings.text("acl.default_policy") ?? settings.text("acl_default_policy") ?? "allow",
    "acl.initial_management_token": first.map((name) => settings.text(name)).find((token) => token !== undefined),
  };
}

const HTTP_PORT = 8500;
const DNS_PORT = 8600;

/** Where API and DNS listen. @throws SettingsError */
function listeningOf(settings: Settings, own: readonly InterfaceAddress[]): Values {
  const hostsOf = (name: string): readonly string[] => {
    const given = hostsIn(settings, settings.has(name) ? name : "client_addr", own);
    return given.length === 0 ? ["127.0.0.1"] : given;
  };
  const dns = {
    "dns.host": hostsOf("addresses.dns"),
    "dns.recursors": hostsIn(settings, "recursors", own),
    "dns.port": Math.max(0, settings.number("ports.dns") ?? DNS_PORT),
  };
  // As in Consul, 0 disables a port, like -1.
  const [http, https] = [httpPort(settings), settings.number("ports.https") ?? -1];
  const tls = https > 0 ? apiTls(settings) : undefined;
  const plain = { host: hostsOf("addresses.http"), port: http };
  if (tls === undefined) {
    if (http <= 0) throw settings.error("ports.http", "cannot be off without HTTPS: the agent would have no API");
    return { ...dns, ...plain };
  }
  const both = http > 0 ? { "tls.plain_port": http, "tls.plain_host": plain.host } : {};
  return { ...dns, ...tls, host: hostsOf("addresses.https"), port: https, ...both };
}

/** The peer port and bootstrap settings. @throws SettingsError */
function raftOf(settings: Settings, { isDev, isServer, isOpen }: Role, own: readonly InterfaceAddress[]): Translated {
  const factor = settings.number("performance.raft_multiplier") ?? 0;
  if (factor < 0 || factor > 10) throw settings.error("performance.raft_multiplier", "must be from 1 to 10");
  const timing =
    factor === 0
      ? {}
      : {
          "raft.heartbeat_timeout": `${factor}s`,
          "raft.election_timeout": `${factor}s`,
          "raft.leader_lease_timeout": `${factor * 500}ms`,
        };
  // Several agents with -dev may run on one machine, so a peer port is only opened where it is named.
  if (isOpen === true) return { values: timing, peers: undefined };
  if (!isServer) return { values: { ...timing, ...clientOf(settings, own) }, peers: undefined };
  if (isDev && !settings.has("ports.server")) return { values: timing, peers: undefined };
  const expected = settings.number("bootstrap_expect") ?? 0;
  const isFirst = isDev || settings.boolean("bootstrap") === true || expected === 1;
  if (settings.boolean("bootstrap") === true && expected > 1)
    throw settings.error("bootstrap_expect", "above 1 and bootstrap are mutually exclusive: set one of them");
  const hasOthers = settings.has("retry_join") || settings.has("start_join");
  const peers = peerAddresses(settings, own, isFirst && !hasOthers);
  return {
    peers,
    values: {
      ...timing,
      ...peerTls(settings, true),
      "raft.enabled": true,
      "raft.bind_addr": peers.bind,
      "raft.advertise_addr": peers.advertise,
      "raft.bootstrap": isFirst,
      "raft.bootstrap_expect": isFirst ? undefined : expected,
      "raft.join_addresses": isDev ? undefined : peers.joins,
      "raft.join_exec_port": execPort(settings, peers.joins),
      "raft.join_tokens": joinTokens(settings),
      "agents.forget_after": forgetAfter(settings),
    },
  };
}

function execPort(settings: Settings, joins: readonly string[]): number | undefined {
  return joins.some((entry) => parseJoinSource(entry)?.kind === "exec") ? serverPort(settings) : undefined;
}

/** All agents of one cluster share this key. */
function joinTokens(settings: Settings): readonly string[] {
  return [settings.text("encrypt") ?? PUBLIC_JOIN_TOKEN];
}

/** A client agent. Without servers to join, it waits for `consul join`. @throws SettingsError */
function clientOf(settings: Settings, own: readonly InterfaceAddress[]): Values {
  const joins = joinsIn(settings, own);
  const address = clientAddress(settings, own);
  const leaves = settings.boolean("leave_on_terminate");
  const stays = leaves === undefined && settings.boolean("skip_leave_on_interrupt") === true;
  return {
    ...peerTls(settings, false),
    client: true,
    "raft.join_addresses": joins,
    "raft.join_exec_port": execPort(settings, joins),
    "raft.join_tokens": joinTokens(settings),
    http_advertise_addr: address === undefined ? undefined : `${bracketed(address)}:${httpPort(settings)}`,
    "machine.leave": stays || leaves === false ? "no" : leaves === true ? "yes" : undefined,
  };
}

function httpPort(settings: Settings): number {
  return settings.number("ports.http") ?? HTTP_PORT;
}
