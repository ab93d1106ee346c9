import type { MemberKey } from "../../../base/index.ts";
import { formingProgress, needsRecovery } from "../../../cluster/index.ts";
import { FORMING_ADVICE, QUORUM_LOSS_ADVICE, RECOVERY_ADVICE } from "../../cluster/advice.ts";
import { isQuorumStalled, isUnreachable, quorumHealth } from "../../cluster/reachability.ts";
import type { ServerContext } from "../../context.ts";
import { freeSpaceAdvice } from "../disk-advice.ts";
import { unreachableSince } from "../server-timelines.ts";
import { memberNames, type Finding, type ProblemEntry, type Status } from "./problem.ts";

/** After a start or a broken connection, a server needs some time to find the other members. */
const RECONNECT_MS = 3000;
/** Forming a cluster, joining it and catching up normally take a few seconds. */
const SETTLE_MS = 10_000;

/** Problems of the quorum, and of the members that it needs. */
export const MEMBER_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "cluster_forming",
    concerns: "cluster",
    delayMs: SETTLE_MS,
    isHeadline: true,
    costsVoter: true,
    *find(_, { core }) {
      if (!core.isForming) return;
      const { expected, present } = formingProgress(core);
      const title = `Writes are unavailable: the cluster is waiting for ${expected} voters, has ${present}`;
      yield { level: "warning", stage: title, title, text: `To continue, ${FORMING_ADVICE}.` };
    },
  },
  {
    kind: "quorum_lost",
    concerns: "cluster",
    delayMs: RECONNECT_MS,
    isHeadline: true,
    *find(_, status) {
      const { core } = status;
      if (needsRecovery(core)) {
        const title =
          "Writes are unavailable: there is no quorum without servers that were rolled back, or whose disk failed";
        const text = `They are ${labelsOf(status, core.distrusted).join(", ")}. To continue, ${RECOVERY_ADVICE}.`;
        yield { level: "critical", stage: "recovery", title, text };
      } else if (core.leader === undefined && core.role !== "removed" && !core.isForming) {
        const { voters } = core.membership;
        const lost = voters.filter((key) => core.unconnected.includes(key) || core.distrusted.includes(key));
        if (lost.length === 0 || lost.length < voters.length / 2) return;
        const text = `Of ${voters.length} voters, it lacks ${labelsOf(status, lost).join(", ")}. To continue, ${QUORUM_LOSS_ADVICE}.`;
        yield { level: "critical", title: "Writes are unavailable: the cluster has lost its quorum", text };
      }
    },
  },
  {
    kind: "server_unreached",
    concerns: "self",
    delayMs: SETTLE_MS,
    isHeadline: true,
    *find({ peerAddress }, status) {
      if (status.core.membership.members.size > 0) return;
      yield {
        level: "warning",
        server: memberNames(status).server,
        title: "The leader cannot reach this node, so it receives no data",
        text: `The other servers must be able to connect to ${peerAddress()}: set raft.advertise_addr, or open the port.`,
      };
    },
  },
  {
    costsVoter: true,
    ...memberFault("server_distrusted", ({ label }, _, { core }) => ({
      level: "critical",
      title: `Server ${label} was rolled back to an older copy, or its disk failed`,
      text: needsRecovery(core)
        ? `It does not vote, and the other voters are no quorum. To continue, ${RECOVERY_ADVICE}.`
        : "It does not vote. It repairs itself while there is a leader. Without one, restart it and keep its data directory.",
      command: needsRecovery(core) ? "konsul recover inspect /var/lib/konsul" : undefined,
    })),
  },
  {
    costsVoter: true,
    ...memberFault("disk_stalled", ({ label }) => ({
      level: "critical",
      title: `The disk of ${label} does not respond`,
      text: "The server cannot store writes in time, and does not count for the quorum. Repair the volume of its data directory: it then recovers automatically.",
      command: "dmesg",
    })),
  },
  {
    costsVoter: true,
    ...memberFault("disk_full", ({ key, label }, { fullDisks }) => {
      const toFree = fullDisks.bytesToFree(key);
      const full = { level: "critical", title: `The disk of ${label} is full`, command: "df -h" } as const;
      if (toFree > 0) {
        const text = `It stores no writes, not even deletes. Free ${freeSpaceAdvice(toFree)}: it then accepts deletes again.`;
        return { ...full, stage: "exhausted", text };
      }
      if (fullDisks.isQuorumFull) {
        const text =
          "No majority of the servers has room, so only deletes are accepted. Delete keys or free disk space: writes resume once the reserve, limits.disk_reserve_bytes, is available again.";
        return { ...full, stage: "rejecting", text };
      }
      const text = "Writes continue while a majority of the servers has room. Free disk space, or enlarge the volume.";
      return { ...full, title: `The disk of ${label} is nearly full`, text };
    }),
  },
  {
    delayMs: RECONNECT_MS,
    costsVoter: true,
    ...memberFault("server_gone", ({ key, server, label }, context, status) => ({
      level: "critical",
      since: unreachableSince(context, key),
      title: `Server ${label} is unreachable`,
      text: [
        restartAdvice(context, status, key),
        `If it is running, check its disk and the network between the servers: its address is ${status.core.membership.members.get(key)?.address}.`,
        // A removal needs a quorum.
        ...(status.core.leader === undefined || isQuorumStalled(context, status)
          ? []
          : [`If its host is permanently lost, remove it with konsul cluster leave ${server}.`]),
      ].join(" "),
      command: "systemctl start konsul",
      health: ["peers_reachable", "warn"],
    })),
  },
  {
    costsVoter: true,
    ...memberFault("server_stalled", ({ label }) => ({
      level: "critical",
      title: `Server ${label} responds, but stores or applies no writes`,
      text: "It does not count for the failure tolerance. Check its disk and its log.",
    })),
  },
  {
    delayMs: SETTLE_MS,
    ...memberFault("server_behind", ({ key, server, label }, { insight }, status) => ({
      level: "warning",
      since: insight.behindSince.get(server),
      title: `Server ${label} has a replication lag of ${lagEntries(status, key)} entries`,
      text: "Do not restart another server until it has caught up.",
    })),
  },
  {
    kind: "server_behind",
    concerns: "self",
    *find({ replica }, status) {
      if (!replica.isBehind()) return;
      const { server, label } = memberNames(status);
      yield {
        level: "warning",
        server,
        title: `Server ${label} does not keep up with the leader`,
        text: "It forwards its requests to the leader. Check its disk, its CPU and its network, and restart no other server until it has caught up.",
        health: ["replication_lag", "fail"],
      };
    },
  },
  {
    kind: "link_broken",
    concerns: "cluster",
    delayMs: RECONNECT_MS,
    costsVoter: true,
    find: (context, status) =>
      quorumHealth(context, status).brokenLinks.map((link) => {
        const addresses = link.flatMap((key) => status.core.membership.members.get(key)?.address ?? []);
        return {
          level: "warning",
          instance: link.join(),
          title: `Servers ${labelsOf(status, link).join(" and ")} cannot reach each other`,
          text: `Neither can vote for the other. Check the network between ${addresses.join(" and ")}, and their logs for rejected connections.`,
          health: ["peers_reachable", "warn"],
        };
      }),
  },
];

