import { existsSync } from "node:fs";
import { ok } from "../base/index.ts";
import type { Config } from "./config.ts";
import { withoutPassword } from "./redact.ts";
import { isLoopback, parseNetwork } from "./network.ts";
import { raftFolderProblem } from "./raft-folder.ts";
import type { Mistake } from "./mistake.ts";
import { readSingleToken, readTokenFile } from "./text-file.ts";
import type { Written } from "./written.ts";

/** At a lower rate, a follower would need the next snapshot before it has got this one. */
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

/**
 * Adds a mistake. `excuses` are other settings that could make the value right. If one of them cannot be read, nothing
 * is added.
 */
type Add = (key: string, message: string, excuses?: readonly string[]) => void;

export interface Origins {
  readonly written: ReadonlyMap<string, Written>;
  /** Keys whose values could not be read. They are reported already. */
  readonly unread: ReadonlySet<string>;
  readonly isFileAlone: boolean;
  readonly arePeersFound: boolean;
}

/** Finds settings that are valid one by one but contradict each other. */
export function contradictions(
  config: Config,
  { written, unread, isFileAlone, arePeersFound }: Origins,
): readonly Mistake[] {
  const mistakes: Mistake[] = [];
  const add: Add = (key, message, excuses = []) => {
    if (![key, ...excuses].some((excuse) => unread.has(excuse)))
      mistakes.push({ source: written.get(key)?.source ?? key, message });
  };
  checkNode(config, add);
  checkCertificates(config, add);
  checkCertificateTokens(config, add);
  checkApi(config, add);
  // A settings file may be judged on another machine than the one that has the tokens.
  if (!isFileAlone) checkTokenFiles(config, add);
  if (config.tracing.isEnabled) checkTracing(config, add);
  if (!config.isClient) checkNoClient(written, add);
  if (config.isClient) checkClient(config, written, add, isFileAlone);
  else if (config.raft.isEnabled) {
    checkPeers(config, add);
    checkExpected(config, add, arePeersFound);
  }
  // Not for a file alone, because flags and variables may still add the peers.
  else if (!isFileAlone && !written.has("raft.enabled")) checkNoPeers(written, add);
  return mistakes;
}

/**
 * A leader sends heartbeats every tenth of the heartbeat timeout. A limit of less than three of them would make healthy
 * nodes look absent.
 */
const HEARTBEATS_HEARD = 3 / 10;

function checkNode({ dataDir, raft, snapshots, health }: Config, add: Add): void {
  if (raft.leaderLeaseTimeoutMs > raft.heartbeatTimeoutMs) {
    add(
      "raft.leader_lease_timeout",
      `must not be above the heartbeat timeout of ${raft.heartbeatTimeoutMs} ms: current value is ${raft.leaderLeaseTimeoutMs} ms`,
    );
  }
  if (raft.heartbeatTimeoutMs > raft.electionTimeoutMs) {
    add(
      "raft.heartbeat_timeout",
      `must not be above the election timeout of ${raft.electionTimeoutMs} ms: current value is ${raft.heartbeatTimeoutMs} ms`,
    );
  }
  const contactMsMin = Math.ceil(raft.heartbeatTimeoutMs * HEARTBEATS_HEARD);
  if (health.lastContactMsMax < contactMsMin) {
    add(
      "health.max_last_contact",
      `must be at least ${contactMsMin} ms, three tenths of the heartbeat timeout: current value is ${health.lastContactMsMax} ms`,
      ["raft.heartbeat_timeout"],
    );
  }
  const folderProblem = raftFolderProblem(raft.dataDir, dataDir);
  if (folderProblem !== undefined) add("raft.data_dir", `${folderProblem}: current value is "${raft.dataDir}"`);
  if (snapshots.bytesPerSecond < RATE_MIN) {
    add(
      "snapshots.max_bytes_per_second",
      `must be at least ${RATE_MIN} bytes, or 0 for no limit: current value is ${snapshots.bytesPerSecond}`,
    );
  }
}

/** Limit for the names that a node sends to each peer. */
const NAME_BYTES_MAX = 256;

