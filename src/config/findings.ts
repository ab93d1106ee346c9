import { isPlaceholder } from "../base/index.ts";
import { pki } from "./lazy-pki.ts";
import type { Config } from "./config.ts";
import { isLoopback } from "./network.ts";
import { readTextFile, readTokenFile } from "./text-file.ts";

/** A way in which a configuration is less secure than it looks. It never prevents a start. */
export interface Finding {
  /** Stable, for programs. */
  readonly code: string;
  /** The key of the setting, or the file. */
  readonly setting: string;
  /** Completes "SETTING …": the effect, and the remedy. It contains no secret. */
  readonly message: string;
}

/** A token below this length could be guessed. */
const SECRET_LENGTH_MIN = 16;

/** Findings about combinations of settings. `isDev`: the agent holds nothing that must be protected. */
export function settingFindings(config: Config, isDev: boolean): readonly Finding[] {
  return [
    ...apiTlsFindings(config),
    ...etcdClientFindings(config),
    ...(config.raft.isEnabled || config.isClient ? peerTlsFindings(config) : []),
    ...(config.raft.isEnabled ? joinTokenFindings(config) : []),
    ...(config.isClient ? clientAclFindings(config) : aclFindings(config, isDev)),
    ...(config.autoTls.isEnabled ? autoTlsFindings(config) : []),
    ...placeholderFindings(config),
    ...scriptFindings(config),
    ...backupFindings(config),
    ...historyFindings(config),
  ];
}

/** One finding for all of these settings that are set, if any is. */
function withoutEffect(code: string, settings: Readonly<Record<string, boolean>>, why: string): readonly Finding[] {
  const keys = Object.keys(settings).filter((key) => settings[key] === true);
  const verb = keys.length === 1 ? "has" : "have";
  return keys.length === 0 ? [] : [{ code, setting: keys.join(", "), message: `${verb} no effect ${why}` }];
}

function isPublic(hosts: readonly string[]): boolean {
  return !hosts.every(isLoopback);
}

function* apiTlsFindings({ tls, hosts }: Config): Generator<Finding> {
  if (!tls.isEnabled) return;
  const plainHosts = tls.plainHosts.length > 0 ? tls.plainHosts : hosts;
  // Plain HTTP on loopback beside HTTPS for the network is common, and intended.
  const isBypass = tls.areClientsChecked && plainHosts.some((host) => hosts.includes(host));
  if (tls.plainPort === 0 || !(isPublic(plainHosts) || isBypass)) return;
  const lacks = tls.areClientsChecked ? "TLS and client certificates" : "TLS";
  const remedy = isPublic(plainHosts) ? "Close it, or limit it to loopback with tls.plain_host" : "Close it";
  const message = `serves the whole API without ${lacks} on ${plainHosts.join(", ")}. ${remedy}`;
  yield { code: "plain_port", setting: "tls.plain_port", message };
}

function* etcdClientFindings({ etcd, tls, raft, autoTls, acl, isClient }: Config): Generator<Finding> {
  if (etcd.clientAuth === "optional" && tls.areClientsChecked) {
    const message = "is optional, so etcd's API needs no certificate, although tls.client_auth does. Set it to require";
    yield { code: "optional_certificates", setting: "etcd.client_auth", message };
  }
  const hasUsers = etcd.clientAuth !== "inherit" && acl.isEnabled && !isClient;
  if (!hasUsers && Object.keys(etcd.certificateTokenFiles).length === 0) return;
  const [setting, file] = etcd.caFile === "" ? ["tls.ca_file", tls.caFile] : ["etcd.ca_file", etcd.caFile];
  const ofPeers = certificatesOf(`${autoTls.ca}\n${raft.tls.isEnabled ? textOf(raft.tls.caFile) : ""}`);
  if (certificatesOf(textOf(file)).some((one) => ofPeers.includes(one))) {
    const message =
      "has the CA of the agents, so a client's certificate could pass for an agent's, and an agent's could stand for a token. Give the clients a CA of their own in etcd.ca_file";
    yield { code: "shared_client_ca", setting, message };
  }
}

function textOf(file: string): string {
  const text = file === "" ? undefined : readTextFile(file);
  return text?.ok === true ? text.value : "";
}

/** As base64, which a damaged file has too. */
function certificatesOf(pem: string): readonly string[] {
  return pem.replaceAll(/\s/g, "").match(/(?<=-BEGINCERTIFICATE-----)[^-]+/g) ?? [];
}

function* peerTlsFindings({ raft: { tls } }: Config): Generator<Finding> {
  if (!tls.isEnabled) return;
  if (tls.isPlainAccepted) {
    const message = "lets a peer connect without TLS or a certificate. Remove it when all agents use TLS";
    yield { code: "plain_peers", setting: "raft.tls.accept_plain", message };
  }
  const why = "while raft.tls.verify_peer is false: any certificate of the CA is accepted";
  yield* withoutEffect("peers_unnamed", { "raft.tls.peer_name": tls.peerName !== "" && !tls.isNameChecked }, why);
}

function* joinTokenFindings({ raft, agents }: Config): Generator<Finding> {
  const setting = agents.joinTokenFile === "" ? "agents.join_tokens" : "agents.join_token_file";
  const [ofServers, ofClients] = [tokensOf(raft), tokensOf(agents)];
  if (ofClients.some((token) => ofServers.includes(token))) {
    const message = "has a join token of the servers, so a client agent can join as a server. Use two different tokens";
    yield { code: "shared_join_token", setting, message };
  }
}

