import { differIn, pick } from "./acl-plan.ts";

export interface Link {
  readonly ID: string;
  readonly Name: string;
}

/** A token or role. */
export interface Holder {
  readonly Policies?: readonly Link[] | null;
  readonly ServiceIdentities?: readonly unknown[] | null;
  readonly NodeIdentities?: readonly unknown[] | null;
  readonly TemplatedPolicies?: readonly unknown[] | null;
}

const IDENTITIES = ["ServiceIdentities", "NodeIdentities", "TemplatedPolicies"] as const;

/** The permissions of a copy. Policies have other IDs in Konsul, so they are linked by name. */
export function grantsOf(holder: Holder, deletedPolicies: ReadonlySet<string>): object {
  const links = (holder.Policies ?? []).filter(({ Name }) => !deletedPolicies.has(Name));
  return { ...pick(holder, IDENTITIES), Policies: links.map(({ Name }) => ({ Name })) };
}

export function grantsDiffer(own: Holder | undefined, theirs: Holder): boolean {
  return namesOf(own?.Policies) !== namesOf(theirs.Policies) || differIn(own, theirs, IDENTITIES);
}

export function namesOf(links: readonly Link[] | null | undefined): string {
  return (links ?? [])
    .map(({ Name }) => Name)
    .toSorted()
    .join();
}
