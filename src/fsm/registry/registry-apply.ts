import { defined, unreachable } from "../../base/index.ts";
import { isSameDefinition, type CheckRow } from "./check-row.ts";
import { instanceKey, type InstanceRow } from "./instance-row.ts";
import type {
  CheckInput,
  CheckResult,
  InstanceInput,
  NodeInput,
  RegistryCopy,
  RegistryDeregister,
  RegistryMachine,
  RegistryRegister,
  RegistryReport,
  RegistryResult,
  RegistryWrite,
} from "./registry-command.ts";
import { CHECK_MARK, COPIED_OUTPUT, copySourceOf, markedExtra } from "./migrated-row.ts";
import { healthCheck, SERF_HEALTH } from "./node-health.ts";
import { isOwnKeeper, type NodeRow } from "./node-row.ts";
import { nodeInput, registration } from "./registry-input.ts";
import type { Moment } from "../moment.ts";
import type { RegistryTables } from "./registry-tables.ts";
import { renameNode } from "./rename-node.ts";
import {
  carryChecks,
  dropCopiesOf,
  hasSameId,
  hasSamePort,
  withCopiedStatus,
  type Endpoint,
} from "./replace-copies.ts";

/** Applies one command. Deterministic; expected outcomes are results. */
export function applyRegistry(tables: RegistryTables, moment: Moment, command: RegistryWrite): RegistryResult {
  switch (command.kind) {
    case "registry-register":
      return registerReal(tables, moment, command);
    case "registry-copy":
      return registerCopy(tables, moment, command);
    case "registry-deregister":
      return deregister(tables, moment, command);
    case "registry-report":
      return report(tables, moment, command);
    case "registry-rename":
      if (tables.node(command.from)?.kind === "server") dropMachine(tables, moment, command.to);
      return renameNode(tables, moment, command);
    case "registry-machine":
      return registerMachine(tables, moment, command);
    default:
      return unreachable(command);
  }
}

/** Registers rows, in place of the migrated copy of the service if there is one. */
function registerReal(tables: RegistryTables, moment: Moment, command: RegistryRegister): RegistryResult {
  const { node, service, checks } = command;
  const missing = checks.find(
    ({ serviceId }) =>
      serviceId !== "" && serviceId !== service?.id && tables.instanceOn(node.name, serviceId) === undefined,
  );
  if (missing !== undefined) return { kind: "registry-no-service", serviceId: missing.serviceId };
  if (service === undefined) return register(tables, moment, command);
  const address = service.address || node.address || (tables.node(node.name)?.address ?? "");
  const copies = dropCopiesOf(
    tables,
    { ...service, node: node.name, address },
    tables.instanceOn(node.name, service.id),
  );
  const [copy] = copies;
  if (copy === undefined) return register(tables, moment, command);
  const result = register(tables, moment, { ...command, checks: checks.map((check) => withCopiedStatus(check, copy)) });
  const to = defined(tables.instanceOn(node.name, service.id), "the instance that was just registered");
  // As in Consul, registering again on the same node keeps the checks that it does not name.
  const keepsOthers = !command.replaceChecks && copy.instance.node === to.node;
  carryChecks(tables, moment, { checks: copy.checks, to, keepsOthers });
  tables.noteCritical(to, moment.time);
  for (const { instance } of copies) dropIfDerived(tables, instance.node);
  return result;
}

function registerCopy(tables: RegistryTables, moment: Moment, command: RegistryCopy): RegistryResult {
  const { node, source, service } = command;
  const before = tables.instanceOn(node, service.id);
  if ((before?.modifyIndex ?? 0) !== command.index || hasRealInstance(tables, command, before))
    return { kind: "registry-copied", isCopied: false };
  const checks = command.checks.map((given): CheckInput => {
    // Check IDs are unique on their node in the source, but here all copies share a node.
    const isUsed = (id: string): boolean => (tables.checkOn(node, id)?.serviceId ?? service.id) !== service.id;
    const id = freeName(given.id, source.node, isUsed);
    const known = tables.checkOn(node, id);
    const hasOwnResult = known?.extra === CHECK_MARK && known.output !== COPIED_OUTPUT && !known.isExpired;
    const { status = "critical", output } = hasOwnResult ? known : { ...given, output: COPIED_OUTPUT };
    return { ...given, id, serviceId: service.id, extra: CHECK_MARK, status, output };
  });
  for (const check of before === undefined ? [] : tables.checksOf(before))
    if (check.extra === CHECK_MARK && !checks.some(({ id }) => id === check.id)) tables.dropCheck(check);
  const marked = { ...service, extra: markedExtra(service.extra, source) };
  const place = nodeInput(node, { kind: "derived" });
  register(tables, moment, registration(place, { service: marked, checks, skipNodeUpdate: true }));
  return { kind: "registry-copied", isCopied: true };
}

