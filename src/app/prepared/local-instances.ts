import type { PlacedInstance, RegistryQueries } from "../../fsm/index.ts";

/** Above this number of instances, the other services are forgotten. */
const CACHED_MAX = 10_000;

const BY_STATE = new WeakMap<RegistryQueries, DecodedServices>();

/** The instances of a service in any letter case. Rows are shared: never write to them. */
export function localInstances(registry: RegistryQueries, service: string): readonly PlacedInstance[] {
  const decoded = BY_STATE.getOrInsertComputed(registry, () => new DecodedServices(registry));
  return registry.serviceNamesLike(service).flatMap((name) => decoded.instancesOf(name));
}

/** Keeps rows until the registry changes, as decoding them costs far more than the rest of an execution. */
class DecodedServices {
  readonly #registry: RegistryQueries;
  readonly #byName = new Map<string, readonly PlacedInstance[]>();
  #instanceCount = 0;

  constructor(registry: RegistryQueries) {
    this.#registry = registry;
    registry.onChange(() => this.#clear());
  }

  instancesOf(service: string): readonly PlacedInstance[] {
    const known = this.#byName.get(service);
    if (known !== undefined) return known;
    const instances = this.#registry.instancesOf(service);
    if (this.#instanceCount + instances.length > CACHED_MAX) this.#clear();
    this.#byName.set(service, instances);
    this.#instanceCount += instances.length;
    return instances;
  }

  #clear(): void {
    this.#byName.clear();
    this.#instanceCount = 0;
  }
}
