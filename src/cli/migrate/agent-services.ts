import { CommandFailed, Unreachable } from "../errors.ts";
import {
  addressOf,
  isSameNode,
  isSameService,
  portOf,
  SERF_HEALTH,
  type Check,
  type Instance,
  type Service,
  type SourceNode,
} from "./catalog-types.ts";
import { healthPath, serviceIdentity, type OwnCatalog } from "./own-catalog.ts";
import { attempt, addDifference, type Migration } from "./run.ts";
import {
  isReportedTo,
  isRunnable,
  isServiceMaintenance,
  nodeCheckOf,
  registrationOf,
  STAND_IN_TTL,
} from "./stand-ins.ts";

/**
 * Copies the services of Consul's agents to a Konsul server, marked as copies. The cluster replaces each copy when the
 * real registration arrives.
 */
export class AgentServices {
  readonly #migration: Migration;
  readonly #catalog: OwnCatalog;
  /** The node names of Konsul's servers. */
  readonly #servers: ReadonlySet<string>;
  /** The source's nodes whose agent is alive, by name. */
  readonly #alive = new Map<string, SourceNode>();
  readonly #renamed: string[] = [];
  readonly #waiting: string[] = [];
  readonly #removed: string[] = [];
  readonly #orphans: string[] = [];

  static async open(migration: Migration, catalog: OwnCatalog): Promise<AgentServices> {
    const members = await migration.to.json<readonly Member[]>("agent/members");
    const servers = members.filter(({ Tags }) => Tags["role"] === "consul").map(({ Name }) => Name);
    return new AgentServices(migration, catalog, new Set(servers));
  }

