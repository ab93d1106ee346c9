import { hashSecret } from "../../../app/index.ts";
import { EMPTY_BYTES, format, unreachable, type LogIndex } from "../../../base/index.ts";
import {
  copySourceOf,
  decodeCommand,
  differences,
  encodeCommand,
  healthCheck,
  NODE_MAINTENANCE,
  nodeInput,
  ownerInput,
  registration,
  registryScope,
  rowsOn,
  SERF_HEALTH,
  withoutSecrets,
  type Command,
  type InstanceRow,
  type NodeRow,
  type RegistryQueries,
  type RegistryRegister,
} from "../../../fsm/index.ts";
import type { Replica, WriteRefusal } from "../../../replica/index.ts";
import {
  commandsFormat,
  indexOfService,
  nodeWritesFormat,
  writtenFormat,
  type NodeWrite,
} from "../../protocol/node-writes.ts";
import type { Session } from "./session.ts";

const { decode, encode } = format;

const NOT_OWN = "A client agent may write only to its own node";

export const NOT_WRITTEN = encode(writtenFormat, { isDone: false, index: 0, services: [], denied: [], obstacle: "" });

/** Why this token may not register these rows; undefined: it may. */
export type Authorize = (secret: string, command: RegistryRegister) => Promise<string | undefined>;

type Agent = Pick<Session, "name" | "id">;

/**
 * Applies a client agent's writes, which must concern its own node. A registration needs a token with that permission.
 * Check results and deregistrations need none, since the agent is the source of truth for its node. Nor does
 * the node's maintenance, which the agent adopts from the catalog without a token, and brings back after a reboot.
 */
export async function writeForMachine(
  replica: Pick<Replica, "fsm" | "write">,
  { agent, body, authorize }: { readonly agent: Agent; readonly body: Uint8Array; readonly authorize: Authorize },
): Promise<Uint8Array> {
  const { fsm } = replica;
  const node = nodeOf(fsm, agent);
  if (node === undefined) return NOT_WRITTEN;
  const denied: { at: number; reason: string }[] = [];
  const ids = new Set<string>();
  let obstacle = "";
  const take = async ({ token, command }: NodeWrite, at: number): Promise<boolean> => {
    const own = aboutNode(decodeCommand(command), node);
    const isRegistration = own?.kind === "registry-register";
    const needsToken = isRegistration && !isNodeMaintenance(own);
    let reason = own === undefined ? NOT_OWN : undefined;
    if (needsToken) reason = await authorize(token, own);
    if (own !== undefined && reason === undefined) {
      for (const id of servicesIn(fsm, own)) ids.add(id);
      const author = isRegistration && token !== "" ? fsm.acl.identify(hashSecret(token) ?? "") : undefined;
      const outcome = await replica.write(own, {
        forwards: true,
        by: author?.accessor,
        subject: author?.subject,
        needsNoToken: !needsToken && author === undefined,
      });
      if (outcome.kind === "refused") obstacle ||= obstacleOf(outcome.refusal);
      return outcome.kind === "done";
    }
    denied.push({ at, reason: reason ?? "" });
    return true;
  };
  // Authorisation may fail while the permissions of a token are unknown.
  const taken = await Promise.allSettled(decode(nodeWritesFormat, body).map(take));
  const isDone = taken.every((one) => one.status === "fulfilled" && one.value);
  const services = [...ids].map((id) => ({ id, index: indexOfService(fsm, node.name, id) }));
  return encode(writtenFormat, { isDone, index: registryIndex(fsm), services, denied, obstacle });
}

function isNodeMaintenance({ service, checks }: RegistryRegister): boolean {
  const [check, ...others] = checks;
  return service === undefined && others.length === 0 && check?.id === NODE_MAINTENANCE && check.serviceId === "";
}

/** The ACL tokens with which a machine registers its services. @throws MalformedBytes */
export function secretsIn(body: Uint8Array): readonly string[] {
  return decode(nodeWritesFormat, body).map(({ token }) => token);
}

function obstacleOf(refusal: WriteRefusal): string {
  switch (refusal.kind) {
    case "disk-full":
      return "The disks of the servers have no space for more data";
    case "state-full":
      return `The state of the cluster takes ${refusal.stateBytes} bytes, more than the ${refusal.stateBytesMax} of limits.max_state_bytes`;
    case "untrusted":
      return refusal.reason;
    case "cluster-version":
      return `This needs cluster version ${refusal.needs}, and the cluster has ${refusal.has}: run konsul cluster upgrade finalize`;
    case "overloaded":
      return refusal.isShortOfMemory === true ? "The leader is short of memory" : "";
    case "not-leader":
    case "outdated":
    case "no-leader":
    case "leader-unreachable":
    case "forming":
    case "shutting-down":
    case "denied":
      return "";
    default:
      return unreachable(refusal);
  }
}

