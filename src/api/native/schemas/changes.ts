import { AUTHOR_FIELDS, CHANGE_KINDS, DIFF_FIELDS, TIME_FIELDS } from "./history.ts";
import { ENTRY_FIELDS, KEY, TTL_FIELD } from "./keys.ts";
import {
  array,
  boolean,
  choice,
  integer,
  model,
  nullable,
  object,
  optional,
  STRING,
  string,
  time,
  tuple,
} from "./schema.ts";
import { CONDITIONS, SERVICE_NAME } from "./services.ts";

const IS_COMPLETE = boolean("false: some were left out because of a limit, or are no longer retained");
const NAME = string("the key, service, machine, token, policy or setting");

export const RECENT_CHANGES = model(
  "RecentChanges",
  "without a point in time: the latest changes of keys, locks and services",
  {
    changes: array(
      object("a change", {
        id: string("its position; pass it as `after` for newer changes"),
        ...TIME_FIELDS,
        kind: choice(
          [...CHANGE_KINDS, "register", "deregister", ...CONDITIONS],
          "what happened, or an instance's new status",
        ),
        name: string("the key, or `SERVICE/INSTANCE`; only the service if the instance has the same name"),
        text: nullable(string("an excerpt of the value or of the check's output; null: none")),
      }),
      "newest first",
    ),
    is_complete: IS_COMPLETE,
  },
);

export const CHANGE_PAGE = model(
  "ChangePage",
  "with `since`, `until`, `prefix`, `by` or `kind`: the changes in that range",
  {
    changes: array(
      object("a change", {
        of: choice(["keys", "services", "machines", "access", "cluster"], "the kind of object"),
        name: NAME,
        "instance?": string("the instance of the service"),
        kind: string("what happened, such as `set`, `delete`, `register` or `critical`"),
        "text?": string("details for operators"),
        ...DIFF_FIELDS,
        "whole?": boolean("`was` and `now` are the whole values, or `lines` is 0, and nothing but the value differs"),
        modify_index: integer("the index of the change"),
        ...AUTHOR_FIELDS,
      }),
      "newest first",
    ),
    "next?": integer("pass it as `until` for the next page"),
    is_complete: IS_COMPLETE,
  },
);

const READ_ONLY = { "read_only?": boolean("the token may not write the key") };

export const KEY_CHANGE = model("KeyChange", "a change of a key that may explain an outage", {
  key: KEY,
  index: integer("the index of the change"),
  service: string(
    "the affected service or node whose name the key contains, with any of `-_./` as separators, or else the service whose name begins with the key's first segment; empty: none",
  ),
  ...DIFF_FIELDS,
  "diff?": array(STRING, "lines that start with `-` or `+`; absent if `was` and `now` are the whole values"),
  "diff_omitted?": integer("the number of further lines"),
  is_latest: boolean("the key has not changed since"),
  ...READ_ONLY,
  "is_suspect?": boolean(
    "a likely cause: its key names an affected service or is of its team, or was edited by an author of a key that names it",
  ),
  ...AUTHOR_FIELDS,
});

export const SUSPECT_FIELDS = {
  "stale_since?": nullable(
    time("the check's output is the last result of a node that has been unreachable since then"),
  ),
  "before?": array(KEY_CHANGE, "the changes of keys in the half hour before it began"),
  "changes_truncated?": boolean("some changes of keys were left out"),
};

export const SERVICE_KEY_CHANGES = model(
  "ServiceKeyChanges",
  "with `service`: the changes of keys that contain its name, then those of its team",
  {
    changes: array(KEY_CHANGE, "in each group newest first, but the team's edits before its new keys"),
    is_complete: IS_COMPLETE,
  },
);

const RANGE_FIELDS = {
  since: integer("the index at the start of the range"),
  until: integer("the index at the end of the range"),
};

const NEXT_KEY = { "next?": string("pass it as `from` for the next page") };

const PAST_ENTRY_FIELDS = {
  ...optional(ENTRY_FIELDS),
  ...TTL_FIELD,
  "erased?": DIFF_FIELDS["erased?"],
  "dropped?": DIFF_FIELDS["dropped?"],
};

