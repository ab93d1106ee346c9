import { loadConfig, type Config, type ConfigError } from "../index.ts";
import type { PeerAddresses } from "./addresses.ts";
import { MAPPED } from "./mapped.ts";
import { interfaceAddresses } from "./interface-addresses.ts";
import { SettingsError } from "./settings-error.ts";
import type { Settings } from "./settings.ts";
import { SETTINGS_TABLE } from "./table.ts";
import { tlsSource } from "./tls.ts";
import { toKonsul, type Role } from "./to-konsul.ts";

/** @throws SettingsError for a security setting that Konsul cannot enforce */
export function rejectUnenforceable(settings: Settings): void {
  for (const name of settings.names) {
    const treatment = SETTINGS_TABLE.get(name);
    const value = settings.value(name);
    if (treatment?.kind === "unenforceable" && value !== undefined && !treatment.isMet(value))
      throw settings.error(name, `is a restriction that Konsul cannot enforce: ${treatment.instead}`);
  }
}

export interface Loaded {
  readonly config: Config;
  /** Undefined: this server has no peer port. */
  readonly peers: PeerAddresses | undefined;
}

/** Builds Konsul's configuration. @throws SettingsError with a line for each mistake */
export function loadSettings(settings: Settings, role: Role): Loaded {
  const { isDev } = role;
  const { values, peers } = toKonsul(settings, { ...role, own: interfaceAddresses() });
  const file = { name: "consul", text: JSON.stringify(values), isGenerated: true };
  const config = loadConfig({ flags: new Map(), environment: {}, isDev, file, arePeersDiscovered: true });
  if (config.ok) return { config: config.value, peers };
  throw new SettingsError(config.error.map((mistake) => withConsulNames(settings, mistake)).join("\n"));
}

/** The Consul settings that map to each Konsul setting. */
const SOURCES = Map.groupBy(Object.keys(MAPPED), (name) => MAPPED[name] ?? "");

function withConsulNames(settings: Settings, { source, message }: ConfigError): string {
  const key = source.replace(/^consul: /, "");
  const own = sourceOf(settings, key);
  const lack = LACKS.find((one) => one.key === key && message.startsWith(one.message));
  const why = lack === undefined ? "" : `. Konsul does not support ${lack.feature}`;
  return `${own === undefined ? key : settings.named(own)} ${inConsulNames(settings, message)}${why}`;
}

/** The features of Consul that are behind the errors of Konsul's settings, by key and the start of the message. */
const LACKS = [
  { key: "dns.recursors", message: "must be IP", feature: "host names as recursors" },
  { key: MAPPED["limits.kv_max_value_size"], message: "must be from", feature: "larger values" },
  { key: MAPPED["limits.txn_max_req_len"], message: "must be from", feature: "transactions of other sizes" },
  { key: "raft.bootstrap_expect", message: "must be from", feature: "more voters" },
  { key: "raft.tls.cert_file", message: "is missing", feature: "TLS between agents without a certificate on each" },
] as const;

/** Replaces the keys of Konsul's settings in a text. */
export function inConsulNames(settings: Settings, text: string): string {
  return text.replaceAll(/\b[a-z]+(?:\.[a-z_]+)+\b/g, (key) => sourceOf(settings, key)?.replace(/\.\*$/, "") ?? key);
}

function sourceOf(settings: Settings, key: string): string | undefined {
  const names = SOURCES.get(key) ?? [];
  return tlsSource(settings, key) ?? names.find((name) => settings.has(name)) ?? names[0];
}
