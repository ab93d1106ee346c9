import { formatDuration } from "../../../app/index.ts";
import { Serialized } from "../../../base/index.ts";
import { overallStatus, type ServiceEntry } from "../../../fsm/index.ts";
import type { ObjectOf } from "../schemas/schema.ts";
import type { INSTANCE_FIELDS } from "../schemas/services.ts";
import { toCheckId } from "./check-id.ts";

export type InstanceFields = ObjectOf<typeof INSTANCE_FIELDS>;
type CheckFields = InstanceFields["checks"][number];

/** The fields of a service instance in responses. */
export function instanceFields(entry: ServiceEntry): InstanceFields {
  const { id, row } = entry;
  return {
    id,
    address: row.address,
    port: row.port,
    tags: row.tags,
    meta: Object.fromEntries(row.meta),
    weight: row.weight,
    ttl: row.ttlMs === 0 ? null : formatDuration(row.ttlMs),
    status: overallStatus(row),
    checks: checksOf(entry),
    create_index: row.createIndex,
    modify_index: row.modifyIndex,
  };
}

const SERIALIZED = new WeakMap<ServiceEntry, Serialized<object>>();

/** The same for a list. The registry shares an entry until it changes, so it is serialized once. */
export function serializedInstance(entry: ServiceEntry): Serialized<object> {
  return SERIALIZED.getOrInsertComputed(entry, () => new Serialized(instanceFields(entry)));
}

function runFields(check: ServiceEntry["row"]["checks"][number]): Partial<CheckFields> {
  return {
    [check.kind]: check.target,
    interval: formatDuration(check.intervalMs),
    timeout: formatDuration(check.timeoutMs),
    success_threshold: check.successThreshold,
    failure_threshold: check.failureThreshold,
  };
}

/** The checks of an instance: its TTL or the application's reports, and the checks that the cluster runs. */
export function checksOf({ name, id, row }: ServiceEntry): readonly CheckFields[] {
  const { status, output, ttlMs, checks, checkStates } = row;
  const kind = ttlMs === 0 ? "reported" : "ttl";
  const own = { id: toCheckId(name, id), name: kind, service: name, instance: id, status, output };
  // The application has never reported a status, so only the active checks count.
  const hasNoReport = ttlMs === 0 && checks.length > 0 && status === "passing" && output === "";
  const active = checks.map((check, at) => ({
    id: toCheckId(name, id, check.name),
    name: check.name,
    service: name,
    instance: id,
    status: checkStates[at]?.status ?? "critical",
    output: checkStates[at]?.output ?? "",
    // Other checks are not run, such as that of a maintenance.
    ...(check.intervalMs === 0 ? {} : runFields(check)),
  }));
  return hasNoReport ? active : [own, ...active];
}
