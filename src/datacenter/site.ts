import { ApiError } from "../app/index.ts";
import { isObject } from "../base/index.ts";
import { isLoopback } from "../config/index.ts";
import { LINK_LIMITS } from "../fsm/index.ts";
import { mergedAuthorities } from "./authorities.ts";
import { hostOf } from "./dial.ts";

/** What a cluster tells another about itself. As JSON, it is the same in every release; a later one may add fields. */
export interface Site {
  /** In lower case. */
  readonly name: string;
  readonly clusterId: string;
  readonly hasAcls: boolean;
  readonly addresses: readonly string[];
  /** PEM; empty: the system's CAs. */
  readonly ca: string;
  readonly hasFixedAddresses: boolean;
  readonly hasFixedCa: boolean;
}

/** They stand where a datacenter's name may stand in a DNS name. */
const RESERVED_NAMES = ["service", "node", "query", "addr", "dc"];

/** Undefined: the value is not valid. */
export function siteIn(value: unknown): Site | undefined {
  if (!isObject(value)) return undefined;
  const { name, clusterId, addresses, ca } = value;
  if (typeof name !== "string" || problemOfName(name) !== undefined) return undefined;
  if (typeof clusterId !== "string" || !/^[\w-]{1,64}$/.test(clusterId)) return undefined;
  if (!Array.isArray(addresses) || addresses.length === 0 || addresses.length > LINK_LIMITS.addressesMax)
    return undefined;
  const origins = addresses.flatMap((one: unknown) => (typeof one === "string" ? (originOf(one) ?? []) : []));
  const authorities = ca === "" ? "" : typeof ca === "string" ? authoritiesIn(ca) : undefined;
  if (origins.length < addresses.length || authorities === undefined) return undefined;
  return {
    name,
    clusterId,
    hasAcls: value["hasAcls"] === true,
    addresses: [...new Set(origins)].toSorted(),
    ca: authorities,
    hasFixedAddresses: value["hasFixedAddresses"] === true,
    hasFixedCa: value["hasFixedCa"] === true,
  };
}

/** The certificates of a text, and nothing else. Undefined: it has none, a damaged one, or too many. */
export function authoritiesIn(pem: string): string | undefined {
  try {
    const merged = mergedAuthorities([pem]);
    return merged === "" || merged.length > LINK_LIMITS.caBytesMax ? undefined : merged;
  } catch {
    return undefined;
  }
}

/** Undefined: it is not an HTTP or HTTPS URL of only a host and a port. */
export function originOf(address: string): string | undefined {
  const url = URL.parse(address);
  const isValid = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
  return isValid && url.origin.length <= LINK_LIMITS.addressBytesMax ? url.origin : undefined;
}

export function problemOfName(name: string): string | undefined {
  if (!/^[a-z0-9](?:[a-z0-9_-]{0,61}[a-z0-9])?$/.test(name))
    return "must be a DNS label: at most 63 letters, digits, - and _, with a letter or digit at each end";
  return RESERVED_NAMES.includes(name) ? `must not be ${name}, which has another meaning in DNS names` : undefined;
}

export function isOnLoopback({ addresses }: Pick<Site, "addresses">): boolean {
  return addresses.every((address) => isLoopback(hostOf(new URL(address))));
}

export function isPlain(address: string): boolean {
  return address.startsWith("http:");
}

/** Nothing was changed. */
export function refusal(message: string): ApiError {
  return new ApiError("conflict", message);
}
