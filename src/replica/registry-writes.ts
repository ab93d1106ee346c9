import type { CheckRow, Command, KonsulFsm, PlacedInstance } from "../fsm/index.ts";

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
