import { parseDuration, type Plain } from "../../base/index.ts";

/** A security setting that Konsul cannot enforce. Ignoring it would be unsafe, so the agent does not start. */
export interface Restriction {
  /** Whether this value restricts nothing, or no more than Konsul does anyway. */
  readonly isMet: (value: Plain) => boolean;
  /** The alternative to suggest. */
  readonly instead: string;
}

const isOff = (value: Plain): boolean => value === false || value === "false" || value === 0 || value === "";
const isEmpty = (value: Plain): boolean => Array.isArray(value) && value.length === 0;
const from =
  (least: number) =>
  (value: Plain): boolean =>
    Number(value) >= least || Number(value) <= 0;
const fromSeconds =
  (least: number) =>
  (value: Plain): boolean =>
    (parseDuration(typeof value === "string" ? value : "") ?? 0) >= least * 1000;
const offOrFromSeconds =
  (least: number) =>
  (value: Plain): boolean =>
    isOff(value) || fromSeconds(least)(value);

const REMOVE = "remove it";
const PROXY = "enforce it in a proxy in front of the API, and remove it here";
const LIST_POLICY: Restriction = {
  isMet: isOff,
  instead: "policies here need read for a recursive read as well: check them, and remove it",
};

/** Consul's own defaults count as no restriction. */
export const UNENFORCEABLE: Readonly<Record<string, Restriction>> = {
  "acl.enable_key_list_policy": LIST_POLICY,
  acl_enable_key_list_policy: LIST_POLICY,
  "acl.msp_disable_bootstrap": { isMet: isOff, instead: "set acl.tokens.initial_management, and remove it" },
  "http_config.allow_write_http_from": {
    isMet: (value) => isEmpty(value) || (Array.isArray(value) && value.includes("0.0.0.0/0")),
    instead: "enable ACLs (acl.enabled) or use a firewall, and remove it",
  },
  "http_config.block_endpoints": {
    isMet: isEmpty,
    instead: "enable ACLs (acl.enabled) or block the paths in a proxy, and remove it",
  },
  "http_config.idle_timeout": { isMet: offOrFromSeconds(120), instead: PROXY },
  "http_config.max_header_bytes": { isMet: from(16_384), instead: PROXY },
  "http_config.read_header_timeout": { isMet: offOrFromSeconds(10), instead: PROXY },
  "http_config.read_timeout": { isMet: offOrFromSeconds(900), instead: PROXY },
  "http_config.write_timeout": { isMet: offOrFromSeconds(900), instead: PROXY },
  "limits.http_max_conns_per_client": { isMet: from(200), instead: "limit the connections in a firewall" },
  "limits.https_handshake_timeout": { isMet: fromSeconds(5), instead: PROXY },
  "limits.request_limits.mode": {
    isMet: (value) => value !== "enforcing",
    instead: 'set it to "permissive", or limit the requests in a proxy',
  },
  "limits.rpc_handshake_timeout": { isMet: fromSeconds(5), instead: REMOVE },
  "limits.rpc_max_conns_per_client": { isMet: from(100), instead: "limit the connections in a firewall" },
  serf_lan_allowed_cidrs: {
    isMet: isEmpty,
    instead: "set encrypt, or tls.internal_rpc with verify_incoming, or have a firewall guard ports.server",
  },
};
