// Locks and elections that a server carries out for its client, with the same keys as the recipes of other clients:
// each candidate has a key under the name, and the oldest one leads.
import { untilReadable } from "../../app/index.ts";
import { compareBytes, utf8, type LogIndex } from "../../base/index.ts";
import { prefixEnd, type EtcdBranches, type KvPair } from "../../fsm/index.ts";
import { toKeyValue } from "./answers.ts";
import { doneOrThrow, type Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import { deleteRange } from "./keys.ts";
import { grant } from "./leases.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type { Output } from "./output.ts";
import { boundsOf, type Bounds } from "./requests.ts";
import { toRun, toSee } from "./rights.ts";
import type * as M from "./messages.ts";

/** Of a lease that the client did not bring along, in seconds. */
const TTL = 60;
const LOOK_AGAIN_MS = 60_000;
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
  const found = await oldest(call, candidatesOf(name));
  if (found === undefined) throw new EtcdError(CODE.unknown, "election: no leader");
  return { header: call.header(), kv: toKeyValue(found, call.caller.gate) };
}

/** Tells each leader, and the newest value of each. */
export async function observe(
  call: Call,
  { name }: ValueOf<typeof M.LeaderRequest>,
  out: Output<unknown, GivenOf<typeof M.LeaderResponse>>,
): Promise<void> {
  const candidates = candidatesOf(name);
  let told: LogIndex = 0;
  while (!call.request.signal.aborted) {
    const found = await oldest(call, candidates);
    const seenAt = call.context.replica.fsm.stateIndex;
    if (found !== undefined && found.row.modifyIndex !== told) {
      told = found.row.modifyIndex;
      out.send({ header: call.header(), kv: toKeyValue(found, call.caller.gate) });
    }
    await untilChanged(call, candidates, seenAt);
  }
}

/** Makes the client a candidate, and waits until it leads. */
async function lead(call: Call, { name, lease: given, value }: ValueOf<typeof M.CampaignRequest>): Promise<KvPair> {
  const lease = given === 0n ? (await grant(call, { ID: given, TTL })).ID : given;
  const candidates = candidatesOf(name);
  const key = Buffer.concat([candidates.from, utf8((lease ?? given).toString(16))]);
  await call.demand(...toSee(candidates));
  const put = { kind: "put", put: { key, value, lease: String(lease), wantsBefore: false } } as const;
  // Whoever asks again keeps its place.
  const isThere = { ...boundsOf(key, NONE), of: "value", is: "equal", number: 0n, value } as const;
  await write(call, { comparisons: [isThere], success: [], failure: [put] });
  for (;;) {
    const found = await oldest(call, candidates);
    if (found !== undefined && compareBytes(found.key, key) === 0) return found;
    const { kv, stateIndex } = call.context.replica.fsm;
    if (kv.get(key) === undefined) throw new EtcdError(CODE.unknown, "mutex: session is expired");
    if (call.request.signal.aborted) {
      // Nobody would give it back.
      call.beginCleanUp();
      await unlock(call, { key });
      throw new EtcdError(CODE.unavailable, "the client went away");
    }
    await untilChanged(call, candidates, stateIndex);
  }
}

function candidatesOf(name: Uint8Array): Bounds {
  const from = Buffer.concat([name, utf8("/")]);
  const to = prefixEnd(from);
  return { from, ...(to === undefined ? {} : { to }) };
}

async function oldest(call: Call, bounds: Bounds): Promise<KvPair | undefined> {
  await call.demand(...toSee(bounds));
  await call.readable(true);
  const any = { min: 0, max: 0 };
  const flags = { isCount: false, isNames: false, modified: any, created: any };
  const read = { ...bounds, limit: 1, order: "ascending", by: "created", ...flags } as const;
  const txn = { kind: "etcd-txn", comparisons: [], success: [{ kind: "read", read }], failure: [] } as const;
  const [found] = doneOrThrow(call.context.replica.fsm.look(txn)).found;
  return found?.kind === "read" ? found.found.pairs[0] : undefined;
}

async function untilChanged(call: Call, { from }: Bounds, index: LogIndex): Promise<void> {
  const blocking = { scope: { prefix: from }, index, waitMs: LOOK_AGAIN_MS };
  await untilReadable(call.context.replica, { isConsistent: false, blocking, signal: call.request.signal });
}

/** Does this if the leader still has the key with which it won. */
function whileLeading(
  { key, rev }: ValueOf<typeof M.LeaderKey> = missing(),
  operation: EtcdBranches["success"][number],
): EtcdBranches {
  const comparison = { ...boundsOf(key, NONE), of: "created", is: "equal", number: BigInt(rev), value: NONE } as const;
  return { comparisons: [comparison], success: [operation], failure: [] };
}

async function write(call: Call, branches: EtcdBranches): ReturnType<Call["write"]> {
  await call.demand(...toRun(branches));
  return call.write(branches);
}

function missing(): never {
  throw new EtcdError(CODE.unknown, '"leader" field must be provided');
}
