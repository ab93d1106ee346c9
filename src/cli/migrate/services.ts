import { requireBody } from "../consul-api/client.ts";
import type { Identity, OwnRow, Reason } from "./copy-record.ts";
import { attempt, noteAll, type Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

interface Node extends OwnRow {
  readonly Node: string;
  readonly Address: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
}

interface Service {
  readonly ID: string;
  readonly Service: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags?: readonly string[] | null;
}

interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly Definition?: Readonly<Record<string, unknown>>;
}

/** TTL of a service whose check cannot be copied. Its program must register it here within this time. */
const STAND_IN_TTL = "24h";
/** Fields of a check that a server can run itself. */
const RUNNABLE = ["HTTP", "TCP", "UDP", "GRPC", "H2PING"];

/** A service as Konsul's catalog has it. */
interface Known extends OwnRow {
  readonly Node: string;
  readonly ServiceID: string;
  readonly ServiceAddress: string;
  readonly ServicePort: number;
  readonly ServiceTags?: readonly string[] | null;
}

/** A node of the source. */
interface Place {
  readonly node: Node;
  readonly hasAgent: boolean;
  readonly checks: readonly Check[];
  /** Why the node itself was not copied. */
  readonly reason: Reason | undefined;
}

/** Copies services with their checks, and the machines that were registered by hand. Gives the number of services. */
export async function copyServices(migration: Migration): Promise<number> {
  const { from, to } = migration;
  const copier = new ServiceCopier(migration);
  const ownNodes = await to.json<readonly Node[]>("catalog/nodes");
  const byName = new Map(ownNodes.map((node) => [node.Node.toLowerCase(), node]));
  const withoutServices: string[] = [];
  let count = 0;
  for (const node of await from.json<readonly Node[]>("catalog/nodes")) {
    migration.progress = `Services: ${count}`;
    const name = encodeURIComponent(node.Node);
    const { Services } = await from.json<{ readonly Services: readonly Service[] }>(`catalog/node-services/${name}`);
    const checks = await from.json<readonly Check[]>(`health/node/${name}`);
    const hasAgent = checks.some(({ CheckID }) => CheckID === "serfHealth");
    const reason = hasAgent ? undefined : await copier.copyNode(node, byName.get(node.Node.toLowerCase()), checks);
    if (hasAgent && Services.length === 0) withoutServices.push(node.Node);
    for (const service of Services.filter((one) => one.Service !== "consul"))
      if (await copier.copyService({ node, hasAgent, checks, reason }, service)) count += 1;
  }
  copier.report();
  noteAll(migration, withoutServices, "machines run an agent of Consul without services, and were not copied");
  return count;
}

class ServiceCopier {
  readonly #migration: Migration;
  readonly #nodes: Skipped;
  readonly #services: Skipped;
  readonly #checks: Skipped;
  readonly #renamed: string[] = [];
  readonly #waiting: string[] = [];
  /** What Konsul had before this run, by the path of the read. */
  readonly #reads = new Map<string, unknown>();

  constructor(migration: Migration) {
    this.#migration = migration;
    this.#nodes = new Skipped(migration, "nodes");
    this.#services = new Skipped(migration, "services");
    this.#checks = new Skipped(migration, "checks");
  }

