import { diskFault } from "../../app/index.ts";
import { copySpan, type LogIndex } from "../../base/index.ts";
import { viewsIn, type KeySource } from "../../fsm/index.ts";
import { toEtcdId, type Call } from "./call.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { keysAt } from "./past-keys.ts";
import { neededToRead } from "./permissions.ts";
import { compactedAt } from "./compaction.ts";

/** The etcd version that is reported. Clients enable features by it. */
export const VERSION = "3.6.0";

/** Clients take their endpoints from this list. */
export async function listMembers(
  call: Call,
  { linearizable }: ValueOf<typeof M.MemberListRequest>,
): Promise<GivenOf<typeof M.MemberListResponse>> {
  call.caller.open();
  await call.readable(linearizable);
  const { members, voters } = call.context.replica.status().core.membership;
  return {
    header: call.header(),
    members: Array.from(members, ([key, { name, id, address, httpAddress }]) => ({
      ID: toEtcdId(key),
      name: name === "" ? id : name,
      peerURLs: address === "" ? [] : [`http://${address}`],
      clientURLs: call.urlsOf(httpAddress),
      isLearner: !voters.includes(key),
    })),
  };
}

export async function status(call: Call): Promise<GivenOf<typeof M.StatusResponse>> {
  call.caller.open();
  const { replica } = call.context;
  const { core } = replica.status();
  const size = replica.fsm.stateBytes();
  // Clients take a leader as the sign that they can write.
  const leader = core.isForming ? undefined : core.leader;
  return {
    header: call.header(),
    version: VERSION,
    storageVersion: VERSION,
    dbSize: size,
    dbSizeInUse: size,
    dbSizeQuota: call.context.limits.stateBytesMax,
    leader: leader === undefined ? 0n : toEtcdId(leader),
    raftIndex: core.commit,
    raftAppliedIndex: replica.fsm.appliedIndex,
    raftTerm: core.term,
    errors: [leader === undefined ? "etcdserver: no leader" : [], diskFault(call.context) ?? []].flat(),
  };
}

const NO_SPACE = 1;

export async function alarms(call: Call): Promise<GivenOf<typeof M.AlarmResponse>> {
  call.caller.open();
  const { replica } = call.context;
  const own = { memberID: toEtcdId(replica.status().self), alarm: NO_SPACE };
  return { header: call.header(), alarms: replica.isDiskFull() ? [own] : [] };
}

/** For calls that are not needed here, such as Defragment. */
export async function noOperation(call: Call): Promise<GivenOf<typeof M.OnlyHeader>> {
  call.caller.open();
  return { header: call.header() };
}

const EVERYTHING = { from: new Uint8Array() };

/** A hash over all keys at a revision, the same on every server. */
export async function hashOfKeys(
  call: Call,
  { revision }: ValueOf<typeof M.HashKVRequest>,
): Promise<GivenOf<typeof M.HashKVResponse>> {
  await call.demand(...neededToRead(EVERYTHING));
  await call.readable(true);
  const { fsm, lists } = call.context.replica;
  const at: LogIndex = revision > 0 ? revision : fsm.keysChangedAt;
  const source = await keysAt(call.context, revision, EVERYTHING);
  const hash = await lists.run(hashInSteps(source));
  return { header: call.header(), hash, hash_revision: at, compact_revision: compactedAt(fsm) };
}

const HASHED_IN_STEP = 100;

function* hashInSteps(source: KeySource): Generator<undefined, number> {
  let [hash, count] = [0, 0];
  for (const { key, value, modifyIndex } of viewsIn(source, {}, { length: source.countIn({}), isNames: false })) {
    hash = Bun.hash.xxHash32(copySpan(value), Bun.hash.xxHash32(copySpan(key), hash ^ (modifyIndex >>> 0)));
    count += 1;
    if (count % HASHED_IN_STEP === 0) yield;
  }
  return hash;
}
