import { ApiError, inTurnOfScans } from "../../app/index.ts";
import { EMPTY_BYTES, type LogIndex } from "../../base/index.ts";
import {
  COMMAND_LIMITS,
  findKeys,
  type EtcdBranches,
  type EtcdChosen,
  type EtcdOperation,
  type FoundKeys,
  type KeyRead,
  type KeySource,
  type KvViews,
} from "../../fsm/index.ts";
import { onlyIfDeleting } from "../../replica/index.ts";
import { doneOrThrow, tooManyKeys, type Call } from "./call.ts";
import type * as M from "./messages.ts";
import { keysAt } from "./past-keys.ts";
import { neededForTxn } from "./permissions.ts";
import { toTxn } from "./requests.ts";
import { toResponses, type Found } from "./responses.ts";

/** The reads that name a revision. */
type Revisions = ReadonlyMap<KeyRead, LogIndex>;

interface Outcome {
  readonly revision: LogIndex;
  readonly hasSucceeded: boolean;
  readonly found: readonly Found[];
}

/** An empty range. */
const NOTHING = { from: EMPTY_BYTES, to: EMPTY_BYTES };

export async function txn(call: Call, request: M.TxnRequestValue): Promise<M.TxnResponseGiven> {
  const revisions = new Map<KeyRead, LogIndex>();
  const branches = toTxn(request, { context: call.context, revisions });
  await call.demand(...neededForTxn(branches));
  call.context.kvCounters.txn.increase();
  const isWrite = mayWrite(branches);
  if (!isWrite || revisions.size > 0) await call.readable(!isSerializable(request));
  const { revision, hasSucceeded, found } = await (isWrite ? write : read)(call, branches, revisions);
  const responses = await call.context.replica.lists.begin(toResponses(found, revision, call.caller.gate));
  return { header: call.header(revision), succeeded: hasSucceeded, responses };
}

/** The state machine only chooses the branches. Their ranges are read in steps, so they may have any number of keys. */
async function read(call: Call, branches: EtcdBranches, revisions: Revisions): Promise<Outcome> {
  const { fsm } = call.context.replica;
  const choice = { kind: "etcd-txn", ...withoutReads(branches, () => true) } as const;
  // A comparison may cover a range, which is read in one go.
  const { chosen, current } = await inTurnOfScans(call.context, call.incoming, choice, () => ({
    chosen: doneOrThrow(fsm.readOnlyTxn(choice)),
    current: fsm.kv.moment(),
  }));
  const reads = new Reads(call);
  for (const one of chosenReads(branches, chosen)) {
    const revision = revisions.get(one);
    await reads.run(one, revision === undefined ? current : await keysAt(call.context, revision, one));
  }
  return { ...chosen, found: reads.mergeInto(branches, chosen) };
}

/**
 * The state machine has no past. A revision never changes, so its ranges are read before the write, which a compacted
 * or future revision must prevent.
 */
async function write(call: Call, branches: EtcdBranches, revisions: Revisions): Promise<Outcome> {
  if (revisions.size === 0) return writeOrDelete(call, branches);
  const reads = new Reads(call);
  for (const [one, revision] of revisions) await reads.run(one, await keysAt(call.context, revision, one));
  const chosen = await writeOrDelete(
    call,
    withoutReads(branches, (one) => revisions.has(one)),
  );
  return { ...chosen, found: reads.mergeInto(branches, chosen) };
}

/** A full cluster rejects a transaction with a put. It is still done if its comparisons choose no put. */
async function writeOrDelete(call: Call, branches: EtcdBranches): Promise<Outcome & EtcdChosen> {
  try {
    return await call.write(branches);
  } catch (cause) {
    const isFull = cause instanceof ApiError && ["state_full", "disk_full", "overloaded"].includes(cause.code);
    const deleting = isFull ? onlyIfDeleting(branches) : undefined;
    if (deleting === undefined) throw cause;
    const result = await call.command({ kind: "etcd-txn", ...deleting });
    if (result.kind === "etcd-refused" && result.reason === "no-lease") throw cause;
    return doneOrThrow(result);
  }
}

/** The ranges of a transaction that are read outside the state machine. */
class Reads {
  readonly #call: Call;
  readonly #found = new Map<KeyRead, FoundKeys<KvViews>>();
  #keysLeft: number = COMMAND_LIMITS.deletePrefixMax;
  #bytesLeft: number = COMMAND_LIMITS.etcdFoundBytesMax;

  constructor(call: Call) {
    this.#call = call;
  }

  /** @throws EtcdError if the response would be too large */
  async run(one: KeyRead, source: KeySource): Promise<void> {
    const found = await this.#call.context.replica.lists.run(findKeys(source, one));
    this.#keysLeft -= found.pairs.length;
    if (this.#keysLeft < 0) throw tooManyKeys();
    for (const { key, value } of found.pairs) this.#bytesLeft -= key.to - key.from + value.to - value.from;
    if (this.#bytesLeft < 0) throw tooManyKeys();
    this.#found.set(one, found);
  }

  mergeInto(branches: EtcdBranches, chosen: EtcdChosen): readonly Found[] {
    const operations = branchOf(branches, chosen);
    return chosen.found.map((result, at): Found => {
      const one = operations[at];
      if (one?.kind === "txn" && result.kind === "txn") return { ...result, found: this.mergeInto(one.txn, result) };
      const found = one?.kind === "read" ? this.#found.get(one.read) : undefined;
      return found === undefined ? result : { kind: "views", found };
    });
  }
}

/** Replaces reads by empty ones, so that all results keep their positions. */
function withoutReads(branches: EtcdBranches, isReplaced: (one: KeyRead) => boolean): EtcdBranches {
  const replace = (one: EtcdOperation): EtcdOperation => {
    if (one.kind === "txn") return { kind: "txn", txn: withoutReads(one.txn, isReplaced) };
    return one.kind === "read" && isReplaced(one.read) ? { kind: "read", read: { ...one.read, ...NOTHING } } : one;
  };
  return { ...branches, success: branches.success.map(replace), failure: branches.failure.map(replace) };
}

function chosenReads(branches: EtcdBranches, chosen: EtcdChosen): readonly KeyRead[] {
  return branchOf(branches, chosen).flatMap((one, at) => {
    const result = chosen.found[at];
    if (one.kind === "txn" && result?.kind === "txn") return chosenReads(one.txn, result);
    return one.kind === "read" ? [one.read] : [];
  });
}

function branchOf({ success, failure }: EtcdBranches, { hasSucceeded }: EtcdChosen): readonly EtcdOperation[] {
  return hasSucceeded ? success : failure;
}

function mayWrite({ success, failure }: EtcdBranches): boolean {
  return [...success, ...failure].some((one) => (one.kind === "txn" ? mayWrite(one.txn) : one.kind !== "read"));
}

/** Whether it has operations, and all are serializable ranges. */
function isSerializable({ success, failure }: M.TxnRequestValue): boolean {
  const all = [...success, ...failure];
  return all.length > 0 && all.every(({ request_range }) => request_range?.serializable === true);
}
