import { DURATION } from "../../app/index.ts";
import { parameter, type QueryParameter } from "../http/index.ts";

const QUIET = [
  parameter("consistent", "boolean", "linearizable, on any node; without it the answer is this node's own state"),
  parameter("min_index", "integer", "waits until this node has applied this index"),
  parameter("max_stale", "string", `refuses when the leader was not heard for longer; ${DURATION}`),
];

/** Parameters of reads of sessions, tokens and policies. Nothing tells when these change, so no read can wait. */
export const QUIET_READ: readonly QueryParameter[] = QUIET;

/** Parameters of reads that can wait for a change. */
export const READ: readonly QueryParameter[] = [
  ...QUIET,
  parameter("index", "integer", "blocks until something that the read covers changed after this index"),
  parameter("wait", "string", `longest wait of a blocking read, 5m by default; ${DURATION}`),
];

export const CAS = parameter("cas", "integer", "only if the key's modify_index is this; 0: only if the key is absent");

export const INSTANCE = parameter(
  "id",
  "string",
  "the instance; without it the one that has the service's name as id, or all",
);

export const PASSING = parameter("passing", "boolean", "only instances that pass");

export const FILTERS: readonly QueryParameter[] = [
  parameter("tag", "string", "only instances with this tag; with all of them where it is there more than once"),
  parameter("meta", "string", "only instances with this NAME:VALUE; as with tag"),
];
