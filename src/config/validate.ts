import { ok } from "../base/index.ts";
import { pathExists } from "../disk/index.ts";
import { isAclUndecided, type Config } from "./config.ts";
import { joinSourceError, parseJoinSource } from "./join-source.ts";
import { ipVersion, parseNetwork } from "./network.ts";
import { raftDirectoryError } from "./raft-directory.ts";
import type { RawValue } from "./raw-value.ts";
import { withoutPassword } from "./redact.ts";
import type { ConfigError } from "./setting.ts";
import { readSingleToken, whyUnreadable, readTokenFile } from "./text-file.ts";
import { checkAudit } from "./validate-audit.ts";
import { automaticFiles, checkAutoTls } from "./validate-auto-tls.ts";
import { checkBackup, checkIdleBackupSettings } from "./validate-backup.ts";
import { checkEtcdClients } from "./validate-etcd.ts";
import { checkApiExposure, checkIdleProtections, checkPeerExposure } from "./validate-exposure.ts";

/** At a lower rate, a follower would need the next snapshot before it has received this one. */
const RATE_MIN = 16 * 1024;

/** HOST of HOST:PORT, without the brackets of an IPv6 one. */
function hostOf(address: string): string {
  return address.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
}

function isUnspecified(host: string): boolean {
  return host === "0.0.0.0" || host === "::" || host === "";
}

function isHostPort(address: string): boolean {
  const port = /^(?:\[[0-9a-fA-F:.]+\]|[^:[\]/\s]+):(\d{1,5})$/.exec(address)?.[1];
  return port !== undefined && Number(port) <= 65_535;
}

/** Reports an error, unless the setting or one in `related`, which could make its value valid, failed to parse. */
type Report = (key: string, message: string, related?: readonly string[]) => void;

export interface ValidationContext {
  readonly rawValues: ReadonlyMap<string, RawValue>;
  /** Keys whose values failed to parse. They are already reported. */
  readonly invalid: ReadonlySet<string>;
  readonly isFileOnly: boolean;
  readonly isDev: boolean;
  /** A command reads one section, and uses only some of its settings. */
  readonly isSectionOnly: boolean;
  readonly arePeersDiscovered: boolean;
}

/** Finds settings that are valid on their own but conflict with each other. */
export function validateConfig(
  config: Config,
  { rawValues, invalid, isFileOnly, isDev, isSectionOnly, arePeersDiscovered }: ValidationContext,
): readonly ConfigError[] {
  const errors: ConfigError[] = [];
  const report: Report = (key, message, related = []) => {
    if (![key, ...related].some((name) => invalid.has(name)))
      errors.push({ source: rawValues.get(key)?.source ?? key, message });
  };
  checkNode(config, report);
  checkAutoTls(config, report);
  checkCertificates(config, report);
  checkEtcdClients(config, report);
  checkNetworks(config, report);
  checkApiExposure(config, report);
  checkIdleProtections(config, report);
  checkInitialAcl(config, report);
  checkAudit(config, report, { isFileOnly, isDev });
  // A file may be validated on a machine that does not have the tokens, or by a user who may not read them.
  const isChecked = (path: string): boolean => path !== "" && (!isFileOnly || whyUnreadable(path) === undefined);
  checkTokenFiles(config, report, isChecked);
  checkBackup(config, report, isChecked);
  if (!isSectionOnly) checkIdleBackupSettings(config, rawValues, report);
  if (config.tracing.isEnabled) checkTracing(config, report);
  if (!config.isClient) checkNoClient(rawValues, report);
  if (config.isClient) checkClient(config, rawValues, report, isFileOnly || arePeersDiscovered);
  else if (config.raft.isEnabled) {
    checkPeers(config, report);
    checkExpected(config, report, arePeersDiscovered);
  }
  // Skipped when only a file is validated, because flags and environment variables may still add the peers.
  else if (!isFileOnly && !rawValues.has("raft.enabled")) checkNoPeers(rawValues, report);
  return errors;
}

