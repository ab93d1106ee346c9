// After a copy: whether a lock or a leased key has one holder in etcd, and another one in Konsul.
import { CommandFailed } from "../errors.ts";
import { prefixOf, queuesOf } from "./candidates.ts";
import { NO_LEASE, type EtcdKey, type EtcdKeys } from "./etcd-keys.ts";
import type { LeaseCopies } from "./etcd-leases.ts";
import type { EtcdTarget } from "./etcd-target.ts";
import { groupsOf, listed, orRejection, type Run } from "./run.ts";

export interface Sides {
  readonly run: Run;
  readonly from: EtcdKeys;
  readonly to: EtcdTarget;
  readonly leases: LeaseCopies;
}

const BATCH = 32;
/** Twice the TTL that Patroni has by default. */
const WAIT_SECONDS_MAX = 60;
/** The rounding to whole seconds, and etcd's delay in ending a lease. */
const EXPIRY_SLACK_MS = 3000;
const POLL_MS = 250;
const ADVICE = "Stop one of the two, and run the command again";

/**
 * Fails the run for each one. `keys` are etcd's keys with live leases, and `blocked` names the candidates among them
 * that were left out. @throws Unreachable, CommandFailed
 */
export async function compareHolders(
  sides: Sides,
  keys: readonly EtcdKey[],
  blocked: ReadonlySet<string>,
): Promise<void> {
  const { run, to, leases } = sides;
  const queues = queuesOf(keys);
  const rivals = queues.size === 0 ? [] : (await to.names()).filter((name) => queues.has(prefixOf(name)));
  const owns = await readOwn(sides, [...new Set([...keys.map(({ name }) => name), ...rivals])]);

  const hasGivenUp = ({ name, lease }: EtcdKey): boolean =>
    !blocked.has(name) &&
    leases.get(lease)?.isSwitched === true &&
    !run.record.mayReplace(["key", name], owns.get(name)?.created ?? Infinity);
  const locks: string[] = [];
  for (const [prefix, [holder]] of queuesOf([...owns.values()])) {
    // A client that has unlocked in Konsul leaves its key in etcd until the lease expires there.
    const theirs = queues.get(prefix)?.find((key) => key.lease === holder?.lease || !hasGivenUp(key));
    if (theirs !== undefined && theirs.lease !== holder?.lease) locks.push(prefix);
  }
  if (locks.length > 0)
    run.failures.push(listed(locks, `{lock has|locks have} one holder in etcd and another in Konsul. ${ADVICE}`));

  const contested = keys.filter(({ name, lease }) => ![lease, NO_LEASE].includes(owns.get(name)?.lease ?? NO_LEASE));
  const held = await stillHeldOf(sides, contested);
  if (held.length > 0)
    run.failures.push(listed(held, `{key is|keys are} on one lease in etcd and on another in Konsul. ${ADVICE}`));
}

async function readOwn({ run, to, leases }: Sides, names: readonly string[]): Promise<ReadonlyMap<string, EtcdKey>> {
  const owns = new Map<string, EtcdKey>();
  for (const some of groupsOf(names, BATCH)) {
    const found = await orRejection(to.read(some));
    if (found instanceof CommandFailed)
      run.failures.push(listed(some, `key{|s} could not be checked for a second holder (${found.message})`));
    else for (const own of found) owns.set(own.name, { ...own, value: "" });
    await leases.renewIfDue();
  }
  return owns;
}

/**
 * A client that restarts to switch writes its keys under a new lease, and abandons the old one. Only the expiry in etcd
 * tells it from a rival, so this waits for short leases, until they expire or are renewed.
 */
async function stillHeldOf({ run, from, leases }: Sides, keys: readonly EtcdKey[]): Promise<readonly string[]> {
  const held: string[] = [];
  let waiting = keys.map((key) => ({ key, left: WAIT_SECONDS_MAX, endsBy: Infinity }));
  while (waiting.length > 0) {
    run.progress = `Waiting for abandoned keys to expire in etcd: ${waiting.length}`;
    const undecided: typeof waiting = [];
    for (const { key, left: before, endsBy } of waiting) {
      const left = await leases.secondsLeftInEtcd(key.lease);
      const isOverdue = Date.now() > endsBy;
      const lease = (await from.current(key.name))?.lease;
      if (lease === key.lease && left <= before && !isOverdue)
        undecided.push({ key, left, endsBy: Math.min(endsBy, Date.now() + left * 1000 + EXPIRY_SLACK_MS) });
      else if (lease !== undefined) held.push(key.name);
      await leases.renewIfDue();
    }
    waiting = undecided;
    if (waiting.length > 0) await Bun.sleep(POLL_MS);
  }
  return held;
}
