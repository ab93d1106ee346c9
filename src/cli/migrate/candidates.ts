// The candidates for a lock or election are leased keys under one prefix, in the order of their creation.
import { NO_LEASE, type EtcdKey } from "./etcd-keys.ts";

/** The candidates of each lock, the holder first. */
export function queuesOf(keys: readonly EtcdKey[]): ReadonlyMap<string, readonly EtcdKey[]> {
  const inOrder = keys.filter(isCandidate).toSorted((a, b) => a.created - b.created);
  return Map.groupBy(inOrder, ({ name }) => prefixOf(name));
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
  if (lease === NO_LEASE || prefix === "") return false;
  return id === BigInt(lease).toString(16) || (id === lease && /\b(lock|elect)/i.test(prefix));
}