  /** A machine without an agent, and what is known about it, stay as they were registered. */
  async copyNode(node: Node, own: Node | undefined, all: readonly Check[]): Promise<Reason | undefined> {
    const { Node: name, Address } = node;
    const identity = ["node", name] as const;
    const path = `health/node/${encodeURIComponent(name)}`;
    const differs = (): boolean => own?.Address !== Address;
    const reason = await this.#nodes.reason({ identity, name, own, path, differs });
    if (reason !== undefined) return reason;
    const wanted = all.filter(({ ServiceID }) => ServiceID === "");
    const checks = own === undefined ? wanted : await this.#undeleted(identity, wanted, { path, node: own.Node });
    const copy = async (): Promise<void> => register(this.#migration, node, { Checks: checks });
    if (await attempt(this.#migration, `The node ${JSON.stringify(name)}`, copy)) this.#noteCopied(identity, checks);
    return undefined;
  }

  /** Whether it was copied. */
  async copyService(place: Place, given: Service): Promise<boolean> {
    const { node, hasAgent, reason } = place;
    const id = hasAgent ? this.#uniqueId(node, given) : given.ID;
    // Its registration would bring the node back.
    if (reason === "deleted" || reason === "unknown") {
      this.#services.add(reason, id);
      return false;
    }
    const service = { ...given, ID: id, Address: given.Address || (hasAgent ? node.Address : "") };
    const identity = ["service", node.Node, service.Service, given.ID] as const;
    const name = encodeURIComponent(service.Service);
    const path = `catalog/service/${name}`;
    const isOwn = (row: Known): boolean =>
      row.ServiceID === id && (hasAgent || row.Node.toLowerCase() === node.Node.toLowerCase());
    const rows = (await this.#read<readonly Known[]>(path)).filter(isOwn);
    const [own] = rows.toSorted((a, b) => (b.ModifyIndex ?? 0) - (a.ModifyIndex ?? 0));
    const differs = (): boolean => own !== undefined && !isSame(own, service);
    if ((await this.#services.reason({ identity, name: id, own, path, differs })) !== undefined) return false;
    const wanted = place.checks.filter(({ ServiceID }) => ServiceID === given.ID);
    const checks =
      own === undefined
        ? wanted
        : await this.#undeleted(identity, wanted, { path: `health/checks/${name}`, node: own.Node });
    if (id !== given.ID) this.#renamed.push(id);
    if (hasAgent && checks.some((check) => !isRunnable(check))) this.#waiting.push(id);
    const rowsOnNode = { Service: service, Checks: checks, SkipNodeUpdate: reason === "changed" };
    const copy = async (): Promise<void> =>
      hasAgent ? registerHere(this.#migration, service, checks) : register(this.#migration, node, rowsOnNode);
    const isCopied = await attempt(this.#migration, `The service ${JSON.stringify(id)}`, copy);
    if (isCopied) this.#noteCopied(identity, checks);
    return isCopied;
  }

  report(): void {
    this.#nodes.report();
    this.#services.report("registered");
    this.#checks.report();
    const migration = this.#migration;
    noteAll(
      migration,
      this.#renamed,
      "services had the id of another one, and got the name of their machine behind it",
    );
    noteAll(
      migration,
      this.#waiting,
      `services keep their state for ${STAND_IN_TTL}, until their programs report here`,
    );
  }

  /** Two agents may have given the same ID, and all copies share one node. The first agent keeps it, in every run. */
  #uniqueId({ Node: node }: Node, { ID }: Service): string {
    const { record } = this.#migration;
    if (record.has(["service-id", ID]) && !record.has(["service-id", ID, node])) return `${ID}@${node}`;
    record.noteSame(["service-id", ID], 0);
    record.noteSame(["service-id", ID, node], 0);
    return ID;
  }

  /** The checks of a node or service that exists in Konsul, without those that were deleted there. */
  async #undeleted(
    owner: Identity,
    checks: readonly Check[],
    { path, node }: { readonly path: string; readonly node: string },
  ): Promise<readonly Check[]> {
    const kept: Check[] = [];
    for (const check of checks) {
      const { CheckID: name } = check;
      const isThere = (await this.#read<readonly Check[]>(path)).some(
        (own) => own.Node === node && own.CheckID === name,
      );
      // Its status changes all the time, so only a deletion counts.
      const candidate = { identity: ["check", name, ...owner] as const, name, own: undefined, path };
      if (isThere || (await this.#checks.reason(candidate)) === undefined) kept.push(check);
    }
    return kept;
  }

  #noteCopied(owner: Identity, checks: readonly Check[]): void {
    this.#migration.record.noteCopied(owner);
    for (const { CheckID } of checks) this.#migration.record.noteCopied(["check", CheckID, ...owner]);
  }

  async #read<T>(path: string): Promise<T> {
    if (!this.#reads.has(path)) this.#reads.set(path, await this.#migration.to.json(path));
    return requireBody(this.#reads.get(path));
  }
}

function isSame(known: Known, { Address, Port, Tags }: Service): boolean {
  const isThere = known.ServiceAddress === Address && known.ServicePort === Port;
  return isThere && JSON.stringify(known.ServiceTags ?? []) === JSON.stringify(Tags ?? []);
}

function isRunnable({ Definition = {} }: Check): boolean {
  return RUNNABLE.some((field) => (Definition[field] ?? "") !== "");
}

/** A service that an agent had registered: from now on the servers look after it. */
async function registerHere({ to }: Migration, service: Service, checks: readonly Check[]): Promise<void> {
  const moved = checks.map((check) => ({
    CheckID: check.CheckID,
    Name: check.Name,
    Notes: check.Notes,
    Status: check.Status,
    ...(isRunnable(check) ? check.Definition : { TTL: STAND_IN_TTL }),
  }));
  const { Service: Name, ...fields } = service;
  await to.request("agent/service/register", {
    method: "PUT",
    body: JSON.stringify({ ...fields, Name, Checks: moved }),
  });
}

async function register({ to }: Migration, { Node: name, Address, Meta }: Node, rows: object): Promise<void> {
  const body = JSON.stringify({ Node: name, Address, NodeMeta: Meta ?? {}, ...rows });
  await to.request("catalog/register", { method: "PUT", body });
}
