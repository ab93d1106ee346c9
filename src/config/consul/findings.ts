import { securityFindings, type Config, type Finding } from "../index.ts";
import { inConsulNames } from "./load.ts";
import type { Settings } from "./settings.ts";
import { nameOf, NEEDS_ENCRYPT } from "./tls.ts";

/** Konsul's findings in Consul's names, and those about settings that are lost in the translation. */
export function consulFindings(settings: Settings, config: Config, isDev: boolean): readonly Finding[] {
  const own = [...tlsFindings(settings, config), ...accessFindings(settings, config)];
  const common = securityFindings(config, { isDev, configFiles: settings.files });
  return [
    ...own,
    ...common.filter(({ code }) => !own.some((one) => one.code === code)).map((one) => translated(settings, one)),
  ];
}

export function translated(settings: Settings, { code, setting, message }: Finding): Finding {
  // A path in the message may look like the key of a setting.
  const words = message.split(" ").map((word) => (word.includes("/") ? word : inConsulNames(settings, word)));
  return { code, setting: inConsulNames(settings, setting), message: words.join(" ") };
}

function* tlsFindings(settings: Settings, { tls, raft, autoTls, checks, isClient }: Config): Generator<Finding> {
  const given = (...names: string[]): string | undefined =>
    names.find((name) => !settings.isEmpty(name) && settings.text(name) !== "false");
  const hasPeers = raft.isEnabled || isClient;
  const ofHttps = given("tls.https.cert_file", "tls.https.verify_incoming", "verify_incoming_https");
  const ofBoth = given("tls.defaults.cert_file", "cert_file");
  // Whoever reads that the files have no effect may remove them, which would fail the checks that use them.
  const effect = checks.usesAgentTls ? "serves only health checks" : "has no effect";
  const unused = ofHttps ?? (hasPeers ? undefined : ofBoth);
  if (!tls.isEnabled && (settings.number("ports.https") ?? 0) > 0) {
    yield { code: "tls_disabled", setting: "ports.https", message: "is off, as HTTPS needs cert_file and key_file" };
  } else if (!tls.isEnabled && unused !== undefined) {
    yield {
      code: "tls_disabled",
      setting: unused,
      message: `${ofHttps === undefined ? effect : "has no effect"} without ports.https: the API is plain HTTP`,
    };
  }
  const ofPeers =
    given("tls.internal_rpc.cert_file", "tls.internal_rpc.ca_file") ?? (tls.isEnabled ? undefined : ofBoth);
  if (hasPeers && !raft.tls.isEnabled && ofPeers !== undefined) {
    const message = `${effect} without verify_incoming or verify_outgoing: traffic between agents is not encrypted`;
    yield { code: "peer_tls_disabled", setting: ofPeers, message };
  }
  const issuing = isClient ? "auto_encrypt.tls" : "auto_encrypt.allow_tls";
  // A client agent with TLS and without `auto_tls` has its own certificate.
  const isUnused = hasPeers && !autoTls.isEnabled && !(isClient && raft.tls.isEnabled);
  if (isUnused && settings.boolean(issuing) === true) {
    const message = raft.tls.isEnabled ? NEEDS_ENCRYPT : "has no effect without verify_incoming or verify_outgoing";
    yield { code: "auto_tls_disabled", setting: issuing, message };
  }
  if (raft.tls.isEnabled && raft.tls.isPlainAccepted) {
    const message = "is not set, so a peer can connect without TLS or a certificate. Set it when all agents use TLS";
    yield { code: "plain_peers", setting: nameOf(settings, "internal_rpc", "verify_incoming"), message };
  }
}

function* accessFindings(settings: Settings, { acl, raft, checks, isClient }: Config): Generator<Finding> {
  const hasServerCertificates = raft.tls.isEnabled && !raft.tls.isPlainAccepted && raft.tls.isNameChecked;
  if (acl.isEnabled && raft.isEnabled && !hasServerCertificates) {
    const who = settings.has("encrypt")
      ? "Whoever has the encrypt key, as every client agent does,"
      : "Without an encrypt key, whoever reaches ports.server";
    const message = `lacks verify_incoming or verify_server_hostname. ${who} can join as a server and read all data despite ACLs`;
    yield { code: "servers_unauthenticated", setting: "tls.internal_rpc", message };
  }
  const token = [...settings.names].find(
    (name) => /^acl\.tokens\.|^acl_\w*token$/.test(name) && !settings.isEmpty(name),
  );
  const denying = ["acl.default_policy", "acl_default_policy"].find((name) => settings.text(name) === "deny");
  const unused = token ?? denying;
  if (!acl.isEnabled && !isClient && unused !== undefined) {
    const message = "has no effect without acl.enabled: every client has all permissions";
    yield { code: "acl_disabled", setting: unused, message };
  }
  if (checks.hasScripts && settings.boolean("enable_local_script_checks") === true) {
    const message = "has no effect while enable_script_checks allows any command";
    yield { code: "commands_unrestricted", setting: "enable_local_script_checks", message };
  }
  if (checks.hasScripts && !acl.isEnabled) {
    const message = "without ACLs lets anyone who reaches the API run commands here: use enable_local_script_checks";
    yield { code: "open_scripts", setting: "enable_script_checks", message };
  }
  if (settings.boolean("audit.enabled") === true) {
    const message = "has no effect: for an audit log, run konsul agent with its own setting for it";
    yield { code: "no_audit_log", setting: "audit.enabled", message };
  }
}
