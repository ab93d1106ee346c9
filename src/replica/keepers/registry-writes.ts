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

type Registry = Pick<KonsulFsm, "registry" | "services">;

/**
 * The commands that write these changes: one for the tables of cluster version 2, up to two for the older table. When
 * they are applied, they skip a check that was registered again after its row was read, and an expiry skips every check
 * that has changed.
 */
export function checkUpdateCommands(
  { registry, services }: Registry,
  changes: readonly CheckChange[],
): readonly Command[] {
  if (registry.isConverted) {
    const results = changes.map(({ row, status, output, isExpiry }) => ({
      node: row.node,
      checkId: row.id,
      since: row.since,
      status,
      output,
      isExpiry,
      ...(isExpiry ? { ifIndex: row.modifyIndex } : {}),
    }));
    return [{ kind: "registry-report", results }];
  }
  const expired = changes.filter(({ isExpiry }) => isExpiry);
  const checked = changes.filter(({ isExpiry }) => !isExpiry);
  const updates = expired.map(({ row: { service: name, instance: id }, status, output }) => {
    const ifIndex = services.get(name, id)?.modifyIndex ?? 0;
    return { name, id, status, output, ifIndex };
  });
  const results = checked.map(({ row, status, output }) => {
    const { service: name, instance: id, since } = row;
    return { name, id, check: row.name, since, status, output };
  });
  return [
    ...(updates.length === 0 ? [] : [{ kind: "service-status", updates } as const]),
    ...(results.length === 0 ? [] : [{ kind: "service-checked", updates: results } as const]),
  ];
}

type StatusUpdate = Extract<Command, { kind: "service-status" }>["updates"][number];

/**
 * The command that sets the status of an instance's own check. `service-status` also resets the type and the expiry of
 * its other checks, such as a maintenance, and all releases must apply it alike. So such an instance gets another one.
 */
export function statusCommand({ registry }: Registry, update: StatusUpdate): Command {
  const { status, output } = update;
  const placed = registry.isConverted ? registry.instance(update.name, update.id) : undefined;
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
export function deregisterCommand(
  { registry, services }: Registry,
  { instance }: PlacedInstance,
  check: CheckRow | undefined,
): Command {
  const { service: name, instance: id, node } = instance;
  if (!registry.isConverted) {
    return { kind: "service-deregister", name, id, ifIndex: services.get(name, id)?.modifyIndex ?? 0 };
  }
  const since = check === undefined ? instance.criticalSince : check.statusAt;
  return {
    kind: "registry-deregister",
    node,
    serviceId: instance.id,
    ...(check === undefined ? {} : { checkId: check.id }),
    ...(since === undefined ? {} : { ifCriticalSince: since }),
  };
}
