import type { LogIndex } from "../../base/index.ts";
import {
  checkKeyText,
  hangsOnServer,
  hasLocalTarget,
  healthCheck,
  HOST_LOST_OUTPUT,
  isHostAlive,
  isOnServersHost,
  lostServers,
  nodeInput,
  ownCheckId,
  registration,
  SERF_HEALTH,
  SERVERS,
  type CheckRow,
  type Command,
  type KonsulFsm,
  type PlacedInstance,
} from "../../fsm/index.ts";
import { statusCommand } from "./registry-writes.ts";

type State = Pick<KonsulFsm, "registry" | "services">;

/** The output of an instance that failed with its host, by the status that it gets back. */
const OUTPUTS = {
  passing: HOST_LOST_OUTPUT,
  warning: `${HOST_LOST_OUTPUT}; its last status was warning`,
} as const;

/**
 * Lets instances of the native API fail with the host of a server. They are on nodes of their own, so its `serfHealth`
 * does not count for them, and they survive the server. So an instance at the address of a lost host is reported
 * critical only if nothing else tells whether it lives, and any renewal, report or changed registration ends that.
 */
export class ServerHosts {
  readonly #fsm: State;
  /** By address: since when all servers of the host are unreachable. */
  #lostSince = new Map<string, number>();
  /** The TTL checks on lost hosts that have been renewed since. */
  readonly #renewed = new Set<string>();
  /** The state of the hosts for which nothing is left to write. */
  #settled: string | undefined;
  /** The checks of the instances that have failed with a host, as of the last search. */
  #failed: readonly CheckRow[] = [];

  constructor(fsm: State) {
    this.#fsm = fsm;
  }

  /** Forgets what it has seen. Call this when this node becomes the leader, as it has seen no heartbeats. */
  reset(): void {
    this.#lostSince.clear();
    this.#renewed.clear();
    this.#settled = undefined;
  }

