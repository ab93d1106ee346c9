import { endedMaintenance, isMaintenance, type RegistryChange, type RegistryQueries } from "../../fsm/index.ts";

/** Whether a change of the catalog begins or ends a maintenance of this node, or of an instance on it. */
export function changesMaintenanceOn(node: string, { checks }: RegistryChange, registry: RegistryQueries): boolean {
  const isHere = (name: string | undefined): boolean => name?.toLowerCase() === node.toLowerCase();
  return checks.some((change) => {
    if (change.row !== undefined) return isMaintenance(change.row) && isHere(change.row.node);
    const ended = endedMaintenance(change);
    if (ended === undefined) return false;
    return isHere("node" in ended ? ended.node : registry.instance(ended.service, ended.instance)?.node.name);
  });
}