/**
 * A leader sends a heartbeat every tenth of the heartbeat timeout. A limit below three of them would make healthy nodes
 * look unreachable.
 */
const CONTACT_FRACTION_MIN = 3 / 10;

function checkNode({ dataDir, raft, snapshots, health }: Config, report: Report): void {
  if (raft.leaderLeaseTimeoutMs > raft.heartbeatTimeoutMs) {
    report(
      "raft.leader_lease_timeout",
      `must not be above the heartbeat timeout of ${raft.heartbeatTimeoutMs} ms: current value is ${raft.leaderLeaseTimeoutMs} ms`,
    );
  }
  if (raft.heartbeatTimeoutMs > raft.electionTimeoutMs) {
    report(
      "raft.heartbeat_timeout",
      `must not be above the election timeout of ${raft.electionTimeoutMs} ms: current value is ${raft.heartbeatTimeoutMs} ms`,
    );
  }
  const contactMsMin = Math.ceil(raft.heartbeatTimeoutMs * CONTACT_FRACTION_MIN);
  if (health.lastContactMsMax < contactMsMin) {
    report(
      "health.max_last_contact",
      `must be at least ${contactMsMin} ms, three tenths of the heartbeat timeout: current value is ${health.lastContactMsMax} ms`,
      ["raft.heartbeat_timeout"],
    );
  }
  const directoryError = raftDirectoryError(raft.dataDir, dataDir);
  if (directoryError !== undefined) report("raft.data_dir", `${directoryError}: current value is "${raft.dataDir}"`);
  if (snapshots.bytesPerSecond < RATE_MIN) {
    report(
      "snapshots.max_bytes_per_second",
      `must be at least ${RATE_MIN} bytes, or 0 for no limit: current value is ${snapshots.bytesPerSecond}`,
    );
  }
}

/** Limit for the names that a node sends to each peer. */
const NAME_BYTES_MAX = 256;

function checkTracing({ tracing }: Config, report: Report): void {
  if (!/^https?:$/.test(URL.parse(tracing.endpoint)?.protocol ?? "")) {
    const wanted = "must be an OTLP/HTTP URL such as http://127.0.0.1:4318/v1/traces";
    report("tracing.endpoint", `${wanted}: current value is "${withoutPassword(tracing.endpoint)}"`);
  }
}

function checkCertificates(config: Config, report: Report): void {
  const { caFile, certFile } = config.raft.tls;
  if (config.checks.usesAgentTls && !config.autoTls.isEnabled && caFile === "" && certFile === "")
    report("checks.agent_tls", "needs the agent's certificate: set auto_tls, or the files of raft.tls");
  for (const [key, tls, isCaNeeded] of [
    ["tls", config.tls, config.tls.areClientsChecked],
    ["raft.tls", config.raft.tls, true],
  ] as const) {
    if (!tls.isEnabled) continue;
    const missing = { cert_file: tls.certFile, key_file: tls.keyFile, ...(isCaNeeded ? { ca_file: tls.caFile } : {}) };
    // A certificate without its key, or the reverse, is a mistake even where both are optional.
    const hasOwn = tls.certFile !== "" || tls.keyFile !== "";
    const optional = automaticFiles(config, key).filter((name) => name === "ca_file" || !hasOwn);
    const by = config.implications.find(({ setting }) => setting === `${key}.enabled`)?.by;
    const implied = by === undefined ? "" : `, and is on because ${by} is set`;
    for (const [name, path] of Object.entries(missing)) {
      if (path === "" && optional.includes(name)) continue;
      if (path === "") report(`${key}.${name}`, `is missing: ${key}.enabled needs it${implied}`);
      else if (!pathExists(path)) report(`${key}.${name}`, `${path} does not exist`);
    }
  }
}

