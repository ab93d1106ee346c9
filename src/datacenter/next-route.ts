import type { StoredLink } from "../fsm/index.ts";
import { probe, type Probed } from "./probe.ts";
import { authoritiesIn, isPlain } from "./site.ts";

type Route = Pick<StoredLink, "addresses" | "ca">;

/** The addresses and CAs that the other side has named, once a connection with them has verified. Undefined: no change. */
export async function nextRoute(
  name: string,
  link: StoredLink,
  results: readonly Probed[],
): Promise<Route | undefined> {
  const next = namedRoute(link, results);
  if (next.ca === link.ca && next.addresses.join() === link.addresses.join()) return undefined;
  const { ca, addresses } = next;
  const probes = await Promise.all(addresses.map(async (address) => probe({ address, ca }, { ...link, name })));
  return probes.some((one) => one.kind === "found" && one.site !== undefined) ? next : undefined;
}

/** The addresses of the most recent state, and the CAs of all servers, which differ during a rotation. */
export function namedRoute(link: StoredLink, results: readonly Probed[]): Route {
  const sites = results
    .filter((one) => one.kind === "found")
    .toSorted((a, b) => b.index - a.index)
    .flatMap(({ site }) => site ?? []);
  const isSecure = !link.addresses.some(isPlain);
  const addresses = (sites[0]?.addresses ?? []).filter((address) => !isSecure || !isPlain(address));
  const bundles = [...new Set(sites.map((site) => site.ca))].join("");
  const isSame = link.hasFixedCa || sites.length === 0 || bundles === link.ca;
  return {
    addresses: link.hasFixedAddresses || addresses.length === 0 ? link.addresses : addresses,
    ca: isSame ? link.ca : bundles === "" ? "" : (authoritiesIn(bundles) ?? link.ca),
  };
}
