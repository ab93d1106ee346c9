import type { PlacedInstance, RegistryQueries } from "../fsm/index.ts";

/** The instance with this ID. `ID@NODE` also finds one that the catalog lists without its node. */
export function instanceWithId(registry: RegistryQueries, name: string, id: string): PlacedInstance | undefined {
  const exact = registry.instance(name, id);
  if (exact !== undefined || !id.includes("@")) return exact;
  return registry.instancesOf(name).find(({ instance, node }) => {
    const at = id.length - node.name.length - 1;
    const isOnNode = id.slice(at).toLowerCase() === `@${node.name.toLowerCase()}`;
    return isOnNode && [instance.instance, instance.id].includes(id.slice(0, at));
  });
}

/** The ID under which the registry has that instance; the given one if it has none. */
export function listedId(registry: RegistryQueries, name: string, id: string): string {
  return id.includes("@") ? (instanceWithId(registry, name, id)?.instance.instance ?? id) : id;
}

/** An instance in the report of a deregistration. */
export function idAndNode({ instance, node }: PlacedInstance): { readonly id: string; readonly node: string } {
  return { id: instance.instance, node: node.name };
}
