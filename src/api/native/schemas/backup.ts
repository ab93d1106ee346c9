import { BACKUP_PROBLEM_KINDS } from "../../../app/index.ts";
import { WRITE_INDEX } from "./keys.ts";
import {
  array,
  boolean,
  choice,
  integer,
  map,
  MESSAGE,
  model,
  nullable,
  object,
  STRING,
  string,
  time,
} from "./schema.ts";

const COUNTS = {
  keys: integer("the number of keys"),
  services: integer("the number of service instances"),
  tokens: integer("the number of ACL tokens"),
  policies: integer("the number of ACL policies"),
};

const NAME_LIST = {
  count: integer("how many"),
  names: array(STRING, "the first 100 that the token of this request can read"),
};

const TOKEN_LIST = {
  count: integer("how many"),
  tokens: array(
    object("a token", { accessor_id: string("its accessor ID"), description: string("its description") }),
    "the first 100",
  ),
};

const OUTCOME_FIELDS = {
  left_out: map(
    object("what is not restored of one kind", {
      count: integer("how many"),
      names: array(STRING, "the first names"),
    }),
    "what is not restored, by kind: `sessions`, `locks`, `session_keys`, `expiring_keys`",
  ),
  token_stays: boolean("the token of this request is still valid after the restore"),
  "tokens_without_secret?": object(
    "tokens that work, but whose secret Consul's API cannot return, as the backup was taken without `acl:admin`; missing: none",
    TOKEN_LIST,
  ),
  "lost_queries?": object(
    "prepared queries that the restore deletes; the name of a template ends in `*`; missing: there are no queries",
    NAME_LIST,
  ),
  "revived_queries?": object("prepared queries that it brings back or changes", NAME_LIST),
};

const STATE_COUNTS = model("StateCounts", "the size of the state", {
  ...COUNTS,
  policies: COUNTS.policies,
  sessions: integer("the number of sessions"),
});

export const BACKUP_RECORDED = model("BackupRecorded", "the backup counts as the last one", { message: MESSAGE });

export const RESTORE_SKIPPED = model("RestoreSkipped", "the cluster no longer waits for a backup", {
  message: MESSAGE,
  modify_index: WRITE_INDEX,
});

export const RESTORED = model("Restored", "the backup was restored", {
  message: MESSAGE,
  modify_index: WRITE_INDEX,
  ...COUNTS,
  ...OUTCOME_FIELDS,
});

export const RESTORE_PREVIEW = model("RestorePreview", "with `check`: the backup is intact, and nothing was changed", {
  taken_at: time("when the backup was taken"),
  index: integer("the index of its state"),
  cluster_id: string("the cluster that it was taken from"),
  version: string("the release that wrote it"),
  before: STATE_COUNTS,
  after: STATE_COUNTS,
  returning: integer("the number of keys that a restore would create or change"),
  vanishing: integer("the number of keys that it would delete"),
  "foreign?": boolean("the backup is neither of this cluster nor of the one that it was restored from"),
  "revived_tokens?": object("tokens that would be valid again", TOKEN_LIST),
  "lost_tokens?": object("tokens that would stop working", TOKEN_LIST),
  "changed_policies?": object("policies that it would create, change or delete", NAME_LIST),
  "changed_roles?": object("roles that it would create, change or delete", NAME_LIST),
  "changed_tokens?": object("tokens that would stay but change, by accessor ID", NAME_LIST),
  "changed_auth_methods?": object("auth methods that it would create, change or delete", NAME_LIST),
  "changed_binding_rules?": object("binding rules that it would create, change or delete, by ID", NAME_LIST),
  "changed_autopilot?": object("autopilot's settings that would change", NAME_LIST),
  "affected_services?": object("services whose instances, addresses, ports or tags differ in the backup", NAME_LIST),
  "repeatable_jobs?": object("locks of `konsul lock --once-per` whose last run the backup lacks", NAME_LIST),
  ...OUTCOME_FIELDS,
});

export const BACKUP_STATUS = model("BackupStatus", "continuous backup, as the leader reports it", {
  state: choice(
    ["off", "standby", "starting", "ok", "failing"],
    "`off`: `backup.url` is not set, or `backup.read_only` is; `standby`: this server is not the leader; `starting`: not every server has read the latest backup yet; `failing`: new writes do not reach the store, or a server could not restore them",
  ),
  url: nullable(string("`backup.url`")),
  "read_only?": boolean("`backup.read_only` is set, so nothing is backed up"),
  waiting_for: nullable(
    choice(
      ["cluster", "restore", "followers"],
      "nothing is uploaded until the cluster has formed, or has restored its backup; `followers`: they have yet to read what the leader has",
    ),
  ),
  timeline: nullable(string("the timeline that the leader writes")),
  index: nullable(integer("the index of the newest state that can be restored")),
  "state_index?": integer("the index of the current state"),
  shipped_at: nullable(time("when that state was uploaded")),
  lag_ms: nullable(integer("the age of the oldest write that is not in the store; 0: there is none")),
  snapshot_at: nullable(time("when the timeline's newest snapshot was taken")),
  snapshot_due: boolean("an erasure, an upgrade or a new key has no snapshot after it yet"),
  checked_at: nullable(time("when the leader last checked the timeline for gaps and forks")),
  "proven_at?": nullable(
    time("since then, every reachable server has read all that a restore of the latest backup needs"),
  ),
  "proven_index?": nullable(integer("the index up to which the server has found the leader's uploads")),
  "proven_timeline?": nullable(string("the timeline that the server has read")),
  problems: array(
    object("a problem", {
      kind: choice(BACKUP_PROBLEM_KINDS, "what fails; `probe`: a server's test of the store"),
      server: string("the node ID of the server that has it"),
      message: MESSAGE,
      since: nullable(time("when it began")),
    }),
    "of all reachable servers; there may be some while `state` is `ok`",
  ),
  "partial?": boolean("no leader could be reached: this is the local server's view"),
});