type MemberFault =
  | "server_distrusted"
  | "disk_stalled"
  | "disk_full"
  | "server_gone"
  | "server_stalled"
  | "server_behind";

/** A member has at most one of these faults, since each would cause the later ones. */
function faultOf(context: ServerContext, status: Status, key: MemberKey): MemberFault | undefined {
  const stall = context.stalls.of(key);
  if (status.core.distrusted.includes(key)) return "server_distrusted";
  if (stall === "disk") return "disk_stalled";
  if (context.hasFullDisk(key)) return "disk_full";
  if (status.core.role !== "removed" && isUnreachable(context, status, key)) return "server_gone";
  if (stall === "log") return "server_stalled";
  return lagEntries(status, key) > context.health.lagEntriesMax ? "server_behind" : undefined;
}

/** An entry with a finding for each member that has this fault. */
function memberFault(
  kind: MemberFault,
  describe: (
    member: ReturnType<typeof memberNames> & { readonly key: MemberKey },
    context: ServerContext,
    status: Status,
  ) => Finding,
): ProblemEntry<ServerContext> {
  return {
    kind,
    concerns: "member",
    *find(context, status) {
      // A server that is joining is not in its own membership yet.
      for (const key of new Set(status.core.membership.members.keys()).add(status.self)) {
        if (faultOf(context, status, key) !== kind) continue;
        const member = { key, ...memberNames(status, key) };
        const health: Finding["health"] = key === status.self ? ["storage", "fail"] : ["peers_healthy", "warn"];
        yield { server: member.server, health, ...describe(member, context, status) };
      }
    },
  };
}

function restartAdvice({ comparison }: ServerContext, { core }: Status, key: MemberKey): string {
  if (comparison.resultOf(key) === "different")
    return "It has different data, and may have exited for that reason: it then refuses to start.";
  return core.membership.voters.includes(key)
    ? "Restart it with its existing data directory."
    : "It has no vote. If it was replaced, leave it stopped: by default, autopilot removes it after ten minutes. Otherwise restart it with its existing data directory.";
}

function lagEntries({ core }: Status, key: MemberKey): number {
  return core.lastIndex - (core.peers.find((one) => one.key === key)?.match ?? core.lastIndex);
}

function labelsOf(status: Status, keys: readonly MemberKey[]): readonly string[] {
  return keys.map((key) => memberNames(status, key).label);
}