/** `before`: the row that the copy would overwrite. */
function hasRealInstance(tables: RegistryTables, copy: RegistryCopy, before: InstanceRow | undefined): boolean {
  const original = { ...copy.service, ...copy.source };
  const rows = [
    ...tables.places.instancesAt(original.address).flatMap((key) => tables.instances.get(key) ?? []),
    ...[original.node, ...tables.places.nodesAt(original.address)].flatMap((node) => tables.instancesOn(node)),
  ];
  return rows.some((row) => {
    if (copySourceOf(row) !== undefined || (row.node === before?.node && row.id === before.id)) return false;
    const real: Endpoint = { ...row, address: row.address || (tables.node(row.node)?.address ?? "") };
    return hasSameId(original, real) || (before === undefined && hasSamePort(original, real));
  });
}

function register(tables: RegistryTables, moment: Moment, command: RegistryRegister): RegistryResult {
  const { node, service, checks } = command;
  let isChanged = putNode(tables, moment, node, command.skipNodeUpdate);
  const nodeName = tables.node(node.name)?.name ?? node.name;
  if (service !== undefined) isChanged = placeInstance(tables, moment, nodeName, service) || isChanged;
  for (const check of checks) {
    isChanged = putCheck(tables, moment, { nodeName, check, isStatusKept: command.keepStatus }) || isChanged;
  }
  if (service !== undefined && command.replaceChecks) {
    const named = new Set(checks.map(({ id }) => id));
    const instance = tables.instanceOn(nodeName, service.id);
    for (const check of instance === undefined ? [] : tables.checksOf(instance)) {
      if (named.has(check.id)) continue;
      tables.dropCheck(check);
      isChanged = true;
    }
  }
  for (const id of new Set([service?.id ?? "", ...checks.map(({ serviceId }) => serviceId)])) {
    const instance = id === "" ? undefined : tables.instanceOn(nodeName, id);
    if (instance === undefined) continue;
    tables.noteCritical(instance, moment.time);
    if (id === service?.id) for (const check of tables.checksOf(instance)) tables.renew(check);
  }
  return { kind: "registry-registered", isChanged, modifyIndex: moment.index };
}

/** A server takes the name of a machine, which has become that server or must get another name. */
function dropMachine(tables: RegistryTables, moment: Moment, name: string): void {
  const node = tables.node(name);
  if (node?.kind === "machine") dropNode(tables, moment, node);
}

/**
 * Only servers and machines change their own rows: other registrations name such a node to say where a service or check
 * stands.
 */
function putNode(tables: RegistryTables, moment: Moment, node: NodeInput, isSkipped: boolean): boolean {
  if (node.kind === "server") dropMachine(tables, moment, node.name);
  const before = tables.node(node.name);
  if (before !== undefined && (isSkipped || (isOwnKeeper(before) && before.kind !== node.kind))) return false;
  return tables.putNode(node, moment);
}

/** Registers an instance under its id on the node. One of another service with that id gives way. */
export function placeInstance(tables: RegistryTables, moment: Moment, node: string, input: InstanceInput): boolean {
  const before = tables.instanceOn(node, input.id);
  const isSame = before?.service === input.service;
  const kept = before !== undefined && !isSame ? tables.checksOf(before) : [];
  if (before !== undefined && !isSame) tables.dropInstance(before);
  const instance = isSame ? before.instance : freeName(input.id, node, (name) => isTaken(tables, input.service, name));
  const since = isSame && before.criticalSince !== undefined ? { criticalSince: before.criticalSince } : {};
  const isChanged = tables.putInstance({ ...input, node, instance, ...since }, moment) !== undefined;
  for (const check of kept) tables.putCheck({ ...check, service: input.service, instance }, moment);
  return isChanged;
}

function isTaken(tables: RegistryTables, service: string, instance: string): boolean {
  return tables.instances.has(instanceKey({ service, instance }));
}

/** The wanted name or, where it is taken, the name with its place behind it. */
export function freeName(wanted: string, place: string, isUsed: (name: string) => boolean): string {
  const placed = `${wanted}@${place}`;
  let name = isUsed(wanted) ? placed : wanted;
  for (let number = 2; isUsed(name); number += 1) name = `${placed}~${number}`;
  return name;
}

interface PlacedCheck {
  readonly nodeName: string;
  readonly check: CheckInput;
  readonly isStatusKept: boolean;
}

function putCheck(tables: RegistryTables, moment: Moment, { nodeName, check, isStatusKept }: PlacedCheck): boolean {
  const { status, output, ...fields } = check;
  const known = tables.checkOn(nodeName, check.id);
  const owner = check.serviceId === "" ? undefined : tables.instanceOn(nodeName, check.serviceId);
  const [service, instance] = [owner?.service ?? "", owner?.instance ?? ""];
  // It moved to another instance, or from the node to one.
  if (known !== undefined && (known.service !== service || known.instance !== instance)) {
    tables.dropCheck(known);
    tables.noteCritical(known, moment.time);
  }
  const isKept = known !== undefined && (isStatusKept || status === undefined);
  const state = isKept
    ? { status: known.status, output: known.output, isExpired: known.isExpired }
    : { status: status ?? "critical", output, isExpired: false };
  const isSameStatus = known?.status === state.status;
  return tables.putCheck(
    {
      ...fields,
      ...state,
      node: nodeName,
      service,
      instance,
      statusAt: isSameStatus ? known.statusAt : moment.time,
      outputAt: isSameStatus && known.output === state.output ? known.outputAt : moment.time,
      since: known !== undefined && isSameDefinition(known.definition, check.definition) ? known.since : moment.index,
    },
    moment,
  );
}

