import {
  checkInput,
  isOwnCheck,
  nodeInput,
  ownCheckId,
  registration,
  type CheckRow,
  type Command,
  type FsmResult,
  type KonsulFsm,
  type PlacedInstance,
} from "../../fsm/index.ts";

/** A new status of a check, found by a TTL expiry or a probe. */
export interface CheckChange {
  readonly row: CheckRow;
  readonly status: CheckRow["status"];
  readonly output: string;
  readonly isExpiry: boolean;
}

/**
 * The command that writes these changes. When it is applied, it skips a check that was registered again after its row
 * was read, and an expiry skips every check that has changed.
 */
export function checkUpdateCommand(changes: readonly CheckChange[]): Command {
  const results = changes.map(({ row, status, output, isExpiry }) => ({
    node: row.node,
    checkId: row.id,
    since: row.since,
    status,
    output,
    isExpiry,
    ...(isExpiry ? { ifIndex: row.modifyIndex } : {}),
  }));
  return { kind: "registry-report", results };
}

type StatusUpdate = Extract<Command, { kind: "service-status" }>["updates"][number];

/**
 * The command that sets the status of an instance's own check. `service-status` also resets the type and the expiry of
 * its other checks, such as a maintenance, and all releases must apply it alike. So such an instance gets another one.
 */
export function statusCommand({ registry }: Pick<KonsulFsm, "registry">, update: StatusUpdate): Command {
  const { status, output } = update;
  const placed = registry.instance(update.name, update.id);
  if (placed === undefined || !hasFragileCheck(placed)) return { kind: "service-status", updates: [update] };
  const { node, id: serviceId } = placed.instance;
  const checkId = ownCheckId(placed.instance);
  const own = registry.checkOn(node, checkId);
  if (own !== undefined && isOwnCheck(placed.instance, own)) {
    const condition = update.ifIndex === undefined ? {} : { ifIndex: own.modifyIndex };
    return { kind: "registry-report", results: [{ node, checkId, status, output, isExpiry: false, ...condition }] };
  }
  // Nothing is stored if an active check has that ID, or for the status that an instance has without a report.
  // A passing update changes nothing then, and its result still says whether the instance exists.
  if (own !== undefined || (status === "passing" && output === ""))
    return { kind: "service-status", updates: [{ ...update, status: "passing", output: "" }] };
  const check = checkInput(checkId, { name: "reported", serviceId, runner: "leader", status, output });
  return registration(nodeInput(node, { kind: "derived" }), { checks: [check], skipNodeUpdate: true });
}

/** Whether `service-status` would change another check than the instance's own. */
function hasFragileCheck({ instance, checks }: PlacedInstance): boolean {
  return checks.some(
    (one) => one.service !== "" && !isOwnCheck(instance, one) && (one.type !== one.definition.kind || one.isExpired),
  );
}

/** Whether the write of a status has found its instance or check. */
export function isStatusSet(result: FsmResult): boolean {
  if (result.kind === "registry-registered") return true;
  return (result.kind === "service-status-set" || result.kind === "registry-reported") && result.missing === 0;
}

/** The command that deregisters an instance, provided that it has been critical without interruption. */
export function deregisterCommand({ instance }: PlacedInstance, check: CheckRow | undefined): Command {
  const since = check === undefined ? instance.criticalSince : check.statusAt;
  return {
    kind: "registry-deregister",
    node: instance.node,
    serviceId: instance.id,
    ...(check === undefined ? {} : { checkId: check.id }),
    ...(since === undefined ? {} : { ifCriticalSince: since }),
  };
}
