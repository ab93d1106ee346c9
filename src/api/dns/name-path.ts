import { lower } from "./names.ts";
import { isUnderscored } from "./readings.ts";
import type { Name } from "./record-types.ts";

const KINDS = ["service", "node", "addr", "query"] as const;

/** What the labels before the domain say. */
export interface NamePath {
  /** Undefined: the name has none, or `own`. */
  readonly datacenter: string | undefined;
  /** Undefined: the name ends at the datacenter. */
  readonly kind: (typeof KINDS)[number] | undefined;
  readonly labels: Name;
}

/**
 * Splits labels in lower case that end with `KIND`, `KIND.DC` or `KIND.DC.dc`. `own`: the name of this datacenter.
 * Undefined: the kind is unknown.
 */
export function splitPath(path: Name, own: string | undefined): NamePath | undefined {
  const rest = path.at(-1) === "dc" ? path.slice(0, -1) : path;
  const last = rest.at(-1);
  if (last === undefined || last === own) return inDatacenter(rest.slice(0, -1), undefined);
  return (rest === path ? inDatacenter(rest, undefined) : undefined) ?? inDatacenter(rest.slice(0, -1), last);
}

function inDatacenter(labels: Name, datacenter: string | undefined): NamePath | undefined {
  if (labels.length === 0) return { datacenter, kind: undefined, labels };
  // The short form of RFC 2782 has no kind: _web._tcp.consul
  if (isUnderscored(labels)) return { datacenter, kind: "service", labels };
  const kind = KINDS.find((one) => one === labels.at(-1));
  return kind && { datacenter, kind, labels: labels.slice(0, -1) };
}

/** The labels that name another datacenter: with `dc`, if the name alone has another meaning. */
export function datacenterLabels(name: string): Name {
  return splitPath([lower(name)], undefined)?.datacenter === undefined ? [name, "dc"] : [name];
}

/** The domain that a name in lower case ends with. */
export function domainOf(labels: Name, domains: readonly Name[]): Name | undefined {
  return domains.find((one) => one.every((label, at) => label === labels.at(at - one.length)));
}