function checkTracing({ tracing }: Config, add: Add): void {
  if (!/^https?:$/.test(URL.parse(tracing.endpoint)?.protocol ?? "")) {
    const wanted = "must be a URL of OTLP/HTTP such as http://127.0.0.1:4318/v1/traces";
    add("tracing.endpoint", `${wanted}: current value is "${withoutPassword(tracing.endpoint)}"`);
  }
}

function checkCertificates(config: Config, add: Add): void {
  for (const [key, tls, isCaNeeded] of [
    ["tls", config.tls, config.tls.areClientsChecked],
    ["raft.tls", config.raft.tls, true],
  ] as const) {
    if (!tls.isEnabled) continue;
    const missing = { cert_file: tls.certFile, key_file: tls.keyFile, ...(isCaNeeded ? { ca_file: tls.caFile } : {}) };
    for (const [name, path] of Object.entries(missing)) {
      if (path === "") add(`${key}.${name}`, `is missing: ${key}.enabled needs it`);
      else if (!existsSync(path)) add(`${key}.${name}`, `there is no file ${path}`);
    }
  }
}

/** The files may be missing, as their tokens can be created only once the cluster runs. */
function checkCertificateTokens({ etcd, tls }: Config, add: Add): void {
  const files = Object.entries(etcd.certificateTokenFiles);
  if (files.length > 0 && !(etcd.port !== 0 && tls.isEnabled && tls.areClientsChecked)) {
    const needed = ["etcd.port", "tls.enabled", "tls.client_auth"];
    add("etcd.certificate_tokens", "needs etcd.port, tls.enabled, and tls.client_auth set to require", needed);
  }
  for (const [name] of files.filter(([, file]) => file === ""))
    add("etcd.certificate_tokens", `names no file for ${name}`);
}

function checkTokenFiles({ acl, raft, agents, isClient }: Config, add: Add): void {
  const { initialManagementTokenFile: initial } = acl;
  const token = initial === "" ? ok("") : readSingleToken(initial);
  if (!token.ok) add("acl.initial_management_token_file", token.error);
  // Without any token the node would be refused by all others, for ever.
  const arePeersMet = raft.isEnabled || isClient;
  for (const [key, { joinTokens, joinTokenFile }] of [
    ["raft.join_token_file", raft],
    ["agents.join_token_file", agents],
  ] as const) {
    const isNeeded = arePeersMet && joinTokenFile !== "" && joinTokens.length === 0;
    const tokens = isNeeded ? readTokenFile(joinTokenFile) : ok([]);
    if (!tokens.ok) add(key, tokens.error);
  }
}

function checkApi(config: Config, add: Add): void {
  const { hosts, isInsecure } = config;
  for (const network of config.checks.allow.filter((text) => parseNetwork(text) === undefined)) {
    add("checks.allow", `must hold networks such as 10.0.0.0/8 or fd00::/8: "${network}" is none`);
  }
  const isApiGuarded =
    config.acl.isEnabled || (config.tls.isEnabled && config.tls.areClientsChecked && config.tls.plainPort === 0);
  const open = hosts.find((host) => !isLoopback(host));
  if (open !== undefined && !isInsecure && !isApiGuarded) {
    add(
      "host",
      `${open} is no loopback address, and the HTTP API has no access control there: set acl.enabled or tls.client_auth, or insecure if that is what you want`,
      ["acl.enabled", "tls.enabled", "tls.client_auth", "insecure"],
    );
  }
}

/** Refuses settings for peers on a node that would run alone, unless `raft.enabled: false` says that this is wanted. */
function checkNoPeers(written: ReadonlyMap<string, Written>, add: Add): void {
  for (const key of ["raft.bind_addr", "raft.advertise_addr"]) {
    if (!written.has(key)) continue;
    add(
      key,
      "does nothing, as this node would run alone and open no peer port: set raft.enabled (--raft), raft.bootstrap, raft.bootstrap_expect or raft.join_addresses, or leave it out",
      ["raft.enabled", "raft.bootstrap", "raft.bootstrap_expect", "raft.join_addresses"],
    );
  }
}

