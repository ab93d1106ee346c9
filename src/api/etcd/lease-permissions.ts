// Who may do what with a lease. `session:write` and `session:read` cover all leases, and all sessions of the other APIs.
// An application needs neither: as in etcd, writing keys is enough to hold leases. It can end only its own.
// A user of etcd that only reads holds leases too, as the observer of an election does, and renews only those that it granted.
import { etcdNameOf, hasRuleFor, isAllowedBy, tokenRulesOf } from "../../acl/index.ts";
import { missingPermission, type Caller, type ServerContext } from "../../app/index.ts";
import { EMPTY_BYTES, keyText } from "../../base/index.ts";
import { leaseOwnerOf, type AclIdentity, type AclNeed, type LeaseRow } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { scopeOf } from "./permissions.ts";
import { boundsOf } from "./requests.ts";
import type { Demand } from "./screening.ts";

const WRITE_ALL: AclNeed = { resource: "session", capability: "write", scope: { exact: "" } };
const READ_ALL: AclNeed = { ...WRITE_ALL, capability: "read" };

/** To grant a lease, and to try a renewal or a revoke. */
export const HOLD_LEASES: Demand = keyUserOr(WRITE_ALL, holdsLeases);
/** To list the leases that `mayList`. */
export const READ_LEASES: Demand = keyUserOr(READ_ALL, holdsLeases);
/** To ask for the TTL of a lease. `demandTtlOf` decides when its keys are known. */
export const ASK_FOR_TTL: Demand = keyUserOr(
  READ_ALL,
  (identity, { replica, access }) => access.isAllowedByDefault || hasRuleFor(replica.fsm.acl, identity, "kv"),
);

/** The reader of a key may know when it expires. So one readable key is enough, and the others stay unknown. */
export async function demandTtlOf({ caller, context }: Call, id: string): Promise<void> {
  const readsKey = (identity: AclIdentity): boolean =>
    context.replica.fsm.leases
      .keysOf(id)
      .some((key) => caller.allows(identity, { resource: "kv", capability: "read", scope: { exact: keyText(key) } }));
  const lease = context.replica.fsm.leases.get(id);
  const hasGranted = lease !== undefined && isGrantor(caller, lease);
  const mayAsk = (identity: AclIdentity): boolean => hasGranted || writesKeys(identity, context) || readsKey(identity);
  await keyUserOr(READ_ALL, mayAsk)(caller, context);
}

/** Call it at the leader, after `HOLD_LEASES`. @throws Failure */
export async function demandRenewalOf(call: Call, ids: readonly string[]): Promise<void> {
  const { caller, context } = call;
  const { identity } = caller;
  if (caller.may(WRITE_ALL) || (identity !== undefined && writesKeys(identity, context))) return;
  // A new leader may not have applied the grant yet.
  await call.readable(true);
  const leases = ids.flatMap((id) => context.replica.fsm.leases.get(id) ?? []);
  if (!leases.every((lease) => isGrantor(caller, lease))) throw missingPermission(WRITE_ALL, caller.isAnonymous);
}

type UsesKeys = (identity: AclIdentity, context: ServerContext) => boolean;

function keyUserOr(need: AclNeed, usesKeys: UsesKeys): Demand {
  return (caller, context) => {
    const decide = (identity: AclIdentity): void => {
      if (caller.allows(identity, need)) return;
      const rules = tokenRulesOf(context.replica.fsm.acl).of(identity);
      // Only a rule that denies sessions outweighs the default.
      const isDenied = !isAllowedBy(rules, READ_ALL, true);
      if (isDenied || !usesKeys(identity, context)) throw missingPermission(need, caller.isAnonymous);
    };
    return caller.whenKnown(() => caller.grant({ decide, isOfCluster: false }));
  };
}

function holdsLeases(identity: AclIdentity, context: ServerContext): boolean {
  if (writesKeys(identity, context)) return true;
  return etcdNameOf(identity.accessor) !== undefined && hasRuleFor(context.replica.fsm.acl, identity, "kv");
}

function writesKeys(identity: AclIdentity, { replica, access }: ServerContext): boolean {
  return tokenRulesOf(replica.fsm.acl).of(identity).writesSomeKey(access.isAllowedByDefault);
}

/** The permissions to end a lease, besides deleting its keys. */
export function neededToRevoke(caller: Caller, lease: LeaseRow): readonly AclNeed[] {
  return isOwn(caller, lease) ? [] : [WRITE_ALL];
}

/**
 * The token or login subject that granted a lease may end it with any keys: it could also let it expire. Requests
 * without a token do not count, as they come from anybody.
 */
export function isGrantor(caller: Caller, { owner }: LeaseRow): boolean {
  return owner !== undefined && !caller.isAnonymous && owner.name === ownerNameOf(caller);
}

export function mayList(caller: Caller, lease: LeaseRow): boolean {
  return caller.may(READ_ALL) || isOwn(caller, lease);
}

/**
 * A token that has replaced the owner, as after a rotation or a migration, is known by its permission on the owner's
 * first key. The present keys could not tell: a lease may have none, and anybody may attach one.
 */
function isOwn(caller: Caller, { owner }: LeaseRow): boolean {
  if (owner === undefined) return false;
  if (owner.name === ownerNameOf(caller)) return true;
  const scope = owner.firstKey && scopeOf(boundsOf(owner.firstKey, EMPTY_BYTES));
  return scope !== undefined && caller.may({ resource: "kv", capability: "write", scope });
}

/** The owner of a lease that this caller grants; undefined: it has none. */
export function ownerNameOf(caller: Caller): string | undefined {
  const identity = caller.isOff ? undefined : caller.identity;
  return identity && leaseOwnerOf(identity.accessor, identity.subject);
}
