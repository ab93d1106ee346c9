// The Lock and Election services. They use the same keys as the recipes of client libraries: each candidate has a key
// under the name, and the oldest one is the leader.
import { BehindError, untilReadableBy } from "../../app/index.ts";
import { utf8, type LogIndex } from "../../base/index.ts";
import { prefixEnd, type EtcdBranches, type KvPair, type StateScope } from "../../fsm/index.ts";
import { toKeyValue } from "./responses.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import { deleteRange } from "./delete-range.ts";
import { liveEventsOf } from "./live-events.ts";
import { grant } from "./leases.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type { Output } from "./output.ts";
import { boundsOf, type Bounds } from "./requests.ts";
import { neededForTxn, neededToRead } from "./permissions.ts";
import type * as M from "./messages.ts";

/** In seconds, of the lease that is granted if the request has none. */
const TTL = 60;
const WAIT_MS = 60_000;
const READ_IN_STEP = 500;
const NONE = new Uint8Array();

export async function lock(
  call: Call,
  request: ValueOf<typeof M.LockRequest>,
): Promise<GivenOf<typeof M.LockResponse>> {
  const { key } = await lead(call, { ...request, value: NONE });
  return { header: call.header(), key };
}

export async function unlock(
  call: Call,
  { key }: ValueOf<typeof M.UnlockRequest>,
): Promise<GivenOf<typeof M.OnlyHeader>> {
  await deleteRange(call, { key, range_end: NONE, prev_kv: false });
  return { header: call.header() };
}

export async function campaign(
  call: Call,
  request: ValueOf<typeof M.CampaignRequest>,
): Promise<GivenOf<typeof M.CampaignResponse>> {
  const { key, row } = await lead(call, request);
  const leader = { name: request.name, key, rev: row.createIndex, lease: BigInt(row.lease ?? 0) };
  return { header: call.header(), leader };
}

export async function proclaim(
  call: Call,
  { leader, value }: ValueOf<typeof M.ProclaimRequest>,
): Promise<GivenOf<typeof M.OnlyHeader>> {
  const { key, lease } = leader ?? missing();
  const put = { kind: "put", put: { key, value, lease: String(lease), wantsBefore: false } } as const;
  const { hasSucceeded } = await write(call, whileLeading(leader, put));
  if (!hasSucceeded) throw new EtcdError(CODE.unknown, "election: not leader");
  return { header: call.header() };
}

export async function resign(
  call: Call,
  { leader }: ValueOf<typeof M.ResignRequest>,
): Promise<GivenOf<typeof M.OnlyHeader>> {
  const { key } = leader ?? missing();
  const deletion = { ...boundsOf(key, NONE), wantsBefore: false };
  await write(call, whileLeading(leader, { kind: "delete", deletion }));
  return { header: call.header() };
}

export async function leaderOf(
  call: Call,
  { name }: ValueOf<typeof M.LeaderRequest>,
): Promise<GivenOf<typeof M.LeaderResponse>> {
  const candidates = candidatesOf(name);
  await call.demand(...neededToRead(candidates));
  await call.readable(true);
  const found = await findCandidate(call, candidates);
  if (found === undefined) throw new EtcdError(CODE.unknown, "election: no leader");
  return { header: call.header(), kv: toKeyValue(found, call.caller.gate) };
}

/** Sends each new leader, and each new value of the leader. A slow client gets only the latest. */
export async function observe(
  call: Call,
  { name }: ValueOf<typeof M.LeaderRequest>,
  out: Output<unknown, GivenOf<typeof M.LeaderResponse>>,
): Promise<void> {
  const candidates = candidatesOf(name);
  await call.demand(...neededToRead(candidates));
  for (let sent: LogIndex = 0; !out.isEnded; await out.untilRoom()) {
    await call.readable(true);
    const index = call.context.replica.fsm.stateIndex;
    const first = await findCandidate(call, candidates);
    if (first !== undefined && first.row.modifyIndex !== sent) {
      sent = first.row.modifyIndex;
      out.send({ header: call.header(), kv: toKeyValue(first, call.caller.gate) });
    }
    // A new candidate does not concern the observers of a leader.
    await untilChanged(call, { scope: first === undefined ? { prefix: candidates.from } : { key: first.key }, index });
  }
}

