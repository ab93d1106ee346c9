import { keyText } from "../../base/index.ts";
import { leaseNumber, type AclNeed, type LeaseEntry } from "../../fsm/index.ts";
import { atLeader } from "./at-leader.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import {
  ASK_FOR_TTL,
  demandTtlOf,
  HOLD_LEASES,
  isGrantor,
  mayList,
  neededToRevoke,
  ownerNameOf,
  READ_LEASES,
} from "./lease-permissions.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import * as M from "./messages.ts";

/** etcd's bounds, in seconds. A shorter TTL is raised. */
const TTL = { min: 2, max: 9_000_000_000 };

/** The leases that a list reads in one step. */
const LEASES_OF_STEP = 100;

const DELETE_ALL: AclNeed = { resource: "kv", capability: "delete", scope: { prefix: "" } };

export async function grant(
  call: Call,
  { ID, TTL: ttl }: ValueOf<typeof M.LeaseGrantRequest>,
): Promise<GivenOf<typeof M.LeaseGrantResponse>> {
  if (ttl > TTL.max) throw new EtcdError(CODE.outOfRange, "too large lease TTL");
  await HOLD_LEASES(call.caller, call.context);
  const seconds = Math.max(ttl, TTL.min);
  const id = ID === 0n ? randomId() : ID;
  const [terms, owner] = [{ id: String(id), ttlMs: seconds * 1000 }, ownerNameOf(call.caller)];
  const outcome = await call.command(
    owner === undefined ? { kind: "lease-grant", ...terms } : { kind: "lease-grant-owned", ...terms, owner },
  );
  if (outcome.kind === "lease-exists") throw new EtcdError(CODE.failedPrecondition, "lease already exists");
  return { header: call.header(), ID: id, TTL: seconds };
}

/** 63 bits, and never 0. */
function randomId(): bigint {
  const [bits = 0n] = crypto.getRandomValues(new BigUint64Array(1));
  return (bits >> 1n) | 1n;
}

export async function revoke(
  call: Call,
  { ID }: ValueOf<typeof M.LeaseIdMessage>,
): Promise<GivenOf<typeof M.OnlyHeader>> {
  const id = String(ID);
  const { fsm } = call.context.replica;
  await HOLD_LEASES(call.caller, call.context);
  for (let isRepeated = false; ; isRepeated = true) {
    // A follower may not know yet which keys are attached to it.
    await call.readable(true);
    const [seenAt, lease] = [fsm.stateIndex, fsm.leases.get(id)];
    // Another client could be granted this ID before the command is applied.
    if (lease === undefined) throw notFound();
    const hasGranted = isGrantor(call.caller, lease);
    const keys = hasGranted ? [] : fsm.leases.keysOf(id);
    await call.demand(...neededToRevoke(call.caller, lease), ...onEach("delete", keys));
    // The condition also protects the keys of a new lease with this ID. The grantor's second attempt has none, as keys
    // that are written all the time would block it.
    const condition = call.caller.may(DELETE_ALL) || (hasGranted && isRepeated) ? {} : { seenAt };
    const result = await call.command({ kind: "lease-revoke", ids: [id], ...condition });
    // A key was written meanwhile: it may be another one, which this caller must not delete.
    if (result.kind === "lease-changed") continue;
    if (result.kind !== "leases-revoked" || result.ended === 0) throw notFound();
    return { header: call.header() };
  }
}

function onEach(capability: "read" | "delete", keys: readonly Uint8Array[]): readonly AclNeed[] {
  return keys.map((key) => ({ resource: "kv", capability, scope: { exact: keyText(key) } }));
}

export function notFound(): EtcdError {
  return new EtcdError(CODE.notFound, "requested lease not found");
}

export async function timeToLive(
  call: Call,
  request: ValueOf<typeof M.LeaseTimeToLiveRequest>,
): Promise<GivenOf<typeof M.LeaseTimeToLiveResponse>> {
  await ASK_FOR_TTL(call.caller, call.context);
  const { ID, keys } = request;
  const forwarded = {
    path: "lease/timetolive",
    request: M.LeaseTimeToLiveRequest,
    response: M.LeaseTimeToLiveResponse,
    requests: [request],
  };
  const [found] = await atLeader(call, forwarded, async () => {
    await call.readable(true);
    const id = String(ID);
    const { leases } = call.context.replica.fsm;
    const leftMs = call.context.leases.leftMs(id);
    if (leftMs === undefined) return [{ TTL: -1 }];
    await demandTtlOf(call, id);
    const attached = keys ? leases.keysOf(id) : [];
    await call.demand(...onEach("read", attached));
    const { gate } = call.caller;
    return [
      {
        TTL: Math.floor(leftMs / 1000),
        grantedTTL: Math.ceil((leases.get(id)?.ttlMs ?? 0) / 1000),
        keys: attached.map((key) => gate.key(key)),
      },
    ];
  });
  return { ...found, header: call.header(), ID };
}

export async function listLeases(call: Call): Promise<GivenOf<typeof M.LeaseLeasesResponse>> {
  await READ_LEASES(call.caller, call.context);
  await call.readable(true);
  const { fsm, lists } = call.context.replica;
  const header = call.header();
  return { header, leases: await lists.run(listInSteps(call, fsm.leases.list())) };
}

function* listInSteps(call: Call, all: Iterable<LeaseEntry>): Generator<undefined, readonly { readonly ID: bigint }[]> {
  const listed: { readonly ID: bigint }[] = [];
  let readCount = 0;
  for (const { id, row } of all) {
    // The lease of a key with a TTL is internal.
    if (!row.isOfKey && mayList(call.caller, row)) listed.push({ ID: leaseNumber(id) });
    readCount += 1;
    if (readCount % LEASES_OF_STEP === 0) yield;
  }
  return listed;
}
