import { badRequest, type OwnRoute, type LinkContext } from "../app/index.ts";
import { LINK_LIMITS } from "../fsm/index.ts";
import { authoritiesIn, isOnLoopback, isPlain, originOf, problemOfName, refusal, type Site } from "./site.ts";

/** This server's API port. */
export interface OwnTls {
  readonly isEnabled: boolean;
  readonly areClientsChecked: boolean;
  /** As `authoritiesOf`. */
  readonly ca: () => string;
}

/** This cluster, as a poll shows it. */
export function ownSite({ replica, datacenter, clusterId, access }: LinkContext, tls: OwnTls): Site {
  const addresses = [...replica.status().core.membership.members.values()].flatMap(
    ({ httpAddress }) => originOf(withScheme(httpAddress, false)) ?? [],
  );
  return {
    name: datacenter.toLowerCase(),
    clusterId,
    hasAcls: access.isEnabled,
    addresses: addresses.slice(0, LINK_LIMITS.addressesMax),
    ca: tls.ca(),
    hasFixedAddresses: false,
    hasFixedCa: false,
  };
}

/** This cluster, as an operator offers it for a link. @throws ApiError */
export function offeredSite(context: LinkContext, tls: OwnTls, { addresses, ca }: OwnRoute): Site {
  const own = ownSite(context, tls);
  const problem = problemOfName(own.name);
  if (problem !== undefined)
    throw refusal(`For a link, this datacenter's name ${problem}. Change the setting datacenter on all agents`);
  if (tls.isEnabled && tls.areClientsChecked)
    throw refusal("This cluster has tls.client_auth: require, and a link presents no client certificate");
  const origins = addresses.map((address) => {
    const origin = originOf(withScheme(address, tls.isEnabled));
    if (origin !== undefined) return origin;
    throw badRequest("addresses", `must be HOST:PORT, or an http or https URL without a path: ${address} is neither`);
  });
  const authorities = ca === undefined ? own.ca : ca === "system" ? "" : authoritiesIn(ca);
  if (authorities === undefined) throw badRequest("ca", "must be at most 32 KiB of certificates in PEM, or system");
  const fixed = origins.length > 0 && { addresses: origins, hasFixedAddresses: true };
  return { ...own, ...fixed, ca: authorities, hasFixedCa: ca !== undefined };
}

export function warningsOf(site: Site): readonly string[] {
  const { name, addresses, ca, hasFixedCa } = site;
  const usesSystem = ca === "" && !hasFixedCa && !addresses.every(isPlain);
  return [
    ...warningOfPlain(site),
    isOnLoopback(site) && `${name} has only loopback addresses, which no other host can reach: --address gives others`,
    usesSystem && `The system's CAs must verify the certificate of ${name}. If a private CA has signed it, give --ca`,
  ].filter((warning) => warning !== false);
}

export function warningOfPlain({ name, addresses }: Site): readonly string[] {
  return addresses.some(isPlain) ? [`${name} is reached over plain HTTP, so tokens cross the network unencrypted`] : [];
}

function withScheme(address: string, isTls: boolean): string {
  return address.includes("://") ? address : `${isTls ? "https" : "http"}://${address}`;
}