/** Makes the client a candidate, and waits until it is the oldest. */
async function lead(call: Call, { name, lease: given, value }: ValueOf<typeof M.CampaignRequest>): Promise<KvPair> {
  const lease = given === 0n ? (await grant(call, { ID: given, TTL })).ID : given;
  const candidates = candidatesOf(name);
  const key = Buffer.concat([candidates.from, utf8((lease ?? given).toString(16))]);
  await call.demand(...neededToRead(candidates));
  const put = { kind: "put", put: { key, value, lease: String(lease), wantsBefore: false } } as const;
  // A client that repeats its request keeps its position.
  const exists = { ...boundsOf(key, NONE), of: "value", is: "equal", number: 0n, value } as const;
  const { hasSucceeded: existed } = await write(call, { comparisons: [exists], success: [], failure: [put] });
  try {
    do {
      const own = await awaitTurn(call, candidates, key);
      if (own !== undefined) return own;
    } while (!call.request.signal.aborted);
    throw new EtcdError(CODE.unavailable, "the client disconnected");
  } catch (cause) {
    // Nobody would release the lock. The key of an earlier request may already hold it.
    if (!existed || call.request.signal.aborted) {
      call.ignoreCancellation();
      await unlock(call, { key }).catch((failure: unknown) => {
        // A delete that was rejected cannot come late, and the same lease finds its key again.
        if (!(failure instanceof BehindError) || given === 0n) throw cause;
      });
    }
    // So a server that has fallen behind can repeat the request at the leader.
    call.caller.writeCount = 0;
    throw cause;
  }
}

/**
 * The candidate, if it is the oldest. Otherwise this waits for the one before it, so that a release wakes one waiter.
 * @throws EtcdError if its key is gone
 */
async function awaitTurn(call: Call, candidates: Bounds, key: Uint8Array): Promise<KvPair | undefined> {
  const { fsm } = call.context.replica;
  await call.readable(true);
  const [row, index] = [fsm.kv.get(key), fsm.stateIndex];
  if (row === undefined) throw new EtcdError(CODE.unknown, "mutex: session is expired");
  const changed = new AbortController();
  const wake = (): void => queueMicrotask(() => changed.abort());
  const own = { bounds: boundsOf(key, NONE), wantsBefore: false, onEvent: wake, onReset: wake };
  const unsubscribe = liveEventsOf(call.context).subscribe(own);
  try {
    const last = await findCandidate(call, candidates, { key, row });
    if (last === undefined) return changed.signal.aborted ? undefined : { key, row };
    const signal = AbortSignal.any([call.request.signal, changed.signal]);
    await untilChanged(call, { scope: { key: last.key }, index }, signal);
    return undefined;
  } finally {
    unsubscribe();
  }
}

function candidatesOf(name: Uint8Array): Bounds {
  const from = Buffer.concat([name, utf8("/")]);
  const to = prefixEnd(from);
  return { from, ...(to === undefined ? {} : { to }) };
}

/** The oldest candidate, or with `before` the one that precedes it. Those of one revision are in the order of their keys. */
async function findCandidate(
  { context: { replica } }: Call,
  bounds: Bounds,
  before?: KvPair,
): Promise<KvPair | undefined> {
  const moment = replica.fsm.kv.moment();
  const [first] = moment.placesUnder(bounds.from);
  const ownPlace = before === undefined ? 0 : moment.placesUnder(before.key)[0];
  const ownIndex = before?.row.createIndex;
  // Each waiter searches all of them, so only the row that is found is decoded.
  function* find(): Generator<undefined, KvPair | undefined> {
    let place = first;
    let found: { readonly place: number; readonly index: LogIndex } | undefined;
    for (const index of moment.createIndexes(bounds)) {
      const isBetter =
        ownIndex === undefined
          ? index < (found?.index ?? Infinity)
          : (index - ownIndex || place - ownPlace) < 0 && index >= (found?.index ?? 0);
      if (isBetter) found = { place, index };
      place += 1;
      if ((place - first) % READ_IN_STEP === 0) yield;
    }
    const key = found && moment.keyAt(found.place);
    const row = key && moment.get(key);
    return key && row && { key, row };
  }
  return replica.lists.run(find());
}

async function untilChanged(
  call: Call,
  since: { readonly scope: StateScope; readonly index: LogIndex },
  signal = call.request.signal,
): Promise<void> {
  await untilReadableBy(call.context.replica, call.caller, {
    isConsistent: false,
    blocking: { ...since, waitMs: WAIT_MS },
    signal,
  });
}

/** A transaction that runs the operation if the leader still has the key with which it won. */
function whileLeading(
  { key, rev }: ValueOf<typeof M.LeaderKey> = missing(),
  operation: EtcdBranches["success"][number],
): EtcdBranches {
  const comparison = { ...boundsOf(key, NONE), of: "created", is: "equal", number: BigInt(rev), value: NONE } as const;
  return { comparisons: [comparison], success: [operation], failure: [] };
}

async function write(call: Call, branches: EtcdBranches): ReturnType<Call["write"]> {
  await call.demand(...neededForTxn(branches));
  return call.write(branches);
}

function missing(): never {
  throw new EtcdError(CODE.unknown, '"leader" field must be provided');
}