function checkInitialAcl(config: Config, report: Report): void {
  const { acl, writtenKeys } = config;
  const secret = "acl.initial_management_token";
  const [file, hash] = [`${secret}_file`, `${secret}_hash`];
  const other = acl.initialManagementTokenFile === "" ? (acl.initialManagementToken === "" ? undefined : secret) : file;
  const isHashed = acl.initialManagementTokenHash !== "";
  // An empty token does not imply ACLs, although whoever wrote the setting expects them.
  const empty = isAclUndecided(config) ? [secret, file, hash].find((key) => writtenKeys.includes(key)) : undefined;
  if (empty !== undefined)
    report(empty, "is empty, so ACLs would be off: give it a value, or set acl.enabled", ["acl.enabled"]);
  if (isHashed && other !== undefined) report(hash, `conflicts with ${other}: remove one of the two`);
  if (acl.hasInitialPolicies && !isHashed && other === undefined) {
    const message = `needs the bootstrap token with which they are created: set ${hash}, ${file} or ${secret}`;
    report("acl.initial_policies", message, [secret, file, hash]);
  }
}

function checkTokenFiles(
  { acl, raft, agents, isClient }: Config,
  report: Report,
  isChecked: (path: string) => boolean,
): void {
  const { initialManagementTokenFile: initial } = acl;
  const token = isChecked(initial) ? readSingleToken(initial) : ok("");
  if (!token.ok) report("acl.initial_management_token_file", token.error);
  // Without a token, every peer would reject this node.
  const hasPeers = raft.isEnabled || isClient;
  for (const [key, { joinTokens, joinTokenFile }] of [
    ["raft.join_token_file", raft],
    ["agents.join_token_file", agents],
  ] as const) {
    const isNeeded = hasPeers && isChecked(joinTokenFile) && joinTokens.length === 0;
    const tokens = isNeeded ? readTokenFile(joinTokenFile) : ok([]);
    if (!tokens.ok) report(key, tokens.error);
  }
}

function checkNetworks(config: Config, report: Report): void {
  for (const network of config.checks.allow.filter((text) => parseNetwork(text) === undefined)) {
    report("checks.allow", `must be a list of networks such as 10.0.0.0/8 or fd00::/8: "${network}" is not a network`);
  }
}

/** Rejects peer settings on a standalone node, unless `raft.enabled: false` is explicit. */
function checkNoPeers(rawValues: ReadonlyMap<string, RawValue>, report: Report): void {
  for (const key of ["raft.bind_addr", "raft.advertise_addr"]) {
    if (!rawValues.has(key)) continue;
    report(
      key,
      "has no effect, because a standalone node opens no peer port: set raft.enabled (--raft), raft.bootstrap, raft.bootstrap_expect or raft.join_addresses, or remove it",
      ["raft.enabled", "raft.bootstrap", "raft.bootstrap_expect", "raft.join_addresses"],
    );
  }
}

const SERVER_ONLY: ReadonlySet<string> = new Set([
  "raft.enabled",
  "raft.bind_addr",
  "raft.advertise_addr",
  "raft.bootstrap",
  "raft.bootstrap_expect",
  "raft.non_voter",
]);

/** A server would ignore these settings, so they were probably meant for another machine. */
function checkNoClient(rawValues: ValidationContext["rawValues"], report: Report): void {
  for (const key of rawValues.keys())
    if (key.startsWith("machine."))
      report(key, "applies only to client agents: set client (--client), or remove it", ["client"]);
}

function checkClient(
  { raft }: Config,
  rawValues: ValidationContext["rawValues"],
  report: Report,
  mayLackServers: boolean,
): void {
  for (const key of rawValues.keys())
    if (SERVER_ONLY.has(key) || key.startsWith("agents.") || key.startsWith("backup."))
      report(key, "applies only to servers, but client is set: remove one of the two", ["client"]);
  if (raft.joinAddresses.length === 0 && !mayLackServers)
    report("client", "needs the servers' addresses: set raft.join_addresses (--join)", ["raft.join_addresses"]);
  checkJoinAddresses(raft, report);
  checkNames(raft, report);
}

