import { STATUS_OF } from "../../../app/index.ts";
import { MEMBER_ADDRESS } from "./cluster.ts";
import { REVERT_COUNTS } from "./history.ts";
import { array, choice, integer, model, nullable, optional, string } from "./schema.ts";

export const ERROR_CODE = { title: "ErrorCode", ...choice(Object.keys(STATUS_OF), "the stable code of an error") };

const OPERATION_ERROR = model("OperationError", "an operation that failed a transaction", {
  operation: integer("its position in the request, from 0"),
  error: choice(["not_found", "cas_conflict"], "why it failed"),
  message: string("the cause, for operators"),
  "modify_index?": integer("with `cas_conflict`: the key's current index"),
});

export const ERROR = model("ErrorResponse", "an error; a revert that failed halfway also reports what it had done", {
  error: ERROR_CODE,
  message: string("what happened and what to do; the wording may change"),
  request_id: string("the ID of the request in the agent's log"),
  ...optional({
    field: string("with status 400: the invalid parameter, header or field"),
    missing: string("with status 401 or 403: the missing permission, such as `kv:write`"),
    missing_name: string("the key or service on which that permission is missing"),
    missing_prefix: string("the prefix on which that permission is missing"),
    leader: MEMBER_ADDRESS,
    formation: string(
      "from `/cluster/status` of a server without a cluster: which servers it lacks, and why; with ACLs, only for the configured bootstrap token",
    ),
    modify_index: integer("with `cas_conflict`: the current index; 0: it does not exist"),
    session: nullable(string("with `lock_held`: the holder; null: nobody holds the lock")),
    retry_after_ms: integer("with `lock_held`: the rest of the lock delay"),
    errors: array(OPERATION_ERROR, "with `conflict`: the failed operations of a transaction"),
    reason: string(
      "with status 409 or 413, and for a login: a code for the cause, such as `cluster-version`, `last-voter` or `txn-bytes`",
    ),
    count: integer("with `too_large`: the number of keys under the prefix"),
    reset_index: integer("after a second ACL bootstrap: the number for the reset file"),
    key: string("the key that was not found"),
    name: string("the service that was not found"),
    id: string("the instance or session that was not found"),
    node: string("the client agent that keeps the instance, or that does not have it while another one does"),
    node_id: string("the server that the error is about"),
    address: string("the address of the server that could not join, or of the instance that was not registered"),
    role: string("a role that still has the policy"),
    accessor_id: string("a token that still has the policy"),
    ...REVERT_COUNTS,
  }),
});
