import type { Config } from "./config.ts";
import { isLoopback } from "./network.ts";

type Report = (key: string, message: string, related?: readonly string[]) => void;

const ACL_KEYS = ["acl.enabled", "insecure"];

/** Rejects an API that anyone on the network could use, unless `insecure` allows that. */
export function checkApiExposure({ hosts, tls, etcd, acl, isInsecure }: Config, report: Report): void {
  if (isInsecure || acl.isEnabled) return;
  const open = hosts.find((host) => !isLoopback(host));
  const hasPlainPort = tls.isEnabled && tls.plainPort !== 0;
  const openPlain = hasPlainPort ? tls.plainHosts.find((host) => !isLoopback(host)) : undefined;
  const needsCertificate = tls.isEnabled && tls.areClientsChecked && !hasPlainPort;
  if (open !== undefined && !needsCertificate) {
    const message = `${open} is not a loopback address, and the HTTP API would be open to anyone: set acl.enabled or tls.client_auth, or set insecure to allow this`;
    report("host", message, [...ACL_KEYS, "tls.enabled", "tls.client_auth"]);
  } else if (openPlain !== undefined) {
    const message = `${openPlain} is not a loopback address, and tls.plain_port would be open to anyone: set acl.enabled, or set insecure to allow this`;
    report("tls.plain_host", message, ACL_KEYS);
  } else if (open !== undefined && etcd.clientAuth === "optional") {
    const message = `is optional, so etcd.port on ${open} would be open to anyone: set it to require, or set acl.enabled`;
    report("etcd.client_auth", message, ACL_KEYS);
  }
}

/** Rejects a peer port at `bindHost` where anyone could join as a server. A server reads all data, whatever the ACLs say. */
export function checkPeerExposure({ raft, acl, isInsecure }: Config, bindHost: string, report: Report): void {
  const hasToken = raft.joinTokens.length > 0 || raft.joinTokenFile !== "";
  const needsCertificate = raft.tls.isEnabled && !raft.tls.isPlainAccepted;
  const isDenying = acl.isEnabled && !acl.isAllowedByDefault;
  const isLocal = isLoopback(bindHost);
  if (hasToken || needsCertificate || ((isLocal || isInsecure) && !isDenying)) return;
  const reach = isLocal ? "is open to every user of this host" : "is not a loopback address";
  const withTls = raft.tls.isEnabled ? "remove raft.tls.accept_plain" : "raft.tls";
  const otherwise = isDenying
    ? ". Anyone could join as a server, and read all data despite the ACLs"
    : ", or set insecure to allow this";
  report(
    "raft.bind_addr",
    `${raft.bindAddress} ${reach}, and peers would not be authenticated: set a join token or ${withTls}${otherwise}`,
    ["raft.tls.enabled", "raft.join_tokens", "raft.join_token_file", "insecure"],
  );
}

/** Rejects settings that look like a protection, but neither turn one on nor have an effect. */
export function checkIdleProtections({ tls, raft, etcd, checks, writtenKeys }: Config, report: Report): void {
  const isOffByChoice = (key: string, isEnabled: boolean): boolean => !isEnabled && writtenKeys.includes(key);
  const isCaUsed = etcd.clientAuth !== "inherit" && etcd.caFile === "";
  const isCaDecided = writtenKeys.includes("tls.client_auth") || isOffByChoice("tls.enabled", tls.isEnabled);
  if (tls.caFile !== "" && !isCaUsed && !isCaDecided) {
    const message = "verifies no client: set tls.client_auth to require, or to off if clients need no certificate";
    report("tls.ca_file", message, ["tls.client_auth", "etcd.client_auth"]);
  }
  for (const [key, isSet, section, { isEnabled }] of [
    ["tls.plain_port", tls.plainPort !== 0, "tls", tls],
    ["raft.tls.peer_name", raft.tls.peerName !== "", "raft.tls", raft.tls],
  ] as const) {
    const toggle = `${section}.enabled`;
    if (isSet && !isEnabled && !writtenKeys.includes(toggle))
      report(key, `has no effect without TLS: set ${toggle} to true, or to false`, [toggle]);
  }
  if (checks.hasScripts && checks.commands.length > 0)
    report("checks.commands", "restricts nothing, because checks.scripts allows any command: remove one of the two");
}
