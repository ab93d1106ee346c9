import { UsageError } from "../../index.ts";
import { string, strings, boolean, type Flag, type Flags } from "../declaration.ts";
import type { Args } from "../args.ts";
import type { Settings } from "../../../config/consul/index.ts";

/** Flags of `consul agent`, and the setting that each one sets. */
const STRINGS: Readonly<Record<string, string>> = {
  advertise: "advertise_addr",
  "advertise-wan": "advertise_addr_wan",
  "alt-domain": "alt_domain",
  bind: "bind_addr",
  "bootstrap-expect": "bootstrap_expect",
  check_output_max_size: "check_output_max_size",
  client: "client_addr",
  "data-dir": "data_dir",
  datacenter: "datacenter",
  "default-query-time": "default_query_time",
  "dns-port": "ports.dns",
  domain: "domain",
  encrypt: "encrypt",
  "grpc-port": "ports.grpc",
  "grpc-tls-port": "ports.grpc_tls",
  "http-port": "ports.http",
  "https-port": "ports.https",
  "log-file": "log_file",
  "log-level": "log_level",
  "log-rotate-bytes": "log_rotate_bytes",
  "log-rotate-duration": "log_rotate_duration",
  "log-rotate-max-files": "log_rotate_max_files",
  "max-query-time": "max_query_time",
  node: "node_name",
  "node-id": "node_id",
  "pid-file": "pid_file",
  protocol: "protocol",
  "raft-protocol": "raft_protocol",
  "retry-interval": "retry_interval",
  "retry-interval-wan": "retry_interval_wan",
  "retry-max": "retry_max",
  "retry-max-wan": "retry_max_wan",
  segment: "segment",
  "serf-lan-bind": "serf_lan",
  "serf-lan-port": "ports.serf_lan",
  "serf-wan-bind": "serf_wan",
  "serf-wan-port": "ports.serf_wan",
  "server-port": "ports.server",
  "ui-content-path": "ui_config.content_path",
  "ui-dir": "ui_config.dir",
};
const BOOLEANS: Readonly<Record<string, string>> = {
  "auto-reload-config": "auto_reload_config",
  bootstrap: "bootstrap",
  "disable-host-node-id": "disable_host_node_id",
  "disable-keyring-file": "disable_keyring_file",
  "enable-local-script-checks": "enable_local_script_checks",
  "enable-script-checks": "enable_script_checks",
  "log-json": "log_json",
  "non-voting-server": "read_replica",
  "read-replica": "read_replica",
  rejoin: "rejoin_after_leave",
  server: "server",
  syslog: "enable_syslog",
  ui: "ui_config.enabled",
};
const LISTS: Readonly<Record<string, string>> = {
  "allow-write-http-from": "http_config.allow_write_http_from",
  join: "start_join",
  "join-wan": "start_join_wan",
  "primary-gateway": "primary_gateways",
  recursor: "recursors",
  "retry-join": "retry_join",
  "retry-join-wan": "retry_join_wan",
  "serf-lan-allowed-cidrs": "serf_lan_allowed_cidrs",
  "serf-wan-allowed-cidrs": "serf_wan_allowed_cidrs",
};

const declared = (flags: Readonly<Record<string, string>>, of: (help: string) => Flag): Flags =>
  Object.fromEntries(Object.entries(flags).map(([flag, name]) => [flag, of(`the setting ${name}`)]));

/** All flags of `consul agent`. */
export const FLAGS: Flags = {
  dev: boolean("development mode: a single server that keeps all data in memory"),
  "config-file": strings("a configuration file in HCL or JSON, or a directory"),
  "config-dir": strings("a directory whose .hcl and .json files are read"),
  "config-format": string("hcl or json: reads all files of a directory, whatever their extension"),
  hcl: strings("configuration in HCL"),
  "node-meta": strings("KEY:VALUE, metadata of this node"),
  ...declared(STRINGS, string),
  ...declared(BOOLEANS, boolean),
  ...declared(LISTS, strings),
};

/** Rewrites `-config-dir` to `-config-file`, because the order across both flags matters. */
export function mergeConfigFlags(argv: readonly string[]): readonly string[] {
  return argv.map((word) => word.replace(/^--?config-dir(?==|$)/, "-config-file"));
}

/** Applies the flags that are settings. @throws UsageError */
export function addFlags(settings: Settings, args: Args): void {
  for (const [flag, name] of Object.entries(STRINGS)) {
    const value = args.one(flag);
    if (value !== undefined) settings.add(name, value, `-${flag}`);
  }
  for (const [flag, name] of Object.entries(BOOLEANS))
    if (args.one(flag) !== undefined) settings.add(name, args.has(flag), `-${flag}`);
  for (const [flag, name] of Object.entries(LISTS))
    if (args.all(flag).length > 0) settings.add(name, args.all(flag), `-${flag}`);
  for (const pair of args.all("node-meta")) {
    const at = pair.indexOf(":");
    if (at === -1) throw new UsageError(`-node-meta must be KEY:VALUE, not ${pair}`);
    settings.add("node_meta.*", { [pair.slice(0, at)]: pair.slice(at + 1) }, "-node-meta");
  }
}
