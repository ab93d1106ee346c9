import type { Settings } from "./settings.ts";

/** The legacy names of each protocol's TLS settings. */
const LEGACY_NAMES: Readonly<Record<Protocol, Readonly<Record<string, string>>>> = {
  internal_rpc: { verify_incoming: "verify_incoming_rpc", verify_server_hostname: "verify_server_hostname" },
  https: { verify_incoming: "verify_incoming_https" },
};

type Protocol = "internal_rpc" | "https";

/** The setting in effect for a protocol: its own, that of `tls.defaults`, or the legacy top-level name. */
export function nameOf(settings: Settings, protocol: Protocol, name: string): string {
  const names = [`tls.${protocol}.${name}`, LEGACY_NAMES[protocol][name] ?? "", `tls.defaults.${name}`, name];
  return names.find((one) => settings.has(one)) ?? `tls.${protocol}.${name}`;
}

/** Each of these turns TLS between servers on. */
const REASONS = ["verify_incoming", "verify_outgoing", "verify_server_hostname"];

/** The Consul setting that a Konsul TLS setting comes from; undefined: the key is not about TLS. */
export function tlsSource(settings: Settings, key: string): string | undefined {
  if (key === "tls.enabled") return "ports.https";
  if (key === "tls.plain_port") return "ports.http";
  if (key === "tls.plain_host") return "addresses.http";
  if (key === "raft.tls.enabled")
    return REASONS.map((name) => nameOf(settings, "internal_rpc", name)).find(
      (name) => settings.boolean(name) === true,
    );
  const [, peer, name = ""] = /^(raft\.)?tls\.(\w+_file)$/.exec(key) ?? [];
  return name === "" ? undefined : nameOf(settings, peer === undefined ? "https" : "internal_rpc", name);
}

/** Konsul needs a single CA file. @throws SettingsError */
function caFile(settings: Settings, protocol: Protocol): string | undefined {
  const file = settings.text(nameOf(settings, protocol, "ca_file"));
  const directory = nameOf(settings, protocol, "ca_path");
  if (file !== undefined || settings.text(directory) === undefined) return file;
  throw settings.error(
    directory,
    "is a directory, and Konsul does not support a directory of CAs: concatenate its certificates into one file, and set ca_file to it",
  );
}

/** Consul lowercases the datacenter name. */
export function datacenterOf(settings: Settings): string | undefined {
  return settings.text("datacenter")?.toLowerCase();
}

type Values = Readonly<Record<string, unknown>>;

/**
 * TLS between agents. As in Consul, `verify_outgoing` enables it, which `verify_server_hostname` implies, and only
 * `verify_incoming` rejects plaintext connections. @throws SettingsError
 */
export function peerTls(settings: Settings, isServer: boolean): Values {
  const of = (name: string): string => nameOf(settings, "internal_rpc", name);
  const is = (name: string): boolean => settings.boolean(of(name)) === true;
  const [incoming, isNamed] = [is("verify_incoming"), is("verify_server_hostname")];
  const isIssued = !isServer && isAutoEncrypted(settings);
  if (!REASONS.some(is)) return {};
  if (settings.boolean("auto_config.enabled") === true && !isIssued && settings.text(of("cert_file")) === undefined)
    throw settings.error(
      "auto_config.enabled",
      "is not supported: use auto_encrypt, or set cert_file and key_file in tls.internal_rpc",
    );
  if (isIssued && !settings.has("encrypt")) throw settings.error("auto_encrypt.tls", NEEDS_ENCRYPT);
  const issues = isServer && settings.boolean("auto_encrypt.allow_tls") === true && settings.has("encrypt");
  const domain = (settings.text("domain") ?? "consul").replace(/\.$/, "");
  return {
    "raft.tls.enabled": true,
    "raft.tls.ca_file": caFile(settings, "internal_rpc"),
    "raft.tls.cert_file": settings.text(of("cert_file")),
    "raft.tls.key_file": settings.text(of("key_file")),
    "auto_tls.enabled": isIssued || issues ? true : undefined,
    "raft.tls.accept_plain": !incoming && !isIssued,
    "raft.tls.verify_peer": isNamed,
    "raft.tls.peer_name": isNamed ? `server.${datacenterOf(settings) ?? "dc1"}.${domain}` : undefined,
  };
}

/**
 * Checks use the files for TLS between agents, also if that is off. `peerTls` turns it on. As in Consul, the setting has
 * no effect without any file. @throws SettingsError
 */
export function checkTls(settings: Settings): Values {
  if (settings.boolean("enable_agent_tls_for_checks") !== true) return {};
  const ca = caFile(settings, "internal_rpc");
  const [cert, key] = ["cert_file", "key_file"].map((name) => settings.text(nameOf(settings, "internal_rpc", name)));
  if (ca === undefined && cert === undefined) return {};
  return {
    "checks.agent_tls": true,
    "raft.tls.enabled": false,
    "raft.tls.ca_file": ca,
    "raft.tls.cert_file": cert,
    "raft.tls.key_file": key,
  };
}

/** Without the key, all agents use one well-known join token, which would get anyone a certificate. */
export const NEEDS_ENCRYPT = "needs encrypt on all agents: that key admits a client agent that has no certificate yet";

/** A client agent gets its certificate from the servers. Its own takes precedence. */
function isAutoEncrypted(settings: Settings): boolean {
  const hasOwn = settings.text(nameOf(settings, "internal_rpc", "cert_file")) !== undefined;
  const hasTls = REASONS.some((name) => settings.boolean(nameOf(settings, "internal_rpc", name)) === true);
  return settings.boolean("auto_encrypt.tls") === true && hasTls && !hasOwn;
}

/** HTTPS of the API; undefined: there is no certificate for it. @throws SettingsError */
export function apiTls(settings: Settings): Values | undefined {
  const of = (name: string): string => nameOf(settings, "https", name);
  const [cert, key] = [settings.text(of("cert_file")), settings.text(of("key_file"))];
  if ((cert === undefined || key === undefined) && !isAutoEncrypted(settings)) return undefined;
  const version = settings.text(of("tls_min_version"))?.toLowerCase();
  if (version === "tlsv1_3" || version === "tls13")
    throw settings.error(
      of("tls_min_version"),
      "is not supported: HTTPS also accepts TLS 1.2. Remove it, or terminate HTTPS in a proxy",
    );
  if (settings.text(of("tls_cipher_suites")) !== undefined)
    throw settings.error(
      of("tls_cipher_suites"),
      "is not supported for HTTPS: remove it, or terminate HTTPS in a proxy",
    );
  const areClientsChecked = settings.boolean(of("verify_incoming")) === true;
  return {
    "tls.enabled": true,
    "tls.cert_file": cert,
    "tls.key_file": key,
    ...(areClientsChecked ? { "tls.client_auth": "require", "tls.ca_file": caFile(settings, "https") } : {}),
  };
}
