import { duration, flag, integer } from "./kinds.ts";

/** Initial values. Once the cluster has stored its own autopilot settings, those apply. */
export const AUTOPILOT = {
  cleanupDeadServers: flag({
    key: "autopilot.cleanup_dead_servers",
    default: "true",
    help: "demote failed voters and remove dead servers, as far as autopilot.min_quorum allows",
  }),
  lastContactThresholdMs: duration({
    key: "autopilot.last_contact_threshold",
    default: "500ms",
    min: 100,
    help: "a server without contact to the leader for longer than this is unhealthy",
  }),
  trailingLogsMax: integer({
    key: "autopilot.max_trailing_logs",
    default: "1000",
    help: "a server whose replication lag exceeds this many entries is unhealthy",
  }),
  minQuorum: integer({
    key: "autopilot.min_quorum",
    default: "0",
    help: "minimum number of voters and standbys to keep when servers fail; 0 keeps raft.bootstrap_expect voters, and at least three",
  }),
  deadServerAfterMs: duration({
    key: "autopilot.dead_server_after",
    default: "10m",
    min: 1000,
    help: "a server that is unreachable for this long is dead and may be removed",
  }),
  stabilizationMs: duration({
    key: "autopilot.server_stabilization_time",
    default: "10s",
    help: "how long a server must be healthy before promotion, or unhealthy before replacement; skipped while the cluster forms",
  }),
  hasRedundancyZones: flag({
    key: "autopilot.redundancy_zones",
    default: "false",
    help: "keep one voter per zone (raft.zone); the zone's other servers are standbys",
  }),
  hasUpgradeMigration: flag({
    key: "autopilot.upgrade_migration",
    default: "true",
    help: "replace the voters with servers of a newer release once there are as many of them",
  }),
};