function servicesIn({ registry }: Pick<Replica["fsm"], "registry">, command: Command): readonly string[] {
  if (command.kind === "registry-register")
    return [command.service?.id ?? "", ...command.checks.map(({ serviceId }) => serviceId)];
  if (command.kind !== "registry-report") return [];
  return command.results.map(({ node, checkId }) => registry.checkOn(node, checkId)?.serviceId ?? "");
}

/**
 * The commands that register everything on the machine's node, for an agent that has lost its local state. The agent
 * has only proved a join token, so with ACLs it gets no secrets of checks. Without ACLs it could read them in a backup.
 */
export function servicesOf(fsm: Replica["fsm"], agent: Agent, hasAcls: boolean): Uint8Array {
  const node = nodeOf(fsm, agent)?.name;
  if (node === undefined) return EMPTY_BYTES;
  const { instances, checks } = rowsOn(fsm.registry, node);
  // The agent adopts the services that were already on its node, such as those from `konsul migrate`.
  const own = instances.filter(isOfMachine);
  const ids = new Set(["", ...own.map(({ id }) => id)]);
  const ownChecks = checks.filter(({ serviceId }) => ids.has(serviceId));
  const wanted = { instances: own, checks: hasAcls ? ownChecks.map(withoutSecrets) : ownChecks };
  const commands = differences(node, wanted, { instances: [], checks: [] });
  return encode(
    commandsFormat,
    commands.map(({ command }) => encodeCommand(command)),
  );
}

function isOfMachine({ origin }: Pick<InstanceRow, "origin">): boolean {
  return origin !== "server";
}

/** The index at which a cache contains all writes to the catalog. */
export function registryIndex({ registry }: Pick<Replica["fsm"], "registry">): LogIndex {
  return Math.max(registry.indexOf(registryScope.everything), registry.indexOf(registryScope.nodes));
}

function nodeOf({ registry }: Pick<Replica["fsm"], "registry">, { name, id }: Agent): NodeRow | undefined {
  const node = registry.node(name);
  return node?.kind === "machine" && node.id === id ? node : undefined;
}

/** The command as the client agent may write it; undefined: it concerns another node. No server runs these checks. */
function aboutNode(command: Command, node: NodeRow): Command | undefined {
  const isHere = (name: string): boolean => name.toLowerCase() === node.name.toLowerCase();
  if (command.kind === "registry-register") {
    const { service, checks } = command;
    const isOwn = service === undefined || (isOfMachine(service) && copySourceOf(service) === undefined);
    if (!isHere(command.node.name) || !isOwn || checks.some(({ id }) => id === SERF_HEALTH)) return undefined;
    const unrun = checks.map((check) => ({ ...check, runner: "nobody" }) as const);
    return { ...command, node: ownerInput(node), skipNodeUpdate: true, checks: unrun };
  }
  if (command.kind === "registry-deregister") {
    const isWhole = command.serviceId === undefined && command.checkId === undefined;
    return isHere(command.node) && !isWhole && command.checkId !== SERF_HEALTH ? command : undefined;
  }
  if (command.kind !== "registry-report") return undefined;
  return command.results.every((one) => isHere(one.node) && one.checkId !== SERF_HEALTH) ? command : undefined;
}

/**
 * Whether a client agent may take over a node that no client agent keeps, such as that of an external service. The
 * node's traffic would go to the agent, so its join token is not enough: for each service on the node, one of its ACL
 * tokens, or the anonymous one, must be allowed to register it. A node without services needs the permission to write
 * the node. Rejects while the permissions of a token are unknown.
 */
export async function mayTakeOver(
  registry: RegistryQueries,
  name: string,
  { secrets, authorize }: { readonly secrets: Iterable<string>; readonly authorize: Authorize },
): Promise<boolean> {
  const tokens = [...new Set(["", ...secrets])];
  const isAllowed = async (command: RegistryRegister): Promise<boolean> => {
    for (const secret of tokens) if ((await authorize(secret, command)) === undefined) return true;
    return false;
  };
  const services = new Map(registry.instancesOn(name).map(({ instance }) => [instance.service, instance]));
  const parts =
    services.size === 0 ? [{ checks: [healthCheck("passing")] }] : services.values().map((service) => ({ service }));
  for (const part of parts) if (!(await isAllowed(registration(nodeInput(name), part)))) return false;
  return true;
}
