import { isUnreachable, quorumHealth, type SizeKeeper } from "../../../app/index.ts";
import type { ServerLinks, Stalls } from "../../../cluster/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import { parseMemberKey, type MemberKey } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import type { Metrics } from "../../../telemetry/index.ts";
import type { Replica } from "../../../replica/index.ts";

const STATE: Readonly<Record<string, number>> = {
  leader: 1,
  follower: 0,
  candidate: 2,
  "pre-candidate": 2,
  learner: 3,
  removed: 3,
};

export interface Observed {
  readonly node: RaftNode;
  readonly replica: Replica;
  readonly config: Pick<Config, "health" | "limits">;
  readonly hasFullDisk: (member: MemberKey) => boolean;
  readonly stalls: Stalls;
  readonly links: ServerLinks;
  readonly size: Pick<SizeKeeper, "expectedVoters">;
}

/** Counts the node's events, and reads its status before each scrape. Returns a function that stops this. */
export function observeRaft(metrics: Metrics, observed: Observed): () => void {
  const { node, replica, config } = observed;
  const fsync = metrics.histogram("konsul_raft_fsync_duration_seconds", {});
  const apply = metrics.histogram("konsul_raft_apply_time_seconds", {});
  const commit = metrics.histogram("konsul_raft_commit_time_seconds", {});
  const entries = metrics.counter("konsul_raft_log_entries_total", {});
  const proposals = {
    applied: metrics.counter("konsul_raft_proposals_total", { outcome: "applied" }),
    refused: metrics.counter("konsul_raft_proposals_total", { outcome: "refused" }),
    unknown: metrics.counter("konsul_raft_proposals_total", { outcome: "unknown" }),
  };
  const atStart = node.status().core;
  let ledTerm = atStart.leader === undefined ? undefined : atStart.term;
  node.observe({
    onObservation: (observation) => {
      if (observation.kind === "leader" && observation.leader !== undefined) {
        // Neither the first leader that a process sees is a change, nor one that it finds again in the same term.
        if (ledTerm !== undefined && observation.term > ledTerm) metrics.increase("konsul_raft_leader_changes_total");
        ledTerm = observation.term;
      }
      if (observation.kind === "role" && observation.role === "candidate")
        metrics.increase("konsul_raft_elections_total");
    },
    onPersist: (persisted) => {
      fsync.observe(persisted.durationMs / 1000);
      entries.increase(persisted.entries);
    },
    onApply: ({ durationMs }) => apply.observe(durationMs / 1000),
    onCommit: ({ durationMs }) => {
      commit.observe(durationMs / 1000);
      proposals.applied.increase();
    },
    onSnapshot: ({ durationMs }) => metrics.observe("konsul_raft_snapshot_duration_seconds", durationMs / 1000),
    onProposal: (outcome) => proposals[outcome].increase(),
  });
  return metrics.onScrape(() => {
    setCoreGauges(metrics, node);
    setPeerGauges(metrics, observed);
    metrics.set("konsul_raft_expected_voters", observed.size.expectedVoters());
    metrics.set("konsul_kv_keys", replica.fsm.keyCount());
    metrics.set("konsul_services", replica.fsm.services.count);
    metrics.set("konsul_sessions", replica.fsm.sessions.count);
    metrics.set("konsul_state_bytes", replica.fsm.stateBytes());
    metrics.set("konsul_state_limit_bytes", config.limits.stateBytesMax);
    metrics.set("konsul_memory_short", Number(replica.memory.isShort));
    metrics.set("konsul_watchers", replica.watcherCount + replica.watchSlots.count);
    metrics.set("konsul_watch_window_bytes", replica.fsm.changes.sizeBytes);
    const { core, now } = node.status();
    const lastContactMs = core.role === "leader" ? 0 : now - core.leaderContact;
    metrics.set("konsul_raft_last_contact_seconds", Math.min(lastContactMs, 1e9) / 1000);
    metrics.set("konsul_replica_age_seconds", Math.min(replica.freshness().ageMs / 1000, 1e9));
  });
}

function setCoreGauges(metrics: Metrics, node: RaftNode): void {
  const { core, condition } = node.status();
  const { voters } = core.membership;
  metrics.set("konsul_raft_state", STATE[core.role] ?? 0);
  metrics.set("konsul_raft_term", core.term);
  metrics.set("konsul_raft_commit_index", core.commit);
  metrics.set("konsul_raft_applied_index", core.applied);
  metrics.set("konsul_raft_log_size_bytes", node.logSizeBytes());
  metrics.set("konsul_raft_has_leader", core.leader === undefined || core.role === "removed" ? 0 : 1);
  metrics.set("konsul_raft_voters", voters.length);
  metrics.set("konsul_raft_quorum_size", Math.floor(voters.length / 2) + 1);
  metrics.set("konsul_raft_peers", Math.max(0, core.membership.members.size - 1));
  metrics.set("konsul_raft_duplicate_members", core.duplicates.length);
  metrics.set("konsul_storage_untrusted", condition.kind === "untrusted" ? 1 : 0);
}

function setPeerGauges(metrics: Metrics, { node, config, ...facts }: Observed): void {
  const terms = { health: config.health, ...facts };
  const status = node.status();
  const { core } = status;
  metrics.reset("konsul_raft_peer_up");
  metrics.reset("konsul_raft_replication_lag_entries");
  // Only the leader reports these. A former leader must not keep reporting its old values.
  metrics.reset("konsul_raft_healthy_voters");
  if (core.role !== "leader") return;
  for (const { key, match } of core.peers) {
    const peer = parseMemberKey(key).id;
    metrics.set("konsul_raft_peer_up", isUnreachable(terms, status, key) ? 0 : 1, { peer });
    metrics.set("konsul_raft_replication_lag_entries", Math.max(0, core.lastIndex - match), { peer });
  }
  const { healthyVoters } = quorumHealth(terms, status);
  metrics.set("konsul_raft_healthy_voters", healthyVoters);
}
