import { defined } from "../../base/index.ts";
import { UNCHECKED, type ActiveCheck, type CheckState } from "../services/active-check.ts";
import { applyService } from "../services/service-apply.ts";
import type { ServiceCommand, ServiceRegister, ServiceResult } from "../services/service-command.ts";
import { serviceKey, type ServiceRow } from "../services/service-row.ts";
import { worstOf } from "../services/check-status.ts";
import { isMaintenance } from "./check-row.ts";
import { instanceKey } from "./instance-row.ts";
import { COPIED_OUTPUT } from "./migrated-row.ts";
import { isExpiry, NativeTable } from "./native-table.ts";
import { ownCheckId } from "./native-view.ts";
import type { Moment } from "../moment.ts";
import { dropIfDerived } from "./registry-apply.ts";
import type { RegistryTables } from "./registry-tables.ts";
import { carryChecks, dropCopiesOf, type ReplacedCopy } from "./replace-copies.ts";

/**
 * Applies a command of cluster version 1 to the tables of version 2. Unlike at version 1, a repeated registration
 * changes nothing: status and output stay. Only a TTL that ran out passes again.
 */
export function applyNative(tables: RegistryTables, moment: Moment, command: ServiceCommand): ServiceResult {
  return isRegistration(command)
    ? register(tables, moment, command)
    : applyService(new NativeTable(tables, moment), moment.index, command);
}

/** A registration, and a report of any status but `critical`, is a sign of life, even if it changes nothing. */
export function hearOwners(tables: RegistryTables, command: ServiceCommand): void {
  if (isRegistration(command)) renew(tables, command.name, command.id);
  if (command.kind !== "service-status") return;
  for (const { name, id, status } of command.updates) if (status !== "critical") renew(tables, name, id);
}

function isRegistration(command: ServiceCommand): command is ServiceRegister {
  return command.kind === "service-register" || command.kind === "service-register-checked";
}

function register(
  tables: RegistryTables,
  moment: Moment,
  { kind, name, id, instance, cas }: ServiceRegister,
): ServiceResult {
  const table = new NativeTable(tables, moment, kind === "service-register" && instance.ttlMs > 0);
  const known = table.get(serviceKey(name, id));
  const current = known?.modifyIndex ?? 0;
  if (cas !== undefined && cas !== current) return { kind: "service-conflict", modifyIndex: current };
  const key = instanceKey({ service: name, instance: id });
  const { address, port } = instance;
  const copies = dropCopiesOf(tables, { service: name, id, node: address, address, port }, tables.instances.get(key));
  const [copy] = copies;
  const old = copy === undefined ? known : undefined;
  const isKept = old !== undefined && !isExpiry(old);
  const { status, output } = isKept ? old : { status: "passing" as const, output: "" };
  const checkStates = instance.checks.map((check) =>
    copy === undefined ? stateOf(old, check, moment) : copiedState(copy, moment),
  );
  const stamps = { createIndex: old?.createIndex ?? moment.index, modifyIndex: moment.index };
  table.set(serviceKey(name, id), { ...instance, status, output, checkStates, ...stamps });
  if (copy !== undefined) {
    const to = defined(tables.instances.get(key), "the instance that was just registered");
    carryChecks(tables, moment, { checks: copy.checks, to, keepsOthers: false });
    for (const one of copies) dropIfDerived(tables, one.instance.node);
  }
  const { modifyIndex, createIndex } = table.get(serviceKey(name, id)) ?? stamps;
  return { kind: "service-registered", modifyIndex, createIndex };
}

/** A check keeps its result while name, kind and target are the same, even if its interval or thresholds change. */
function stateOf(old: ServiceRow | undefined, wanted: ActiveCheck, { index }: Moment): CheckState {
  const at = old?.checks.findIndex((check) => check.name === wanted.name) ?? -1;
  const [check, state] = [old?.checks[at], old?.checkStates[at]];
  return check?.kind === wanted.kind && check.target === wanted.target && state !== undefined
    ? state
    : { status: "critical", output: UNCHECKED, since: index };
}

/** Until its first result, a check has the status of the migrated copy that its instance replaces. */
function copiedState({ checks }: ReplacedCopy, { index }: Moment): CheckState {
  const status = worstOf(checks.filter((check) => !isMaintenance(check)).map((check) => check.status));
  return { status, output: COPIED_OUTPUT, since: index };
}

function renew(tables: RegistryTables, service: string, id: string): void {
  const instance = tables.instances.get(instanceKey({ service, instance: id }));
  const own = instance === undefined ? undefined : tables.checkOn(instance.node, ownCheckId(instance));
  if (own !== undefined) tables.renew(own);
}