function checkNames(raft: Config["raft"], report: Report): void {
  for (const [key, name] of [
    ["raft.node_name", raft.nodeName],
    ["raft.zone", raft.zone],
  ] as const) {
    const bytes = Buffer.byteLength(name);
    if (bytes > NAME_BYTES_MAX) report(key, `must be at most ${NAME_BYTES_MAX} bytes: it has ${bytes}`);
  }
}

function checkJoinAddresses({ joinAddresses }: Config["raft"], report: Report): void {
  for (const address of joinAddresses) {
    const source = parseJoinSource(address);
    const problem = source && joinSourceError(source);
    if (problem !== undefined) report("raft.join_addresses", problem);
    if (source === undefined && !isHostPort(address))
      report("raft.join_addresses", `must be HOST:PORT, a DNS SRV name or exec=COMMAND: current value is "${address}"`);
  }
}

function checkPeers(config: Config, report: Report): void {
  const { raft, isAddressAuto } = config;
  if (!isHostPort(raft.bindAddress))
    report("raft.bind_addr", `must be HOST:PORT: current value is "${raft.bindAddress}"`);
  if (!isAddressAuto && !isHostPort(raft.advertiseAddress))
    report("raft.advertise_addr", `must be HOST:PORT or auto: current value is "${raft.advertiseAddress}"`);
  checkJoinAddresses(raft, report);
  checkNames(raft, report);
  const withPort = isAddressAuto ? raft.bindAddress : raft.advertiseAddress;
  if (/:0+$/.test(withPort)) {
    const wanted = "needs a fixed port, because peers store this node's address";
    report(isAddressAuto ? "raft.bind_addr" : "raft.advertise_addr", `${wanted}: current value is "${withPort}"`);
  }
  if (isUnspecified(hostOf(raft.advertiseAddress))) {
    report(
      "raft.advertise_addr",
      `${raft.advertiseAddress} is not an address that peers can connect to: set raft.advertise_addr to HOST:PORT or auto`,
    );
  }
  checkPeerExposure(config, hostOf(raft.bindAddress), report);
}

function checkExpected({ raft, isAddressAuto }: Config, report: Report, arePeersDiscovered: boolean): void {
  const { bootstrapExpect: expected, joinAddresses } = raft;
  const serverCount = new Set([...joinAddresses, raft.advertiseAddress]).size;
  // A join address may be this node in another spelling. If not, the node forms no cluster without most of them.
  // With 1, each server that a shared name leads to itself would form its own.
  const hasName = [...joinAddresses, raft.advertiseAddress].some((one) => ipVersion(hostOf(one)) === 0);
  const mayBeListed = isAddressAuto || (hasName && expected > 1);
  const serverCountMin = mayBeListed ? new Set(joinAddresses).size : serverCount;
  // Consul accepts any number. The bootstrap then waits for a majority of the join addresses.
  const isTooFew = expected * 2 <= serverCountMin && !arePeersDiscovered;
  // A join name may stand for any number of servers.
  const isCountKnown = joinAddresses.every((one) => ipVersion(hostOf(one)) !== 0) && !arePeersDiscovered;
  const isTooMany = isCountKnown && expected > serverCount;
  if (expected > 0 && raft.isBootstrap) {
    report("raft.bootstrap_expect", "conflicts with raft.bootstrap: set only one of them");
  }
  // The number of servers is known only at run time, where the bootstrap guards against a second cluster.
  if (joinAddresses.some((entry) => parseJoinSource(entry) !== undefined)) return;
  if (expected > 1 && joinAddresses.length === 0 && !arePeersDiscovered) {
    report("raft.bootstrap_expect", "needs the other servers' addresses: set raft.join_addresses (--join)");
  } else if (expected > 0 && (isTooFew || isTooMany)) {
    report(
      "raft.bootstrap_expect",
      `must be more than half of, and at most, the ${isTooFew ? serverCountMin : serverCount} servers (the join addresses and this node): current value is ${expected}. In the files of konsul init, list all servers with set-servers.sh, from konsul scripts`,
    );
  }
}
