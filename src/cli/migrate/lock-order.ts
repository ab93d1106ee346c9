// The candidates for a lock or election are leased keys under one prefix, in the order of their creation.
import { NO_LEASE, type EtcdKey } from "./etcd-keys.ts";
import type { KeyChange } from "./etcd-target.ts";

/**
 * The keys that Konsul has created too early: before one that precedes them in etcd, or is still to be created.
 * `changes` are in the order of their creation in etcd.
 */
export function misplacedOf(changes: readonly KeyChange[]): readonly KeyChange[] {
  const latest = new Map<string, number>();
  return changes.filter(({ theirs, own }) => {
    const prefix = prefixOf(theirs.name);
    const isMisplaced = own !== undefined && own.created <= (latest.get(prefix) ?? 0);
    latest.set(prefix, own === undefined || isMisplaced ? Infinity : own.created);
    return isMisplaced;
  });
}

export function prefixOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1);
}

/**
 * etcd's libraries name a candidate by its lease in hexadecimal. Vitess does so in decimal, but so do service registries
 * such as go-zero's, where the order means nothing: only the prefix tells them apart.
 */
export function isCandidate({ name, lease }: EtcdKey): boolean {
  const prefix = prefixOf(name);
  const id = name.slice(prefix.length);
  return lease !== NO_LEASE && (id === BigInt(lease).toString(16) || (id === lease && /\b(lock|elect)/i.test(prefix)));
}