export const KEY_DIFFERENCES = model(
  "KeyDifferences",
  "with `differences`: the keys that differ between `since` and `until`",
  {
    differences: array(
      object("a key that differs", {
        key: KEY,
        before: nullable(object("its entry at `since`; null: it did not exist", PAST_ENTRY_FIELDS)),
        after: nullable(object("its entry at `until`; null: it did not exist", PAST_ENTRY_FIELDS)),
      }),
      "in byte order of the keys",
    ),
    ...NEXT_KEY,
    ...RANGE_FIELDS,
  },
);

export const BRIEF_DIFFERENCES = model(
  "BriefKeyDifferences",
  "with `differences` and `brief`: the same without the values",
  {
    differences: array(
      object("a key that differs", {
        key: KEY,
        ...DIFF_FIELDS,
        index: integer("the index of its last change"),
        ...READ_ONLY,
        ...AUTHOR_FIELDS,
      }),
      "in byte order of the keys",
    ),
    ...NEXT_KEY,
    ...RANGE_FIELDS,
  },
);

export const CATALOG_DIFFERENCES = model(
  "CatalogDifferences",
  "with `differences` and another `kind`: the services and machines that differ",
  {
    differences: array(
      object("a difference", {
        of: choice(["services", "machines"], "the kind of object"),
        name: string("its name"),
        was: string("its state at `since`, for operators"),
        now: string("its state at `until`, for operators"),
      }),
      "sorted by name",
    ),
    ...RANGE_FIELDS,
  },
);

export const CHANGE_COUNTS = model(
  "ChangeCounts",
  "with `counts`: the number of changes in each period of ten minutes",
  {
    counts: array(
      tuple(),
      "`[start in ms since 1970, kind, count]`; empty unless the token may read all keys and services",
    ),
    begun: nullable(time("the start of the history; null: it is empty")),
    "losses?": object("with an index as `until`: what would keep a revert from undoing the writes up to it", {
      known_since: integer("the changes up to this index are not known"),
      oversized: array(integer("an index"), "the last writes that were recorded without the values that they replaced"),
      excluded: boolean("`history.exclude` covers `prefix`"),
    }),
  },
);

export const CAUSE_KINDS = ["machine", "address", "text"] as const;
export const CAUSE_NAME = string("the node, the address that the failing checks name, or their common output");

const PERIOD_FIELDS = {
  cause: model("OutageCause", "the probable cause of an outage", {
    kind: choice([...CAUSE_KINDS, "maintenance", "machine_maintenance"], "what `name` is, or a maintenance"),
    name: CAUSE_NAME,
  }),
  output: string("the first line of a failing check's output"),
  from: nullable(time("its start; null: unknown, such as before the oldest retained change")),
  to: nullable(time("its end; null: it is ongoing")),
};

export const OUTAGES = model("Outages", "with `outages`: the periods in which services were down or degraded", {
  outages: array(
    object("an outage of one service", {
      service: SERVICE_NAME,
      state: choice(["down", "hurt"], "`hurt` means degraded"),
      ...PERIOD_FIELDS,
    }),
    "by service and state, newest first",
  ),
  incidents: array(
    object("the outages with one cause", {
      ...PERIOD_FIELDS,
      down: array(STRING, "the services that were down"),
      hurt: array(STRING, "the services that were degraded"),
      unavailable: array(STRING, "the services that had no usable instance during a maintenance"),
      all: integer("the number of affected services"),
      ...SUSPECT_FIELDS,
      "during?": array(KEY_CHANGE, "the changes of related keys while it lasted"),
    }),
    "by cause, newest first; only with `with_changes` do they have the changes of keys",
  ),
  "servers?": array(
    object("a period", { server: string("the node ID"), from: PERIOD_FIELDS.from, to: PERIOD_FIELDS.to }),
    "with `cluster:read` and without `service`: when servers were unreachable, newest first",
  ),
  "no_leader?": array(
    object("a period", { from: PERIOD_FIELDS.from, to: PERIOD_FIELDS.to }),
    "with `servers`: when the cluster had no leader for five seconds or more, newest first",
  ),
  "gaps?": array(
    object("a period", { from: PERIOD_FIELDS.from, to: PERIOD_FIELDS.to }),
    "with `servers`, if there are any: times without a write that no server witnessed, as when all were down. The list is then not complete",
  ),
  is_complete: IS_COMPLETE,
});
