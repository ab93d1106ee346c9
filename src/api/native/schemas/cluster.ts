import { AUTOPILOT_BODY } from "../../../app/index.ts";
import { BACKUP_STATUS } from "./backup.ts";
import { DATACENTER } from "./datacenters.ts";
import { WRITE_INDEX } from "./keys.ts";
import { array, boolean, choice, integer, MESSAGE, model, nullable, object, STRING, string, time } from "./schema.ts";

export const STALLED = nullable(
  choice(
    ["disk", "log"],
    "`disk`: its disk does not respond; `log`: it responds, but stores or applies no entries; null: neither",
  ),
);

export const NODE_ID = string("the node ID");
const NODE_NAME = string("the node name, by default the host name");
export const RELEASE = string("the release that it runs");
export const TERM = integer("the Raft term");
export const ZONE = nullable(string("its redundancy zone; null: none"));
export const PARTIAL = { "partial?": boolean("no leader could be reached: this is the local server's view") };

const STATE = choice(
  ["healthy", "degraded", "unavailable"],
  "`degraded`: a voter is unhealthy or missing, or two cannot reach each other; `unavailable`: no leader is known, or the cluster is forming",
);
const FAILURE_TOLERANCE = nullable(
  integer("the number of voters that can fail, so that the rest still elect a leader; null: not known"),
);
const LAST_CONTACT = nullable(integer("milliseconds since the last contact; null: there was none"));
export const CLUSTER_VERSION = integer("the cluster version");
export const LAG_ENTRIES = nullable(integer("its replication lag in log entries; null: not known"));

export const QUORUM_FIELDS = {
  quorum: integer("the number of voters that form a majority"),
  voters: integer("the number of voters"),
};

const SHORTAGE_FIELDS = {
  "forming?": boolean("the cluster has never had its expected voters, and rejects writes"),
  "missing_voters?": integer("how many voters the cluster lacks of those that it had, or of `raft.bootstrap_expect`"),
  "waiting?": array(
    object("a learner", { id: NODE_ID, reason: string("why it does not vote yet") }),
    "while voters are missing: the learners that could take their place",
  ),
};

const ADDRESS_FIELDS = {
  id: NODE_ID,
  name: string("the node name"),
  address: string("the address of its peer port"),
  http_address: string("the address of its HTTP API"),
};

export const MEMBER_ADDRESS = model("Leader", "the leader", ADDRESS_FIELDS);

export const CURRENT_LEADER = model("CurrentLeader", "the leader and its term", { ...ADDRESS_FIELDS, term: TERM });

export const PEER_FIELDS = {
  ...ADDRESS_FIELDS,
  state: choice(
    ["leader", "follower", "candidate", "learner", "unreachable", "removed"],
    "its role, if it is reachable",
  ),
  voter: boolean("it counts towards the quorum"),
  zone: ZONE,
  version: RELEASE,
};

export const PEER_LIST = model("PeerList", "the servers", {
  peers: array(object("a server", PEER_FIELDS), "all members"),
  ...PARTIAL,
});

const HEALTH_FIELDS = {
  id: NODE_ID,
  state: choice(["leader", "voter", "non-voter", "staging"], "`staging`: it becomes a voter once it is stable"),
  healthy: boolean("it meets autopilot's thresholds"),
  reasons: array(STRING, "why it is not healthy"),
  stable_since: time("when `healthy` last changed"),
  last_contact_ms: LAST_CONTACT,
  last_index: integer("the last index in its log"),
};

const SERVERS_HEALTH = array(model("ServerHealth", "autopilot's view of a server", HEALTH_FIELDS), "all members");

export const FINDING = model("Finding", "a configuration that is less secure than it looks", {
  code: string("such as `default_allow`, `readable_secret` or `servers_differ`"),
  setting: string("the settings that it is about"),
  message: string("the effect and the remedy; it continues a sentence that begins with `setting`"),
  "server?": NODE_ID,
  "machine?": string("the node name of the client agent that forwarded the request"),
});

export const CLUSTER_STATUS = model("ClusterStatus", "the status of the cluster", {
  cluster_id: string("the cluster ID"),
  state: STATE,
  leader: nullable(object("the leader; null: none is known", ADDRESS_FIELDS)),
  nodes: array(
    object("a server", {
      ...PEER_FIELDS,
      last_contact_ms: LAST_CONTACT,
      match_index: nullable(integer("the last index that it has stored; null: not known")),
      lag_entries: LAG_ENTRIES,
      disk_full: boolean("it is out of disk space"),
      "stalled?": STALLED,
    }),
    "all members",
  ),
  ...QUORUM_FIELDS,
  healthy_voters: nullable(
    integer("the number of healthy voters, less the failure tolerance that `broken_links` cost; null: not known"),
  ),
  failure_tolerance: FAILURE_TOLERANCE,
  "broken_links?": array(array(NODE_ID, "two node IDs"), "the pairs of reachable voters that cannot reach each other"),
  ...SHORTAGE_FIELDS,
  "distrusted?": array(
    STRING,
    "the node IDs of servers that were rolled back or reported a failed disk, and do not vote",
  ),
  "advice?": string("only if the other voters are no quorum without them: how to recover"),
  "restore_pending?": string("only while a new cluster waits for its backup: why"),
  clocks_disagree: boolean("the servers do not agree on the time"),
  "data_differs?": boolean("servers have different data at the same index; absent before 2.2.0"),
  "security?": array(FINDING, "about all reachable servers; they do not affect `state`"),
  "backup?": BACKUP_STATUS,
  "datacenters?": array(DATACENTER, "the links and invitations, if there are any"),
  autopilot: nullable(
    object("autopilot's view; null: not known", {
      healthy: boolean("all servers are healthy"),
      servers: SERVERS_HEALTH,
    }),
  ),
  ...PARTIAL,
  stats: object("the Raft log of the server that responded", {
    term: TERM,
    commit_index: integer("the last committed index"),
    applied_index: integer("the last applied index"),
    "state_index?": integer(
      "the index of the current state, for `at` and `revert`; after a restore it is above the log's",
    ),
    last_log_index: integer("the last index in the log"),
    first_log_index: integer("the first index in the log"),
    last_snapshot_index: integer("the index of the last snapshot"),
    log_size_bytes: integer("the size of the log"),
  }),
});

