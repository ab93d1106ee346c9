// A policy that was created for one token, or for one of etcd's roles, is deleted with it.
import { useMemo } from "preact/hooks";
import { deleteAclObject, type Policy } from "../api/acl.ts";
import { errorMessage } from "../api/request.ts";
import { displayName, isBoundBy } from "../text/grants.ts";
import { useBindingRules, usePolicies, useRoles, useTokens } from "./access.ts";
import { showFailure } from "./result.ts";

/**
 * The policies that exactly one token or role has, and that no binding rule names. Undefined while loading: a dialog
 * keeps what it showed when it opened, so the rows must wait. After an error, no policy counts as unshared.
 */
export function useUnsharedPolicies(): readonly Policy[] | undefined {
  const lists = [usePolicies(), useTokens(), useRoles(), useBindingRules()] as const;
  const [{ data: policies }, { data: tokens }, { data: roles }, { data: rules }] = lists;
  const isLoading = lists.some(({ data, error }) => (data ?? error) === undefined);
  return useMemo(() => {
    if (isLoading) return undefined;
    if (policies === undefined || tokens === undefined || roles === undefined || rules === undefined) return [];
    const uses = Map.groupBy(
      [...tokens, ...roles].flatMap((one) => one.policies),
      (name) => name,
    );
    return policies.filter(
      ({ name }) => uses.get(name)?.length === 1 && !rules.some((rule) => isBoundBy({ type: "policy", name }, rule)),
    );
  }, [isLoading, policies, tokens, roles, rules]);
}

export function ownPolicyNote(policy: Policy | undefined): string {
  return policy === undefined
    ? ""
    : ` Its policy ${displayName(policy.name)}, which nothing else uses, is deleted too.`;
}

/** Follows the deletion of the owner. The API refuses if something else has come to use the policy. */
export async function deleteOwnPolicy(owner: "token" | "role", policy: Policy | undefined): Promise<void> {
  if (policy === undefined) return;
  await deleteAclObject("policies", policy.name, policy.modify_index).catch((cause: unknown) => {
    const text = `The ${owner} was deleted, but not its policy ${displayName(policy.name)}. ${errorMessage(cause)}`;
    // The dialog is about to vanish with the owner's row.
    showFailure(text);
    throw new Error(text);
  });
}
