import { Resolver } from "node:dns/promises";

/**
 * The runtime's DNS client, with one attempt for each query. Each query gets a new `Resolver`: one that has seen quick
 * responses caches them, and lowers its own timeout to a second, which a busy machine exceeds.
 */
export function resolverOf(server: string, timeout = 30_000) {
  const fresh = (): Resolver => {
    const resolver = new Resolver({ timeout, tries: 1 });
    resolver.setServers([server]);
    return resolver;
  };
  return {
    resolve4: async (name: string) => fresh().resolve4(name),
    resolve: async (name: string, type: string) => fresh().resolve(name, type),
  };
}
