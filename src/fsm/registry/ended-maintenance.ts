import type { RegistryChange } from "./registry-change.ts";

/** The ID of the check that drains a node. */
export const NODE_MAINTENANCE = "_node_maintenance";
/** The ID of a check that drains an instance begins with this. The rest is the ID that the instance had on its node. */
export const SERVICE_MAINTENANCE = "_service_maintenance:";

/** What a maintenance applies to. */
export type MaintenanceSubject = { readonly node: string } | { readonly service: string; readonly instance: string };

/** The subject whose maintenance this change of a check ends. A node's name is in lower case. Undefined: it ends none. */
export function endedMaintenance({ key, row }: RegistryChange["checks"][number]): MaintenanceSubject | undefined {
  if (row !== undefined) return undefined;
  // A deleted row has only its key, which `checkKeyText` has made.
  const [service = "", owner = "", id = ""] = key.split("\0");
  if (service === "") return id === NODE_MAINTENANCE ? { node: owner } : undefined;
  return id.startsWith(SERVICE_MAINTENANCE) ? { service, instance: owner } : undefined;
}