/** Settings that make or form a server. */
const OF_SERVERS: ReadonlySet<string> = new Set([
  "raft.enabled",
  "raft.bind_addr",
  "raft.advertise_addr",
  "raft.bootstrap",
  "raft.bootstrap_expect",
  "raft.non_voter",
]);

/** Servers ignore them, and whoever wrote them meant another machine. */
function checkNoClient(written: Origins["written"], add: Add): void {
  for (const key of written.keys())
    if (key.startsWith("machine."))
      add(key, "is for machines that are no servers: set client (--client), or leave it out", ["client"]);
}

function checkClient({ raft }: Config, written: Origins["written"], add: Add, isFileAlone: boolean): void {
  for (const key of written.keys())
    if (OF_SERVERS.has(key) || key.startsWith("agents."))
      add(key, "is for servers, and client makes this agent none: leave one of them out", ["client"]);
  if (raft.joinAddresses.length === 0 && !isFileAlone)
    add("client", "needs the addresses of servers: name them with raft.join_addresses (--join)", [
      "raft.join_addresses",
    ]);
  checkJoinAddresses(raft, add);
  checkNames(raft, add);
}

function checkNames(raft: Config["raft"], add: Add): void {
  for (const [key, name] of [
    ["raft.node_name", raft.nodeName],
    ["raft.zone", raft.zone],
  ] as const) {
    const bytes = Buffer.byteLength(name);
    if (bytes > NAME_BYTES_MAX) add(key, `must be at most ${NAME_BYTES_MAX} bytes: it has ${bytes}`);
  }
}

function checkJoinAddresses({ joinAddresses }: Config["raft"], add: Add): void {
  for (const address of joinAddresses) {
    if (!isHostPort(address)) add("raft.join_addresses", `must be HOST:PORT: current value is "${address}"`);
  }
}

function checkPeers({ raft, isInsecure }: Config, add: Add): void {
  for (const [key, address] of [
    ["raft.bind_addr", raft.bindAddress],
    ["raft.advertise_addr", raft.advertiseAddress],
  ] as const) {
    if (!isHostPort(address)) add(key, `must be HOST:PORT: current value is "${address}"`);
  }
  checkJoinAddresses(raft, add);
  checkNames(raft, add);
  if (/:0+$/.test(raft.advertiseAddress)) {
    const wanted = "needs a port that peers can reach, as others keep the address of this node";
    add("raft.advertise_addr", `${wanted}: current value is "${raft.advertiseAddress}"`);
  }
  if (isUnspecified(hostOf(raft.advertiseAddress))) {
    add("raft.advertise_addr", `${raft.advertiseAddress} is no address that peers can reach: set raft.advertise_addr`);
  }
  const hasToken = raft.joinTokens.length > 0 || raft.joinTokenFile !== "";
  if (!isLoopback(hostOf(raft.bindAddress)) && !hasToken && !raft.tls.isEnabled && !isInsecure) {
    add(
      "raft.bind_addr",
      `${raft.bindAddress} is no loopback address, and peers prove nothing there: set a join token or raft.tls, or insecure if that is what you want`,
      ["raft.tls.enabled", "raft.join_tokens", "raft.join_token_file", "insecure"],
    );
  }
}

function checkExpected({ raft }: Config, add: Add, arePeersFound: boolean): void {
  const { bootstrapExpect: expected, joinAddresses } = raft;
  const everybody = new Set([...joinAddresses, raft.advertiseAddress]).size;
  if (expected > 0 && raft.isBootstrap) {
    add("raft.bootstrap_expect", "does not go with raft.bootstrap: set one of them");
  }
  if (expected > 1 && joinAddresses.length === 0 && !arePeersFound) {
    add("raft.bootstrap_expect", "needs the addresses of the other nodes: name them with raft.join_addresses (--join)");
  } else if (expected > 0 && (expected * 2 <= everybody || (expected > everybody && !arePeersFound))) {
    add(
      "raft.bootstrap_expect",
      `must be more than half of the join addresses and this node, which are ${everybody}, and not more than all: current value is ${expected}`,
    );
  }
}
