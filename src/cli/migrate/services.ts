import { AgentServices } from "./agent-services.ts";
import {
  isSameNode,
  isSameRow,
  isSameService,
  SERF_HEALTH,
  type Check,
  type Node,
  type Service,
  type SourceNode,
} from "./catalog-types.ts";
import type { Reason } from "./copy-record.ts";
import { healthPath, OwnCatalog, serviceIdentity } from "./own-catalog.ts";
import { attempt, addDifference, type Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

interface NodeServices {
  readonly Node: Node | null;
  readonly Services: readonly Service[] | null;
}

/** Copies services with their checks, and external nodes. Returns the number of services. */
export async function copyServices(migration: Migration): Promise<number> {
  const { from, to } = migration;
  const catalog = new OwnCatalog(migration);
  const ownNodes = await to.json<readonly Node[]>("catalog/nodes");
  const byName = new Map(ownNodes.map((node) => [node.Node.toLowerCase(), node]));
  const [agents, external] = [await AgentServices.open(migration, catalog), new ExternalNodes(migration, catalog)];
  const withoutServices: string[] = [];
  let count = 0;
  for (const node of await from.json<readonly Node[]>("catalog/nodes")) {
    migration.progress = `Services: ${count}`;
    const name = encodeURIComponent(node.Node);
    const listed = await from.json<NodeServices | null>(`catalog/node-services/${name}`);
    // The node has left since the list was read.
    if (listed === null || listed.Node === null) continue;
    const checks = await from.json<readonly Check[]>(`health/node/${name}`);
    const all = listed.Services ?? [];
    const source = { node, checks, services: all.filter((one) => one.Service !== "consul") };
    const own = byName.get(node.Node.toLowerCase());
    const hasAgent = checks.some(({ CheckID }) => CheckID === SERF_HEALTH);
    if (hasAgent && all.length === 0) withoutServices.push(node.Node);
    count += hasAgent ? await agents.copy(source, own !== undefined) : await external.copy(source, own);
  }
  await agents.removeStaleCopies();
  external.skipped.report();
  catalog.report();
  agents.report();
  addDifference(
    migration,
    withoutServices,
    "{node runs|nodes run} a Consul agent without services, and {was|were} not copied",
  );
  return count;
}

/** Nodes without an agent are copied as they were registered, so a real registration overwrites the same rows. */
class ExternalNodes {
  readonly skipped: Skipped;
  readonly #migration: Migration;
  readonly #catalog: OwnCatalog;

  constructor(migration: Migration, catalog: OwnCatalog) {
    [this.#migration, this.#catalog] = [migration, catalog];
    this.skipped = new Skipped(migration, "node{|s}");
  }

  /** Returns the number of copied services. */
  async copy(source: SourceNode, own: Node | undefined): Promise<number> {
    const reason = await this.#copyNode(source, own);
    let count = 0;
    for (const service of source.services) {
      // Its registration would bring the node back.
      if (reason === "deleted" || reason === "unknown") this.#catalog.skippedServices.add(reason, service.ID);
      else if (await this.#copyService(source, service, reason === "changed")) count += 1;
    }
    return count;
  }

  /** Returns why the node was not copied. */
  async #copyNode({ node, checks: all }: SourceNode, own: Node | undefined): Promise<Reason | undefined> {
    const { Node: name, Address } = node;
    const identity = ["node", name] as const;
    const path = `health/node/${encodeURIComponent(name)}`;
    const reason = await this.skipped.reason({ identity, name, own, path, differs: () => own?.Address !== Address });
    if (reason !== undefined) return reason;
    const wanted = all.filter(({ ServiceID }) => ServiceID === "");
    const checks = own === undefined ? wanted : await this.#catalog.undeleted(identity, wanted, { path, isOwn });
    const isCopy = isSameRow(own, node) && (await this.#catalog.hasChecks(checks, path));
    const copy = async (): Promise<void> => this.#register(node, { Checks: checks });
    if (isCopy || (await attempt(this.#migration, `The node ${JSON.stringify(name)}`, copy)))
      this.#catalog.noteCopied(identity, checks);
    return undefined;
  }

  async #copyService({ node, checks: all }: SourceNode, service: Service, keepsNode: boolean): Promise<boolean> {
    const { ID: id, Service: name } = service;
    const identity = serviceIdentity(node.Node, name, id);
    const rows = await this.#catalog.instancesOf(name);
    const own = rows.find((row) => row.Service.ID === id && isSameNode(row.Node.Node, node.Node))?.Service;
    const differs = (): boolean => own !== undefined && !isSameService(own, service);
    const candidate = { identity, name: id, own, path: healthPath(name), differs };
    if ((await this.#catalog.skippedServices.reason(candidate)) !== undefined) return false;
    const wanted = all.filter(({ ServiceID }) => ServiceID === id);
    const path = `health/checks/${encodeURIComponent(name)}`;
    const checks = own === undefined ? wanted : await this.#catalog.undeleted(identity, wanted, { path, isOwn });
    const copy = async (): Promise<void> =>
      this.#register(node, { Service: service, Checks: checks, SkipNodeUpdate: keepsNode });
    const isCopied =
      (isSameRow(own, service) && (await this.#catalog.hasChecks(checks, path))) ||
      (await attempt(this.#migration, `The service ${JSON.stringify(id)}`, copy));
    if (isCopied) this.#catalog.noteCopied(identity, checks);
    return isCopied;
  }

  async #register({ ID, Node: name, Address, TaggedAddresses, Meta }: Node, rows: object): Promise<void> {
    const body = JSON.stringify({ ID, Node: name, Address, TaggedAddresses, NodeMeta: Meta ?? {}, ...rows });
    await this.#migration.to.request("catalog/register", { method: "PUT", body });
  }
}

function isOwn(own: Check, wanted: Check): boolean {
  return own.CheckID === wanted.CheckID && isSameNode(own.Node, wanted.Node);
}
