// What a caller sees in a list of checks: those that it may read, and those of a node that `health/service` shows it
// with an instance. Load balancers watch these lists to learn that a host has failed, often without a rule for nodes.
import { checkPermission } from "../../../acl/index.ts";
import { checksWithoutNode, redactedCheck, visibleInstance } from "../../../app/index.ts";
import { SERF_HEALTH, worstOf, type CheckRow, type RegistryMoment, type TaggedCheck } from "../../../fsm/index.ts";
import type { Allows } from "../lists.ts";

export interface VisibleCheck extends TaggedCheck {
  /** The caller may not read the check's node, so some fields are empty. */
  readonly isRedacted?: true;
}

/** Yields undefined for a step that shows no check. So a node with many instances makes no long step. */
export function* visibleChecks(
  allows: Allows,
  snapshot: RegistryMoment,
  checks: Iterable<TaggedCheck | undefined>,
): Generator<VisibleCheck | undefined> {
  const candidatesByNode = new Map<string, readonly CheckRow[]>();
  const candidatesOn = (node: string): readonly CheckRow[] =>
    candidatesByNode.getOrInsertComputed(node, () => candidatesAmong(snapshot.checksOfNode(node)));
  for (const tagged of checks) {
    if (tagged === undefined || allows(checkPermission(tagged.check, "read"))) yield tagged;
    else if (tagged.check.service !== "") yield undefined;
    else {
      const isShown = yield* isShownWithInstance(allows, snapshot, tagged.check, candidatesOn);
      yield isShown ? { check: redactedCheck(tagged.check), tags: [], isRedacted: true } : undefined;
    }
  }
}

/** Whether `checksWithoutNode` has this check of a node for one of the caller's instances. */
function* isShownWithInstance(
  allows: Allows,
  snapshot: RegistryMoment,
  { node, id, status }: CheckRow,
  candidatesOn: (node: string) => readonly CheckRow[],
): Generator<undefined, boolean> {
  const isThis = (check: CheckRow): boolean => check.service === "" && check.id === id;
  if (status === "passing" ? id !== SERF_HEALTH : !candidatesOn(node).some(isThis)) return false;
  for (const located of snapshot.instancesOn(node)) {
    if (visibleInstance(allows, located, true) !== undefined) {
      // A passing `serfHealth` is shown with every instance, so a healthy node needs no further rows.
      if (status === "passing") return true;
      if (checksWithoutNode(snapshot.place(located, candidatesOn(node))).some(isThis)) return true;
    }
    yield;
  }
  return false;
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
