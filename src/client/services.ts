import { checkList, checkName, checkOptions, checkText, type CallOptions, type ReadOptions } from "./arguments.ts";
import { distinct, follow } from "./blocking-query.ts";
import type { Context } from "./context.ts";
import { hasCode } from "./errors.ts";
import type { WatchOptions } from "./kv-types.ts";
import { LiveList } from "./live-list.ts";
import { register, type Registration, type ServiceDefinition } from "./registration.ts";
import { bodyOf, withQuery, type Reply } from "./reply.ts";
import type { Service, ServiceInstance } from "./api-types.ts";

export interface Instance {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weight: number;
  readonly status: ServiceInstance["status"];
}

export interface InstanceFilter {
  /** Only instances that have all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Also instances whose status is `warning`, `critical` or `maintenance`. Default: only `passing`. */
  readonly includeUnhealthy?: boolean | undefined;
}

export interface DiscoverOptions extends InstanceFilter, CallOptions {
  /** Linked datacenters, in order of preference. The first that has an instance is used while the local one has none. */
  readonly failover?: readonly string[] | undefined;
}

/** A list of instances that updates itself until it is closed or disposed, or until the client closes. */
export interface Discovery extends AsyncDisposable {
  /** The latest known instances, of one datacenter. While no agent responds, they stay as they were. */
  readonly instances: readonly Instance[];
  /** A random instance, by weight. Undefined if there is none. */
  pick(): Instance | undefined;
  close(): Promise<void>;
}

/** Service registration and discovery, as `konsul.services`. */
export class Services {
  readonly #context: Context;

  /** @internal */
  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Registers an instance and keeps it registered: it sends three heartbeats per TTL, and registers again if the cluster
   * has forgotten it. The signal aborts only this call, not the registration.
   */
  async register(service: ServiceDefinition, options: CallOptions = {}): Promise<Registration> {
    checkOptions(options, ["signal"]);
    return register(this.#context, service, options.signal);
  }

  /** The healthy instances of a service; none if it is unknown. */
  async instances(name: string, options: InstanceFilter & ReadOptions = {}): Promise<readonly Instance[]> {
    checkOptions(options, ["tags", "includeUnhealthy", "stale", "signal"]);
    const path = withQuery(pathOf(name, options), { consistent: options.stale !== true });
    try {
      return toInstances(await this.#context.transport.json({ path, signal: options.signal }));
    } catch (error) {
      if (hasCode(error, "not_found") && "name" in error.details) return [];
      throw error;
    }
  }

  /** Yields the healthy instances of a service: at once, and again after each change. It behaves like `kv.watch`. */
  watch(name: string, options: InstanceFilter & WatchOptions = {}): AsyncGenerator<readonly Instance[], void> {
    checkOptions(options, ["tags", "includeUnhealthy", "signal"]);
    const { transport, onError } = this.#context;
    const query = { path: pathOf(name, options), read: readInstances, from: "consistent-or-stale", onError } as const;
    return this.#context.watch(options.signal, (signal) =>
      distinct(follow(transport, { ...query, signal }), JSON.stringify),
    );
  }

  /**
   * A live list of the healthy instances of a service, to pick from without a request. Resolves once the local list has
   * arrived, and if that is empty, once the datacenters of `failover` have responded or failed. The client's `timeout`
   * does not limit that wait: only the signal does, which aborts only this call.
   */
  async discover(name: string, options: DiscoverOptions = {}): Promise<Discovery> {
    checkOptions(options, ["tags", "includeUnhealthy", "failover", "signal"]);
    const { signal, failover = [], ...filter } = options;
    checkList("failover", failover);
    const path = pathOf(name, filter);
    const otherPaths = failover.map((one) => withQuery(path, { dc: checkName("A datacenter of failover", one) }));
    if (failover.length > 0 && this.#context.transport.options.datacenter !== undefined)
      throw new TypeError("failover needs a client without datacenter");
    const first = await this.#first(name, filter, signal);
    signal?.throwIfAborted();
    const scope = this.#context.scope();
    const local = new LiveList(this.#context, { path, read: readInstances, first, signal: scope.signal });
    const sites = [
      local,
      ...otherPaths.map((one) => new LiveList(this.#context, { path: one, read: readInstances, signal: scope.signal })),
    ];
    const current = (): readonly Instance[] => (sites.find(({ items }) => items.length > 0) ?? local).items;
    const close = async (): Promise<void> => {
      scope.abort();
      await Promise.all(sites.map(async ({ ended }) => ended));
    };
    const abort = (): void => scope.abort();
    signal?.addEventListener("abort", abort);
    for (const site of sites) if (current().length === 0) await site.tried;
    signal?.removeEventListener("abort", abort);
    if (signal?.aborted === true) throw signal.reason;
    return {
      get instances() {
        return current();
      },
      pick: () => pickByWeight(current()),
      close,
      [Symbol.asyncDispose]: close,
    };
  }

  /** From a watch, which unlike a linearizable read also responds without a quorum. */
  async #first(name: string, filter: InstanceFilter, signal: AbortSignal | undefined): Promise<readonly Instance[]> {
    const scope = this.#context.scope(signal);
    try {
      for await (const instances of this.watch(name, { ...filter, signal: scope.signal })) return instances;
      throw scope.signal.reason;
    } finally {
      scope.close();
    }
  }
}

function pathOf(name: string, { tags = [], includeUnhealthy }: InstanceFilter): string {
  checkList("tags", tags);
  if (name === "." || name === "..") throw new TypeError(`name must not be "${name}"`);
  const parameters = { passing: includeUnhealthy !== true, tag: tags.map((tag) => checkText("A tag", tag)) };
  return withQuery(`/services/${encodeURIComponent(checkName("name", name))}`, parameters);
}

function readInstances(reply: Reply): { readonly state: readonly Instance[] } {
  return { state: reply.status === 404 ? [] : toInstances(bodyOf(reply)) };
}

function toInstances({ instances }: Service): readonly Instance[] {
  return instances.map(({ id, address, port, tags, meta, weight, status, checks }) => ({
    id,
    address,
    port,
    tags,
    meta,
    weight,
    status: status === "critical" && checks.some(isMaintenance) ? "maintenance" : status,
  }));
}

/** The maintenance of a node is no check of its instances: it shows in the output of their own. */
function isMaintenance({ name, output }: ServiceInstance["checks"][number]): boolean {
  return name.startsWith("_service_maintenance:") || output.startsWith("Node Maintenance Mode: in maintenance");
}

/** An instance with weight 0 is picked only if all have it. */
function pickByWeight(instances: readonly Instance[]): Instance | undefined {
  let point = Math.random() * instances.reduce((sum, { weight }) => sum + weight, 0);
  return (
    instances.find(({ weight }) => (point -= weight) < 0) ?? instances[Math.floor(Math.random() * instances.length)]
  );
}
