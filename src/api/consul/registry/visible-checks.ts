// What a caller sees in a list of checks: those that it may read, and those of a node that `health/service` shows it
// with an instance. Load balancers watch these lists to learn that a host has failed, often without a rule for nodes.
import { checkPermission } from "../../../acl/index.ts";
import { checksWithoutNode, visibleInstance } from "../../../app/index.ts";
import { SERF_HEALTH, worstOf, type CheckRow, type RegistryMoment, type TaggedCheck } from "../../../fsm/index.ts";
import type { Allows } from "../lists.ts";

export interface VisibleCheck extends TaggedCheck {
  /** The caller may not read the check's node, so some fields are empty. */
  readonly isRedacted?: true;
}

/** Yields undefined for a step that shows no check. Each step reads only one check or one instance. */
export function* visibleChecks(
  allows: Allows,
  snapshot: RegistryMoment,
  checks: Iterable<TaggedCheck | undefined>,
): Generator<VisibleCheck | undefined> {
  const shownByNode = new Map<string, ReadonlyMap<string, VisibleCheck>>();
  for (const tagged of checks) {
    if (tagged === undefined || allows(checkPermission(tagged.check, "read"))) yield tagged;
    else if (tagged.check.service !== "") yield undefined;
    else {
      const { node, id } = tagged.check;
      const shown = shownByNode.get(node) ?? (yield* shownWithInstances(allows, snapshot, node));
      shownByNode.set(node, shown);
      yield shown.get(id);
    }
  }
}

/** Returns the node's checks that are shown with the caller's instances on it, by their IDs. */
function* shownWithInstances(
  allows: Allows,
  snapshot: RegistryMoment,
  node: string,
): Generator<undefined, ReadonlyMap<string, VisibleCheck>> {
  const candidates = candidatesAmong(snapshot.checksOfNode(node));
  const shown = new Map<string, VisibleCheck>();
  for (const located of snapshot.instancesOn(node)) {
    const isVisible = visibleInstance(allows, located, true) !== undefined;
    for (const check of isVisible ? checksWithoutNode(snapshot.place(located, candidates)) : [])
      if (check.service === "") shown.set(check.id, { check, tags: [], isRedacted: true });
    if (shown.size === candidates.length) break;
    yield;
  }
  return shown;
}

/**
 * Of a node's checks, `checksWithoutNode` can show only `serfHealth` and the first of the worst others. Leaving out the
 * rest keeps a list linear if a node has many checks and many instances.
 */
function candidatesAmong(checks: readonly CheckRow[]): readonly CheckRow[] {
  const failing = checks.filter(({ id, status }) => id !== SERF_HEALTH && status !== "passing");
  const worst = worstOf(failing.map(({ status }) => status));
  const first = failing.find(({ status }) => status === worst);
  return checks.filter((check) => check === first || check.id === SERF_HEALTH);
}
