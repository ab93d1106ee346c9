// What a cluster accepts when its state has reached `limits.max_state_bytes`, or its disks are down to their reserve.
// It is decided before a command is proposed, so servers of different releases apply the same.
import { byteText, EMPTY_BYTES } from "../../base/index.ts";
import {
  decodeInner,
  isOnce,
  type Command,
  type EtcdBranches,
  type EtcdOperation,
  type KonsulFsm,
  type TxnOperation,
} from "../../fsm/index.ts";

type State = Pick<KonsulFsm, "kv" | "acl">;
type KvOperations = Extract<Command, { readonly kind: "kv-txn" }>["operations"];
type Rule<Kind> = boolean | ((command: Extract<Command, { readonly kind: Kind }>, state: State) => boolean);

/** A release may write a value of this size, an edit of a token as many details, and a stored result as many values. */
const FREE_BYTES = 1024;
/** A transaction that deletes may let one value grow by this much, such as a mirror's record of its progress. */
const GROWTH_BYTES_MAX = 16;
/** The flags by which Consul's clients mark the list of a semaphore's holders. */
const SEMAPHORE_FLAGS = 0xe0f6_9a2b_aa41_4de0n;
/** Leases are named by numbers and UUIDs, so none has this ID. */
const NO_LEASE = "none";

/**
 * Whether each command is accepted. It is if it frees memory, if it changes a row within a fixed bound, or if an
 * operator needs it in order to delete. `addsOnlyOverhead` names the exceptions.
 */
const IS_ACCEPTED: { readonly [Kind in Command["kind"]]: Rule<Kind> } = {
  "kv-set": false,
  "kv-delete": true,
  "kv-delete-prefix": true,
  "kv-txn": ({ operations }, { kv }) => isMostlyDeleting(operations, kv),
  txn: ({ operations }, state) => operations.every((one) => isAcceptedVerb(one, state)),
  "etcd-txn": (txn) => operationsOf(txn).every((one) => one.kind !== "put" || one.put.lease === NO_LEASE),
  "etcd-copy": false,
  "history-erase": true,
  "history-purge": true,

  "session-create": false,
  "session-open": false,
  "session-destroy": true,
  "lock-acquire": false,
  "lock-take": false,
  "lock-release": isSmallRelease,
  "lock-return": true,
  "lease-grant": false,
  "lease-grant-owned": false,
  "lease-put": false,
  "lease-revoke": true,
  "lease-expire": true,

  "service-register": false,
  "service-register-checked": false,
  "service-deregister": true,
  "service-status": true,
  "service-checked": true,
  "registry-register": false,
  "registry-machine": false,
  "registry-copy": false,
  "registry-deregister": true,
  "registry-report": true,
  "registry-convert": true,
  "registry-rename": true,
  "event-fire": false,
  "query-set": false,
  "query-delete": true,

  "acl-bootstrap": true,
  "acl-login": true,
  "acl-index-keep": true,
  "acl-token-create": false,
  "acl-token-update": true,
  "acl-token-roles": true,
  "acl-token-write": ({ accessor, secretHash, detail }, { acl }) =>
    secretHash === undefined && detail.length <= Math.max(FREE_BYTES, acl.detail("token", accessor)?.length ?? 0),
  "acl-token-delete": true,
  "acl-tokens-sweep": true,
  "acl-policy-set": false,
  "acl-policy-write": false,
  "acl-policy-rename": true,
  "acl-policy-delete": true,
  "acl-policy-remove": true,
  "acl-role-set": false,
  "acl-role-delete": true,
  "acl-method-set": false,
  "acl-method-delete": true,
  "acl-binding-set": false,
  "acl-binding-delete": true,
  // A bootstrap works once, and what follows it in the entry is applied only then.
  "access-edit": ({ changes }, state) =>
    changes[0]?.kind === "acl-bootstrap" || changes.every((change) => isAcceptedWhenFull(change, state)),

  // Their number is limited.
  "datacenter-invite": true,
  "datacenter-link": true,
  "datacenter-follow": true,
  "datacenter-unlink": true,

  "restore-begin": true,
  "restore-chunk": false,
  "restore-commit": true,
  "restore-abort": true,
  // A restore by rows compares the backup's size with the limit itself.
  "restore-stage": true,
  "restore-stage-versioned": true,
  "restore-rows": true,
  "restore-leased-rows": true,
  "restore-claims": true,
  "restore-machines": true,
  "restore-finish": true,
  "restore-switch": true,

  "settings-set": true,
  "settings-swap": true,
  "settings-advance-index": true,

  // A command is judged before it is wrapped in these.
  once: false,
  "once-for": false,
  authored: false,
  "authored-as": false,
};

export function isAcceptedWhenFull<Kind extends Command["kind"]>(
  command: Extract<Command, { readonly kind: Kind }> & { readonly kind: Kind },
  state: State,
): boolean {
  const rule: Rule<Kind> = IS_ACCEPTED[command.kind];
  return typeof rule === "boolean" ? rule : rule(command, state);
}

