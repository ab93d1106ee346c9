import { CLUSTER_VERSION_MAX, VERSION } from "../base/index.ts";
import { isLoopback, type Config } from "../config/index.ts";
import { DEFAULT_NODE_LIMITS, type Identity, type Member, type RaftNodeOptions } from "../node/index.ts";
import { parseHostPort } from "../transport/index.ts";
import { mintIncarnation } from "./identity.ts";
import { randomHex } from "./random-hex.ts";

/** This node as the membership knows it, or will know it. Its addresses follow those of the host, unless it is copied. */
export function ownMember(
  config: Config,
  identity: (Pick<Identity, "nodeId"> & Partial<Pick<Identity, "incarnation">>) | undefined,
  publicKey = "",
): Member {
  const { raft } = config;
  const minted = raft.nodeId === "" ? `node-${randomHex(4)}` : raft.nodeId;
  return {
    id: identity?.nodeId ?? minted,
    incarnation: identity?.incarnation ?? mintIncarnation(),
    name: raft.nodeName,
    get address() {
      return raft.isEnabled ? raft.advertiseAddress : "";
    },
    get httpAddress() {
      return httpAddressOf(config);
    },
    zone: raft.zone,
    version: VERSION,
    commandVersion: CLUSTER_VERSION_MAX,
    nonVoter: raft.isNonVoter,
    admitted: 0,
    publicKey,
  };
}

/** The address to which clients are redirected. It has a scheme only if it is HTTPS. */
function httpAddressOf({ httpAdvertiseAddress, hosts, port, tls, raft }: Config): string {
  // Prefer an address that other machines can reach to a loopback address.
  const host = hosts.find((one) => !isLoopback(one)) ?? hosts[0] ?? "";
  // A node that listens everywhere is reached where its peers reach it.
  const reached = (["0.0.0.0", "::", ""].includes(host) ? parseHostPort(raft.advertiseAddress)?.host : host) ?? host;
  const own = `${reached.includes(":") ? `[${reached}]` : reached}:${port}`;
  const address = httpAdvertiseAddress === "" ? own : httpAdvertiseAddress;
  return tls.isEnabled && !address.includes("://") ? `https://${address}` : address;
}

const MIB = 1024 * 1024;

export function raftSettings(
  config: Config,
): Pick<RaftNodeOptions, "timing" | "raftLimits" | "limits" | "snapshotPolicy"> {
  const { raft, limits } = config;
  const { heartbeatTimeoutMs, electionTimeoutMs, leaderLeaseTimeoutMs } = raft;
  return {
    timing: { heartbeatTimeoutMs, electionTimeoutMs, leaderLeaseTimeoutMs },
    raftLimits: {
      inflightCountMax: 256,
      inflightBytesMax: 16 * MIB,
      // With large values, a longer message would keep its receiver busy for too long.
      messageBytesMax: MIB,
      unappliedBytesMax: limits.inflightBytesMax,
      // Some seconds of a follower's lag. More would only burden the garbage collector, and a disk read is cheap.
      cacheBytesMax: 8 * MIB,
      snapshotSendsMax: config.snapshots.sendsMax,
    },
    limits: { ...DEFAULT_NODE_LIMITS, waitingBytesMax: limits.inflightBytesMax },
    snapshotPolicy: {
      intervalMs: raft.snapshotIntervalMs,
      thresholdEntries: raft.snapshotThreshold,
      thresholdBytes: raft.snapshotLogBytes,
      trailingEntries: raft.trailingLogs,
      trailingBytes: 2 * raft.snapshotLogBytes,
      // A step of this size takes two milliseconds.
      trimStepEntries: 512,
    },
  };
}