function deregister(tables: RegistryTables, moment: Moment, command: RegistryDeregister): RegistryResult {
  const { serviceId, checkId } = command;
  const node = tables.node(command.node);
  const instance = serviceId === undefined ? undefined : tables.instanceOn(command.node, serviceId);
  const check = checkId === undefined ? undefined : tables.checkOn(command.node, checkId);
  if (!isStillCritical(command, instance, check)) return { kind: "registry-deregistered", count: 0 };
  if (serviceId !== undefined) {
    if (instance === undefined) return { kind: "registry-deregistered", count: 0 };
    tables.dropInstance(instance);
  } else if (checkId !== undefined) {
    if (check === undefined) return { kind: "registry-deregistered", count: 0 };
    tables.dropCheck(check);
    const owner = tables.instanceOn(check.node, check.serviceId);
    if (owner !== undefined) tables.noteCritical(owner, moment.time);
  } else {
    if (node === undefined) return { kind: "registry-deregistered", count: 0 };
    dropNode(tables, moment, node);
  }
  dropIfDerived(tables, command.node);
  return { kind: "registry-deregistered", count: 1 };
}

/** A machine that was rebuilt brings nothing of its former self along. */
function registerMachine(tables: RegistryTables, moment: Moment, machine: RegistryMachine): RegistryResult {
  const { name, id } = machine;
  const before = tables.node(name);
  const isOther = before !== undefined && isOwnKeeper(before) && (before.kind === "server" || before.id !== id);
  if (isOther && tables.checkOn(name, SERF_HEALTH)?.status === "passing")
    return { kind: "registry-name-taken", address: before.address };
  if (isOther) dropNode(tables, moment, before);
  const { kind: _, ...fields } = machine;
  return register(
    tables,
    moment,
    registration({ ...fields, kind: "machine", extra: "" }, { checks: [healthCheck("passing")] }),
  );
}

/** When a server leaves, the instances on its node stay that the cluster looks after, until they are deregistered. */
function dropNode(tables: RegistryTables, moment: Moment, node: NodeRow): void {
  const isServer = node.kind === "server";
  for (const row of tables.instancesOn(node.name)) {
    if (!isServer || row.origin === "server" || row.origin === "catalog") tables.dropInstance(row);
  }
  for (const row of tables.checksOfNode(node.name)) tables.dropCheck(row);
  if (isServer && tables.places.isUsed(node.name)) tables.putNode({ ...node, kind: "derived" }, moment);
  else tables.dropNode(node);
}

function isStillCritical(
  { ifCriticalSince, checkId }: RegistryDeregister,
  instance: InstanceRow | undefined,
  check: CheckRow | undefined,
): boolean {
  if (ifCriticalSince === undefined) return true;
  if (checkId === undefined) return instance?.criticalSince === ifCriticalSince;
  return check?.status === "critical" && check.statusAt === ifCriticalSince;
}

/** A node that was made for its instances goes with the last of them. */
export function dropIfDerived(tables: RegistryTables, name: string): void {
  const node = tables.node(name);
  if (node?.kind === "derived" && !tables.places.isUsed(name)) tables.dropNode(node);
}

function report(tables: RegistryTables, moment: Moment, { results }: RegistryReport): RegistryResult {
  let [changed, missing] = [0, 0];
  for (const result of results) {
    const check = tables.checkOn(result.node, result.checkId);
    if (check === undefined || !isMeant(result, check)) missing += 1;
    else if (putResult(tables, moment, check, result)) changed += 1;
  }
  return { kind: "registry-reported", changed, missing };
}

function isMeant({ since, ifIndex }: CheckResult, check: CheckRow): boolean {
  return (since === undefined || since === check.since) && (ifIndex === undefined || ifIndex === check.modifyIndex);
}

/** A result that is known already changes nothing: no reader wakes for it. */
export function putResult(
  tables: RegistryTables,
  { index, time }: Moment,
  check: CheckRow,
  { status, output, isExpiry }: Pick<CheckResult, "status" | "output" | "isExpiry">,
): boolean {
  if (status !== "critical") tables.renew(check);
  if (check.status === status && check.output === output && check.isExpired === isExpiry) return false;
  const statusAt = check.status === status ? check.statusAt : time;
  tables.putCheck({ ...check, status, output, statusAt, outputAt: time, isExpired: isExpiry }, { index, time });
  const instance = check.serviceId === "" ? undefined : tables.instanceOn(check.node, check.serviceId);
  if (instance !== undefined) tables.noteCritical(instance, time);
  return true;
}