  onRenewed(check: CheckRow): void {
    if (this.#lostSince.size > 0 && this.#lostSince.has(this.#fsm.registry.node(check.node)?.address ?? ""))
      this.#renewed.add(checkKeyText(check));
  }

  /** The commands that fail the instances of hosts that were lost `afterMs` ago, and restore those of hosts that are back. */
  changes(now: number, afterMs: number): readonly Command[] {
    const hosts = hostsOf(this.#fsm);
    const lost = hosts.filter(({ isAlive }) => !isAlive);
    this.#lostSince = new Map(lost.map(({ address }) => [address, this.#lostSince.get(address) ?? now]));
    if (lost.length === 0) this.#renewed.clear();
    const due = lost.filter(({ address }) => now - (this.#lostSince.get(address) ?? now) >= afterMs);
    const state = JSON.stringify([hosts, due, this.#failed.filter((check) => this.#isRegisteredAgain(check)).length]);
    if (state === this.#settled) return [];
    this.#failed = this.#fsm.registry.checksWith("critical").filter((check) => statusBefore(check) !== undefined);
    const commands = [...due.flatMap((host) => this.#failures(host)), ...this.#recoveries(hosts)];
    this.#settled = commands.length === 0 ? state : undefined;
    return commands;
  }

  /** The instances that are deregistered with a former member. */
  leavingWith(server: PlacedInstance["node"], members: ReadonlySet<string>): readonly PlacedInstance[] {
    const { registry } = this.#fsm;
    const isAlive = (node: string): boolean => registry.checkOn(node, SERF_HEALTH)?.status === "passing";
    const own = registry.instancesOn(server.name).filter(({ instance }) => instance.origin !== "server");
    if ([...members].some((node) => registry.node(node)?.address === server.address && isAlive(node)))
      return own.filter(hangsOnServer);
    // A live server leaves a live host. A TTL that has not failed yet will tell by itself.
    const native = isAlive(server.name) ? [] : nativeAt(this.#fsm, server.address);
    return [...own.filter(isOnServersHost), ...native.filter(hasNoSignOfLife)];
  }

  /**
   * The commands by which the servers of a restored backup are critical while their host is dead, and go when nothing is
   * left there. They are never passing, since their checks would be left to them.
   */
  lostServerChanges(members: ReadonlySet<string>): readonly Command[] {
    const { registry } = this.#fsm;
    return lostServers(registry).flatMap(({ name: node, address }): readonly Command[] => {
      if (members.has(node)) return [];
      const isUsed = registry.instancesOn(node).length > 0 || nativeAt(this.#fsm, address).length > 0;
      if (!isUsed) return [{ kind: "registry-deregister", node }];
      const hasFailed = registry.checkOn(node, SERF_HEALTH) !== undefined;
      if (isHostAlive(registry, address))
        return hasFailed ? [{ kind: "registry-deregister", node, checkId: SERF_HEALTH }] : [];
      const failure = registration(nodeInput(node), { checks: [healthCheck("critical")], skipNodeUpdate: true });
      return hasFailed ? [] : [failure];
    });
  }

  #failures({ address, index }: Host): readonly Command[] {
    return nativeAt(this.#fsm, address).flatMap((one) => {
      const check = ownCheckOf(one);
      const isHeard =
        Math.max(one.instance.modifyIndex, check?.modifyIndex ?? 0) > index ||
        (check !== undefined && this.#renewed.has(checkKeyText(check)));
      const status = check?.status ?? "passing";
      if (isHeard || status === "critical" || one.checks.some(isRun)) return [];
      return [this.#report(one.instance, "critical", OUTPUTS[status])];
    });
  }

  #recoveries(hosts: readonly Host[]): readonly Command[] {
    const { registry } = this.#fsm;
    return this.#failed.flatMap((check): readonly Command[] => {
      const [status = "passing", host] = [statusBefore(check), registry.node(check.node)?.address];
      const isBack = hosts.some(({ address, isAlive }) => isAlive && address === host);
      if (!isBack && !this.#isRegisteredAgain(check)) return [];
      // The failure gave the instance this check.
      if (status === "passing" && check.definition.kind === "none")
        return [{ kind: "registry-deregister", node: check.node, checkId: check.id, ifCriticalSince: check.statusAt }];
      return [this.#report(check, status, "")];
    });
  }

  /** A registration keeps the status, even if the instance has moved to another host. An unchanged one only renews a TTL. */
  #isRegisteredAgain(check: CheckRow): boolean {
    const { service, instance, modifyIndex } = check;
    if (this.#renewed.has(checkKeyText(check))) return true;
    const row = this.#fsm.registry.instance(service, instance)?.instance;
    // A restore gives one index to all rows.
    return row !== undefined && row.modifyIndex >= modifyIndex && row.modifyIndex > row.createIndex;
  }

  #report(of: Pick<CheckRow, "service" | "instance">, status: CheckRow["status"], output: string): Command {
    const { service: name, instance: id } = of;
    const ifIndex = this.#fsm.services.get(name, id)?.modifyIndex ?? 0;
    return statusCommand(this.#fsm, { name, id, status, output, ifIndex });
  }
}

/** An address with one server or several. */
interface Host {
  readonly address: string;
  /** Whether any of its servers is reachable. */
  readonly isAlive: boolean;
  /** The last change of their health. */
  readonly index: LogIndex;
}

function hostsOf({ registry }: State): readonly Host[] {
  const members = registry.instancesOf(SERVERS).filter(({ instance }) => instance.origin === "server");
  const servers = [...members.map(({ node }) => node), ...lostServers(registry)];
  return [...Map.groupBy(servers, ({ address }) => address)].map(([address, there]) => {
    const checks = there.flatMap(({ name }) => registry.checkOn(name, SERF_HEALTH) ?? []);
    const isAlive = checks.length < there.length || checks.some(({ status }) => status === "passing");
    return { address, isAlive, index: Math.max(0, ...checks.map(({ modifyIndex }) => modifyIndex)) };
  });
}

function nativeAt({ registry }: State, address: string): readonly PlacedInstance[] {
  return registry
    .nodesAt(address)
    .filter(({ kind }) => kind === "derived")
    .flatMap(({ name }) => registry.instancesOn(name))
    .filter(({ instance }) => instance.origin === "native");
}

/** Undefined: the check has not failed with its host. */
function statusBefore({ output }: CheckRow): keyof typeof OUTPUTS | undefined {
  return (["passing", "warning"] as const).find((status) => OUTPUTS[status] === output);
}

function ownCheckOf({ instance, checks }: PlacedInstance): CheckRow | undefined {
  return checks.find(({ id }) => id === ownCheckId(instance));
}

function isRun({ definition: { kind } }: CheckRow): boolean {
  return kind !== "ttl" && kind !== "none";
}

function hasNoSignOfLife(one: PlacedInstance): boolean {
  const own = ownCheckOf(one);
  if (own?.definition.kind === "ttl" && own.status !== "critical") return false;
  return one.checks.every((check) => !isRun(check) || hasLocalTarget(check.definition, one.node.address));
}