/** The message does not quote the variable: in an existing cluster, its text is the secret. */
function* placeholderFindings(config: Config): Generator<Finding> {
  const { acl, isClient } = config;
  const [code, cause] = ["placeholder_secret", "a variable that was not expanded, so anyone can guess it"];
  if (acl.isEnabled && !isClient && isPlaceholder(acl.initialManagementToken)) {
    const message = `is ${cause}. No token is created from it. If a token with this secret exists, correcting the setting does not revoke it: create another management token, delete that one with konsul acl token delete, and remove the setting`;
    yield { code, setting: initialTokenKey(acl), message };
  }
  for (const setting of joinTokenPlaceholders(config)) {
    const message = `has ${cause}. No cluster is created with it. In an existing cluster, rotate the join token: add a real one on all agents, put it first, and then remove this one`;
    yield { code, setting, message };
  }
}

/** The settings with a join token that is an unexpanded variable. */
export function joinTokenPlaceholders({ raft, agents, isClient }: Config): readonly string[] {
  if (!raft.isEnabled && !isClient) return [];
  return Object.entries({ raft, agents }).flatMap(([section, tokens]) => {
    if (tokens.joinTokens.some(isPlaceholder)) return [`${section}.join_tokens`];
    return tokensOf(tokens).some(isPlaceholder) ? [`${section}.join_token_file`] : [];
  });
}

function* autoTlsFindings({ autoTls, raft, agents, tls, isClient }: Config): Generator<Finding> {
  if (pki().rootsIn(autoTls.ca).length > 1 || [raft, agents].some((one) => tokensOf(one).length > 1)) {
    const message =
      "still accepts an old CA or join token. When the status lists no agent with old credentials, reload with the new file";
    yield { code: "unfinished_rotation", setting: "auto_tls", message };
  }
  if (!isClient && [raft, agents].flatMap(tokensOf).some(({ length }) => length < SECRET_LENGTH_MIN)) {
    const message = `lets a stranger test guesses of a join token, and one has fewer than ${SECRET_LENGTH_MIN} characters. Replace it`;
    yield { code: "weak_join_token", setting: "auto_tls", message };
  }
  if (isClient && tls.isEnabled && tls.certFile === "") {
    const message = "has a certificate that no client can verify. Use plain HTTP on loopback, or set tls.cert_file";
    yield { code: "unverifiable_certificate", setting: "tls.enabled", message };
  }
}

type JoinTokens = Pick<Config["raft"], "joinTokens" | "joinTokenFile">;

export function tokensOf({ joinTokens, joinTokenFile }: JoinTokens): readonly string[] {
  const inFile = joinTokenFile === "" ? undefined : readTokenFile(joinTokenFile);
  return [...joinTokens, ...(inFile?.ok === true ? inFile.value : [])];
}

function initialTokenKey({ initialManagementTokenFile }: Config["acl"]): string {
  return `acl.initial_management_token${initialManagementTokenFile === "" ? "" : "_file"}`;
}

function hasInitialToken(acl: Config["acl"]): boolean {
  return acl.initialManagementToken !== "" || acl.initialManagementTokenFile !== "";
}

/** Whether a client agent enforces ACLs is the servers' decision. */
function clientAclFindings({ acl }: Config): readonly Finding[] {
  const why = "on a client agent, and leaves a token with all permissions on this host. Remove it";
  return [
    ...withoutEffect("unused_bootstrap_token", { [initialTokenKey(acl)]: hasInitialToken(acl) }, why),
    ...withoutEffect("unused_bootstrap_token", harmlessInitialAcl(acl), "on a client agent"),
  ];
}

function harmlessInitialAcl(acl: Config["acl"]): Readonly<Record<string, boolean>> {
  return {
    "acl.initial_management_token_hash": acl.initialManagementTokenHash !== "",
    "acl.initial_policies": acl.hasInitialPolicies,
  };
}

function* aclFindings(config: Config, isDev: boolean): Generator<Finding> {
  const { acl, hosts } = config;
  if (!acl.isEnabled) {
    if (config.corsOrigins.includes("*") && !isDev) {
      const message = "is * without ACLs, so any website can read and change all data through a visitor's browser";
      yield { code: "open_cors", setting: "http.cors_origins", message: `${message}. List the origins` };
    }
    return;
  }
  if (acl.isAllowedByDefault) {
    const message = "is allow, so a request without a token can read and change all data. Set it to deny";
    yield { code: "default_allow", setting: "acl.default_policy", message };
  }
  const { length } = acl.initialManagementToken;
  if (length > 0 && length < SECRET_LENGTH_MIN && (!isDev || isPublic(hosts))) {
    const message = `has fewer than ${SECRET_LENGTH_MIN} characters, and could be guessed. Replace that token`;
    yield { code: "weak_bootstrap_token", setting: initialTokenKey(acl), message };
  }
}

function* scriptFindings({ checks, acl, hosts, isClient }: Config): Generator<Finding> {
  if (checks.hasScripts && !isClient && isPublic(hosts) && (!acl.isEnabled || acl.isAllowedByDefault)) {
    const message =
      "lets anyone who reaches the API run commands here. Use checks.commands, or ACLs that deny by default";
    yield { code: "open_scripts", setting: "checks.scripts", message };
  }
}

function* backupFindings({ backup }: Config): Generator<Finding> {
  if (backup.url !== "" && !backup.isEncrypted) {
    const message =
      "is false, so whoever can read or write the backups can read or forge all data. Set backup.key_file";
    yield { code: "unencrypted_backup", setting: "backup.encrypt", message };
  }
}

function* historyFindings({ history }: Config): Generator<Finding> {
  const prefixes = history.exclude.filter((prefix) => prefix.includes("*"));
  if (prefixes.length === 0) return;
  const message = `takes prefixes, so the * in ${prefixes.map((one) => JSON.stringify(one)).join(", ")} matches only an asterisk, and the history records the values of other keys. List each prefix without it`;
  yield { code: "literal_asterisk", setting: "history.exclude", message };
}
