import { BACKUP_STATUS } from "./backup.ts";
import { DATACENTER } from "./datacenters.ts";
import { CAUSE_KINDS, CAUSE_NAME, SUSPECT_FIELDS } from "./changes.ts";
import {
  CLUSTER_VERSION,
  FINDING,
  LAG_ENTRIES,
  NODE_ID,
  PARTIAL,
  PEER_FIELDS,
  QUORUM_FIELDS,
  STALLED,
} from "./cluster.ts";
import {
  array,
  boolean,
  choice,
  integer,
  INTEGER,
  map,
  model,
  nullable,
  object,
  optional,
  STRING,
  string,
  time,
} from "./schema.ts";
import { SERVICE_NAME, STATUSES, TIMELINE } from "./services.ts";

const SINCE = nullable(time("when it began; null: not known"));

const ITEM = model("AttentionItem", "a problem that needs an operator", {
  kind: string(
    "a code, such as `service`, `server_gone`, `machine_silent`, `disk_full`, `backup_upload` or `certificate_ends`",
  ),
  level: choice(["warning", "critical"], "its severity"),
  subject: object(
    "what it is about",
    optional({
      server: NODE_ID,
      service: SERVICE_NAME,
      machine: string("the node name"),
      datacenter: string("the linked datacenter"),
    }),
  ),
  since: SINCE,
  ends: nullable(time("always null")),
  title: string("a headline"),
  text: string("the details, and what to do"),
  command: nullable(string("a command that helps; null: none")),
  "state?": choice(["down", "hurt", "warning"], "the state of the service; `hurt` means degraded"),
  "in_incident?": boolean("`incidents` already reports all of it"),
  "quorum_at_risk?": boolean("it is a reason why the quorum is lost or at risk"),
  ...SUSPECT_FIELDS,
});

const AFFECTED = model("AffectedService", "a service that an incident affects", {
  name: SERVICE_NAME,
  passing: integer("the number of its passing instances"),
  instances: integer("the number of its instances"),
});

const INCIDENT = model("Incident", "failing instances with a common cause", {
  since: SINCE,
  cause: object("the probable cause", {
    kind: choice(CAUSE_KINDS, "what `name` is"),
    name: CAUSE_NAME,
    ...optional({
      machine: string("the node that has this name or address"),
      address: string("the address of that node"),
      service: string("the service that is registered at this address"),
      instance: string("the ID of that instance"),
      status: choice(STATUSES, "the status of that instance"),
      since: nullable(time("since when it has this status; null: not known")),
      output: string("the output of its failing check"),
    }),
  }),
  down: array(AFFECTED, "the services that are down"),
  hurt: array(AFFECTED, "the services that are degraded"),
  all: integer("the number of affected services"),
  ...SUSPECT_FIELDS,
});

export const SECURITY_REPORT = model("SecurityReport", "the security of one agent's configuration", {
  settings: map(STRING, "by key, as they take effect: the ACL and TLS settings that must be the same on all servers"),
  findings: array(FINDING, "empty: nothing was found"),
});

export const ATTENTION = model("Attention", "the overall status, and the current problems", {
  verdict: object("the status as a headline", {
    level: choice(["ok", "warning", "critical", "unknown"], "its severity"),
    title: string("the headline"),
    short: string("the same in a few words"),
    text: string("the details; `{since}` is a placeholder for the time"),
    since: SINCE,
    "names?": array(STRING, "the service names in the title"),
    "quorum_at_risk?": boolean("the quorum is lost, or would be by the next failure"),
    "services_healthy?": boolean("there are services, and they, their machines and the voters are healthy"),
  }),
  counts: object("the number of services that are not passing, by state", {
    down: integer("without a usable instance"),
    hurt: integer("degraded: some instances are critical"),
    unavailable: integer("without a usable instance because of maintenance"),
    warning: integer("with a warning"),
    maintenance: integer("partly in maintenance"),
  }),
  items: array(ITEM, "those that put the quorum at risk first, then the other critical ones"),
  incidents: array(INCIDENT, "the current incidents"),
  "maintenance?": array(string("a name"), "the nodes in maintenance"),
  "backup?": BACKUP_STATUS,
  "datacenters?": array(DATACENTER, "the links and invitations, if there are any"),
  ...PARTIAL,
  cluster: string("the name of the datacenter"),
  server: string("the node ID of the server that responded"),
  now: time("its time"),
  lineage: string("as in the header `X-Konsul-Cluster`"),
  "open?": array(STRING, "with ACLs: the resources of which the token may read at least a part"),
  "limited?": array(STRING, "with ACLs: those of which it may read only a part"),
  changed: object("numbers that change when a part of the state does, so that a client knows what to reload", {
    kv: integer("for keys"),
    services: integer("for the catalog"),
    sessions: integer("for sessions"),
    acl: integer("for tokens and policies"),
    cluster: integer("for the servers; it changes every 2 seconds"),
  }),
});

export const SERVER_OVERVIEW = model("ServerOverview", "the servers, and the figures of the cluster", {
  servers: array(
    object("a server", {
      ...PEER_FIELDS,
      address: PEER_FIELDS.address,
      lag_entries: LAG_ENTRIES,
      "stalled?": STALLED,
      disk_free_bytes: nullable(integer("its free disk space; null: not known")),
      day: TIMELINE,
    }),
    "all members",
  ),
  elections: array(
    object("an election", {
      time: time("its time"),
      title: string("names the new leader"),
      text: string("always empty"),
    }),
    "those of the last 24 hours",
  ),
  facts: object("the figures of the cluster", {
    ...QUORUM_FIELDS,
    state_bytes: integer("the size of the state"),
    state_bytes_max: integer("the value of `limits.max_state_bytes`"),
    log_bytes: integer("the size of the Raft log"),
    last_backup: nullable(time("the time of the last backup; null: none is known")),
    cluster_version: CLUSTER_VERSION,
    keys: integer("the number of keys"),
    history_since: nullable(time("the start of the history; null: there is none")),
    history_bytes: nullable(integer("the size of the history; null: it is disabled")),
  }),
  ...PARTIAL,
});

export const BACKUP_LIST = model("BackupList", "the recent backups", {
  backups: array(
    object("a backup", {
      time: time("when it was taken"),
      index: integer("the index of its state"),
      size_bytes: integer("its size"),
      token: string("the accessor ID of the token that took it"),
    }),
    "newest first",
  ),
});

export const INDEX_TIMES = model("IndexTimes", "the times of indexes", {
  times: array(array(INTEGER, "a pair"), "`[index, ms since 1970]`, oldest first"),
});