/**
 * Of the accepted commands, those that a loop could repeat without bound while each adds a row and frees none: a login,
 * and the first attempt of a write with an idempotency key that finds nothing to delete or release, or whose
 * condition fails.
 */
export function addsOnlyOverhead(command: Command, fsm: KonsulFsm): boolean {
  if (!isOnce(command)) return command.kind === "acl-login";
  return !fsm.hasResultOf(command.key) && findsNothing(decodeInner(command), fsm);
}

function findsNothing(command: Command, { kv, sessions, services }: KonsulFsm): boolean {
  if (command.kind === "kv-delete") {
    const index = kv.get(command.key)?.modifyIndex;
    return index === undefined || index !== (command.cas ?? index);
  }
  if (command.kind === "kv-delete-prefix") return kv.names({ prefix: command.prefix }).next().done === true;
  if (command.kind === "kv-txn") return !deletesSomething(command.operations, kv);
  if (command.kind === "session-destroy") return sessions.get(command.id) === undefined;
  if (command.kind === "lock-release" || command.kind === "lock-return")
    return kv.get(command.key)?.lock?.session !== command.session;
  if (command.kind !== "service-deregister") return false;
  const { name, id } = command;
  return id === undefined ? services.list(name).next().done === true : services.get(name, id) === undefined;
}

/** Whether a transaction sets nothing, or only one existing key to a hardly larger value while it deletes another. */
function isMostlyDeleting(operations: KvOperations, kv: State["kv"]): boolean {
  const [set, second] = operations.filter((one) => one.op === "set");
  if (set === undefined) return true;
  if (second !== undefined || kv.get(set.key) === undefined) return false;
  if (set.value.length > kv.valueBytesOf(set.key) + GROWTH_BYTES_MAX) return false;
  const name = byteText(set.key);
  return operations.some(({ op, key }) => op === "delete" && byteText(key) !== name && kv.get(key) !== undefined);
}

/** Whether a transaction that a full cluster accepts deletes a key. It does not if one of its conditions fails. */
function deletesSomething(operations: KvOperations, kv: State["kv"]): boolean {
  const deleted = new Set<string>();
  for (const one of operations) {
    const name = byteText(one.key);
    const index = deleted.has(name) ? 0 : (kv.get(one.key)?.modifyIndex ?? 0);
    if (one.op === "check-index" ? index !== one.index : one.op === "get" && index === 0) return false;
    if (one.op === "delete" && index > 0) deleted.add(name);
  }
  return deleted.size > 0;
}

/** With an idempotency key, the values that a transaction reads are stored once more, in its result. */
export function readsMuch(command: Command, { kv }: State): boolean {
  if (command.kind !== "kv-txn") return false;
  const sizes = command.operations.map(({ op, key }) => (op === "get" ? kv.valueBytesOf(key) : 0));
  return sizes.reduce((sum, size) => sum + size, 0) > FREE_BYTES;
}

/**
 * The form of a transaction that a full cluster accepts; undefined: it deletes nothing. Its branches are chosen only
 * when it is applied. So each put names a lease that cannot exist, and if one is reached, the whole transaction is
 * refused with `no-lease`.
 */
export function onlyIfDeleting(txn: EtcdBranches): EtcdBranches | undefined {
  return operationsOf(txn).some(({ kind }) => kind === "delete") ? withFailingPuts(txn) : undefined;
}

function withFailingPuts({ comparisons, success, failure }: EtcdBranches): EtcdBranches {
  const replace = (one: EtcdOperation): EtcdOperation => {
    if (one.kind === "txn") return { kind: "txn", txn: withFailingPuts(one.txn) };
    return one.kind === "put" ? { kind: "put", put: { ...one.put, value: EMPTY_BYTES, lease: NO_LEASE } } : one;
  };
  return { comparisons, success: success.map(replace), failure: failure.map(replace) };
}

/** Of all branches, at any depth. */
function operationsOf({ success, failure }: EtcdBranches): readonly EtcdOperation[] {
  return [...success, ...failure].flatMap((one) => (one.kind === "txn" ? operationsOf(one.txn) : one));
}

function isAcceptedVerb(one: TxnOperation, state: State): boolean {
  if (one.verb === "unlock") return isSmallRelease(one, state);
  // A holder releases a semaphore by writing the list without itself.
  if (one.verb === "cas" && "key" in one && one.flags === SEMAPHORE_FLAGS)
    return one.index > 0 && one.value.length < state.kv.valueBytesOf(one.key);
  return one.verb !== "set" && one.verb !== "cas" && one.verb !== "lock";
}

/** The release of a lock also writes a value. */
function isSmallRelease({ key, value }: Readonly<Record<"key" | "value", Uint8Array>>, { kv }: State): boolean {
  return value.length <= Math.max(FREE_BYTES, kv.valueBytesOf(key));
}
