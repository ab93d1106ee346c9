import { DURATION } from "../../app/index.ts";
import { parameter, type QueryParameter } from "../http/index.ts";

/** Parameters of reads that cannot block, such as those of sessions, tokens and policies, whose changes notify nobody. */
export const NON_BLOCKING_READ: readonly QueryParameter[] = [
  parameter("consistent", "boolean", "a linearizable read, on any agent; without it, a stale read of the local state"),
  parameter("min_index", "integer", "waits until this agent has applied this index"),
  parameter("max_stale", "string", `fails if the agent's state is older; ${DURATION}`),
];

/** Parameters of reads that support blocking queries. */
export const READ: readonly QueryParameter[] = [
  ...NON_BLOCKING_READ,
  parameter("index", "integer", "blocking query: waits until the result changes after this index"),
  parameter("wait", "string", `the maximum wait of a blocking query, 5m by default; ${DURATION}`),
];

/** The same for reads of keys, which are linearizable by default. */
export const KEY_READ_PARAMETERS: readonly QueryParameter[] = [
  parameter(
    "consistent",
    "boolean",
    "`false`: a stale read of the local state, which needs no quorum. The default is a linearizable read, unless `max_stale`, `min_index`, an `index` other than 0, or as `at` an index that the server has applied is given",
  ),
  ...READ.filter(({ name }) => name !== "consistent"),
];

export const CAS = parameter(
  "cas",
  "integer",
  "compare-and-set: only if the key has this modify_index; 0: only if it does not exist",
);

export const ACL_CAS = parameter(
  "cas",
  "integer",
  "compare-and-set: only if the object has this modify_index; 0: only if it does not exist",
);

export const INSTANCE = parameter("id", "string", "the instance ID, or `ID@NODE`; by default the service's name");

export const PASSING = parameter("passing", "boolean", "only passing instances");

export const FILTERS: readonly QueryParameter[] = [
  parameter("tag", "string", "only instances with this tag; if repeated, with all of them"),
  parameter("meta", "string", "only instances with this NAME:VALUE in their metadata; may be repeated"),
];

export const LARGE = parameter(
  "large",
  "boolean",
  "for restores and copies: accepts a value as large as etcd's API does, if the server has `etcd.port` or the token may restore a backup",
);