export const RAFT_CONFIGURATION = model("RaftConfiguration", "the current Raft membership", {
  index: integer("the index of its log entry"),
  voters: array(STRING, "the node IDs of the voters"),
  outgoing: array(STRING, "during joint consensus: those of the old voters"),
  learners: array(STRING, "those of the members that do not vote"),
  cluster_version: CLUSTER_VERSION,
  epoch: object("it changes with each disaster recovery", {
    counter: integer("the number of recoveries"),
    random: string("distinguishes recoveries with the same counter"),
  }),
});

export const SNAPSHOT_TAKEN = model("SnapshotTaken", "the Raft snapshot", {
  id: string("the ID of the snapshot"),
  index: integer("the last log index that it includes"),
  "state_index?": integer("the index of its state, for `at` and `revert`"),
  term: TERM,
  size_bytes: integer("its size"),
  duration_ms: integer("how long it took; 0: the previous snapshot was up to date"),
});

export const CLUSTER_HEALTH = model("ClusterHealth", "the health of the servers", {
  state: STATE,
  failure_tolerance: FAILURE_TOLERANCE,
  ...SHORTAGE_FIELDS,
  servers: SERVERS_HEALTH,
  ...PARTIAL,
});

export const AUTOPILOT_CONFIGURATION = model(
  "AutopilotConfiguration",
  "autopilot's configuration",
  Object.fromEntries(
    Object.entries(AUTOPILOT_BODY.properties).map(([name, { type = "string", description = "" }]) => [
      name,
      { type, description },
    ]),
  ),
);

export const AUTOPILOT_STORED = model("AutopilotStored", "the configuration was stored", {
  message: MESSAGE,
  modify_index: WRITE_INDEX,
});

export const AUTOPILOT_STATE = model("AutopilotState", "autopilot's view of the cluster", {
  healthy: nullable(boolean("all servers are healthy, and no voter is missing; null: not known")),
  failure_tolerance: FAILURE_TOLERANCE,
  leader: nullable(string("the node ID of the leader; null: none is known")),
  voters: array(STRING, "the node IDs of the voters"),
  servers: array(
    object("a server", {
      ...HEALTH_FIELDS,
      "name?": NODE_NAME,
      "zone?": ZONE,
      "version?": RELEASE,
      waits_for: nullable(string("the condition for autopilot's next step with it; null: none is planned")),
    }),
    "all members",
  ),
  ...SHORTAGE_FIELDS,
  last_action: nullable(string("what autopilot did last; null: nothing")),
  ...PARTIAL,
});

export const MEMBER_JOINED = model("MemberJoined", "the server is a member", {
  node_id: NODE_ID,
  address: ADDRESS_FIELDS.address,
  status: choice(["learner", "voter"], "its role"),
});

export const MEMBER_REMOVED = model("MemberRemoved", "the node was removed from the cluster", {
  message: MESSAGE,
  node_id: NODE_ID,
  "node_name?": NODE_NAME,
});

export const MEMBER_CHANGED = model("MemberChanged", "the role of the server was changed", {
  message: MESSAGE,
  node_id: NODE_ID,
  "node_name?": NODE_NAME,
  status: choice(["learner", "voter"], "its new role"),
});

export const SIZE_ACCEPTED = model("SizeAccepted", "the cluster misses no voter any more", {
  message: MESSAGE,
  voters: QUORUM_FIELDS.voters,
});

export const LEADERSHIP_TRANSFERRED = model(
  "LeadershipTransferred",
  "leadership was transferred, or the target has it already",
  {
    message: MESSAGE,
  },
);

export const INDEX_ADVANCED = model("IndexAdvanced", "the index was raised, or was already as high", {
  message: MESSAGE,
  modify_index: WRITE_INDEX,
});

export const UPGRADE_STATUS = model("UpgradeStatus", "the versions", {
  cluster_version: CLUSTER_VERSION,
  next_version: nullable(integer("the version that finalizing would set; null: no higher one is supported by all")),
  behind: array(STRING, "a line for each server that supports less than others do"),
  members: array(
    object("a server", {
      id: NODE_ID,
      "name?": NODE_NAME,
      version: RELEASE,
      voter: PEER_FIELDS.voter,
      cluster_versions: object("the cluster versions that it supports", {
        min: integer("the lowest"),
        max: integer("the highest"),
      }),
    }),
    "all members",
  ),
});

export const UPGRADE_FINALIZED = model(
  "UpgradeFinalized",
  "the cluster version was raised, or is the highest already",
  {
    message: MESSAGE,
    cluster_version: CLUSTER_VERSION,
  },
);
