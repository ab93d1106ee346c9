import type { RegistryQueries } from "../../fsm/index.ts";

/** Counts the lookups of nodes and their health from now on. */
export function countLookups(registry: RegistryQueries): () => number {
  let count = 0;
  for (const name of ["node", "nodes", "nodeNames", "checkOn", "moment"] as const) {
    const read = registry[name].bind(registry) as (...words: unknown[]) => unknown;
    Object.assign(registry, { [name]: (...words: unknown[]) => ((count += 1), read(...words)) });
  }
  return () => count;
}
