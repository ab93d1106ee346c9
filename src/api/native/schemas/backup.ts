import { WRITE_INDEX } from "./keys.ts";
import { array, boolean, integer, map, MESSAGE, model, object, STRING, string, time } from "./schema.ts";

const COUNTS = {
  keys: integer("the number of keys"),
  services: integer("the number of service instances"),
  tokens: integer("the number of ACL tokens"),
  policies: integer("the number of ACL policies"),
};

const OUTCOME_FIELDS = {
  left_out: map(
    object("what is not restored of one kind", { count: integer("how many"), names: array(STRING, "the first names") }),
    "what is not restored, by kind: `sessions`, `locks`, `session_keys`, `expiring_keys`",
  ),
  token_stays: boolean("the token of this request is still valid after the restore"),
};

const STATE_COUNTS = model("StateCounts", "the size of the state", {
  ...COUNTS,
  sessions: integer("the number of sessions"),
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
  ...OUTCOME_FIELDS,
});