  private constructor(migration: Migration, catalog: OwnCatalog, servers: ReadonlySet<string>) {
    [this.#migration, this.#catalog, this.#servers] = [migration, catalog, servers];
  }

  /** `hasMoved`: Konsul has a node of this name. Returns the number of copied services. */
  async copy(source: SourceNode, hasMoved: boolean): Promise<number> {
    const isAlive = source.checks.some(({ CheckID, Status }) => CheckID === SERF_HEALTH && Status === "passing");
    if (isAlive) this.#alive.set(source.node.Node, source);
    let count = 0;
    // Consul reports a machine that has moved as failed, although its services still run.
    for (const service of source.services) if (await this.#copyOne(source, service, hasMoved && !isAlive)) count += 1;
    return count;
  }

  async #copyOne(source: SourceNode, given: Service, isOutdated: boolean): Promise<boolean> {
    const { Node: node } = source.node;
    const original = { Node: source.node, Service: given };
    const service = { ...given, ID: this.#uniqueId(node, given), Address: addressOf(original) };
    const identity = serviceIdentity(node, given.Service, given.ID);
    const rows = await this.#catalog.instancesOf(given.Service);
    const own = rows.find((row) => isCopyOf(row, node, given)) ?? rows.find((row) => this.#hasPlaceOf(row, service.ID));
    const real = rows.find((row) => row !== own && isRealOf(row, original, own === undefined));
    if (real !== undefined) {
      // If it is deregistered later, the next run must not bring it back.
      this.#migration.record.noteReplaced(identity);
      if (!isSameService({ ...real.Service, Address: addressOf(real) }, service))
        this.#catalog.skippedServices.add("changed", given.ID);
      return false;
    }
    if (isOutdated && own !== undefined) return false;
    const differs = (): boolean => own !== undefined && !isSameService(own.Service, service);
    const candidate = { identity, name: service.ID, own: own?.Service, path: healthPath(given.Service), differs };
    const isMarked = own?.Service.MigratedFrom !== undefined;
    if (!isMarked && (await this.#catalog.skippedServices.reason(candidate)) !== undefined) return false;
    const checks = await this.#checksToCopy(source, given, own);
    const all = [...checks, ...(isOutdated ? [] : nodeCheckOf(source, service))];
    let isCopied = false;
    await attempt(this.#migration, `The service ${JSON.stringify(service.ID)}`, async () => {
      isCopied = await this.#write({ Node: node, ServiceID: given.ID }, { service, checks: all, own });
      if (!isCopied) this.#catalog.skippedServices.add("changed", service.ID);
    });
    if (!isCopied) return false;
    this.#catalog.noteCopied(identity, checks);
    if (service.ID !== given.ID) this.#renamed.push(service.ID);
    if (checks.some((check) => !isRunnable(check) && !isServiceMaintenance(check))) this.#waiting.push(service.ID);
    return true;
  }

  /** Without those that were deleted in Konsul. */
  async #checksToCopy(source: SourceNode, given: Service, own: Instance | undefined): Promise<readonly Check[]> {
    const { Node: node } = source.node;
    const wanted = source.checks.filter(({ ServiceID }) => ServiceID === given.ID);
    if (own === undefined) return wanted;
    const identity = serviceIdentity(node, given.Service, given.ID);
    const sourceIdOf = (check: Check): string =>
      isServiceMaintenance(check) ? `_service_maintenance:${given.ID}` : check.CheckID.replace(`@${node}`, "");
    const gone = own.Checks.map(sourceIdOf).filter((id) => !wanted.some(({ CheckID }) => CheckID === id));
    this.#catalog.forgetChecks(identity, gone);
    const isOwn = (check: Check, { CheckID }: Check): boolean =>
      check.Node === own.Node.Node &&
      // Unmarked copies took checks with the same ID from each other, which is no deletion.
      (check.ServiceID === own.Service.ID || own.Service.MigratedFrom === undefined) &&
      (check.CheckID === CheckID || sourceIdOf(check) === CheckID);
    const path = `health/checks/${encodeURIComponent(given.Service)}`;
    return this.#catalog.undeleted(identity, wanted, { path, isOwn });
  }

  /** False: the real registration arrived first. @throws CommandFailed */
  async #write(
    source: NonNullable<Service["MigratedFrom"]>,
    { service, checks, own }: { service: Service; checks: readonly Check[]; own: Instance | undefined },
  ): Promise<boolean> {
    const { to } = this.#migration;
    const body = {
      ...source,
      Service: registrationOf(
        service,
        checks.filter((check) => !isServiceMaintenance(check)),
      ),
      Maintenance: checks.find(isServiceMaintenance)?.Notes,
      Replaces: own && { Node: own.Node.Node, ModifyIndex: own.Service.ModifyIndex },
    };
    return to.json<boolean>("catalog/copy", { method: "PUT", body: JSON.stringify(body) });
  }

  /** Removes copies whose original was deregistered, and unmarked ones whose real registration has arrived. */
  async removeStaleCopies(): Promise<void> {
    const { to, record } = this.#migration;
    for (const name of Object.keys(await to.json<object>("catalog/services"))) {
      const rows = await this.#catalog.instancesOf(name);
      const reals = Map.groupBy(rows, (row) => `${addressOf(row)} ${row.Service.Port}`);
      for (const row of rows) {
        const { ID: id, MigratedFrom: from, ModifyIndex: index = 0, Port: port } = row.Service;
        if (from === undefined) {
          const isReal = ({ Node: { Node: node }, Service: { ID, MigratedFrom } }: Instance): boolean =>
            MigratedFrom === undefined &&
            !this.#servers.has(node) &&
            [ID, `${ID}@${node}`].includes(id) &&
            record.mayBeCopy(serviceIdentity(node, name, ID), index);
          if (this.#servers.has(row.Node.Node) && reals.get(`${addressOf(row)} ${port}`)?.some(isReal) === true)
            await this.#remove(row);
          continue;
        }
        const services = this.#alive.get(from.Node)?.services;
        if (services?.some(({ ID, Service }) => ID === from.ServiceID && Service === name) === true) continue;
        // Its application may still run, and only have lost its Consul agent or switched to Konsul.
        if (services === undefined || row.Checks.some(isReportedTo)) this.#orphans.push(id);
        else if (await this.#remove(row)) record.forget(serviceIdentity(from.Node, name, from.ServiceID));
      }
    }
  }

  async #remove({ Node, Service }: Instance): Promise<boolean> {
    const { to, failures } = this.#migration;
    // With the index, because a real registration may have taken its place during this run.
    const operation = {
      Verb: "delete-cas",
      Node: Node.Node,
      Service: { ID: Service.ID, ModifyIndex: Service.ModifyIndex },
    };
    try {
      const request = { method: "PUT", body: JSON.stringify([{ Service: operation }]), expected: [409] } as const;
      if ((await to.request("txn", request)).status === 409) return false;
    } catch (cause) {
      if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
      failures.push(`The stale copy ${JSON.stringify(Service.ID)} was not removed: ${cause.message}`);
      return false;
    }
    this.#removed.push(Service.ID);
    return true;
  }

  report(): void {
    const note = (names: readonly string[], sentence: string): void => addDifference(this.#migration, names, sentence);
    note(
      this.#renamed,
      "{service has|services have} the ID of another one, so {its copy has|their copies have} the node name appended",
    );
    note(
      this.#waiting,
      `{service keeps its|services keep their} copied status for ${STAND_IN_TTL}, until {it is|they are} registered in Konsul`,
    );
    note(
      this.#removed,
      "{copy was|copies were} removed, because the service was deregistered in Consul or is registered in Konsul",
    );
    note(
      this.#orphans,
      "{copy no longer has|copies no longer have} a live original in Consul (register {it|them} in Konsul, or deregister {it|them})",
    );
  }

  /** Whether this row is an unmarked copy with this ID, or a registration that has overwritten the copy. */
  #hasPlaceOf({ Node, Service }: Instance, id: string): boolean {
    return Service.ID === id && Service.MigratedFrom === undefined && this.#servers.has(Node.Node);
  }

  /** Two agents may use the same ID, and all copies share one node. The first agent keeps it, in every run. */
  #uniqueId(node: string, { ID }: Service): string {
    const { record } = this.#migration;
    if (record.has(["service-id", ID]) && !record.has(["service-id", ID, node])) return `${ID}@${node}`;
    record.noteSame(["service-id", ID], 0);
    record.noteSame(["service-id", ID, node], 0);
    return ID;
  }
}

interface Member {
  readonly Name: string;
  readonly Tags: Readonly<Record<string, string>>;
}

function isCopyOf({ Service: { MigratedFrom: from } }: Instance, node: string, { ID }: Service): boolean {
  return from?.Node === node && from.ServiceID === ID;
}

/** The rule by which the cluster replaces copies. `byPort`: there is no copy, so the ID may have changed. */
function isRealOf(row: Instance, original: Pick<Instance, "Node" | "Service">, byPort: boolean): boolean {
  const { ID, Port, MigratedFrom } = row.Service;
  const hasAddress = addressOf(row) === addressOf(original);
  if (MigratedFrom !== undefined) return false;
  if (ID === original.Service.ID) return hasAddress || isSameNode(row.Node.Node, original.Node.Node);
  return byPort && hasAddress && Port === portOf(original.Service) && Port !== 0;
}
