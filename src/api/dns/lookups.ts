import type { Name } from "./record-types.ts";

/** A name that this agent's catalog cannot answer. */
export interface Lookup {
  /** `datacenter`: only whether it is linked, which is `empty` or `missing`. */
  readonly kind: "datacenter" | "service" | "node" | "query";
  /** In lower case; empty: this one. */
  readonly datacenter: string;
  /** Those before the kind, in lower case. */
  readonly labels: Name;
}

/** A healthy instance. */
export interface FoundInstance {
  readonly service: string;
  readonly node: string;
  /** An IP address or a host name. */
  readonly host: string;
  /** The tagged address of the other IP version, if there is one. */
  readonly otherHost?: string | undefined;
  readonly hasAddressOfNode: boolean;
  readonly port: number;
  readonly weight: number;
}

export interface FoundInstances {
  readonly kind: "instances";
  /** The one that has the instances; empty: this one. */
  readonly datacenter: string;
  readonly instances: readonly FoundInstance[];
  /** The query's own token has judged them, in place of the permissions of DNS. */
  readonly hasOwnToken: boolean;
  /** Of the query; undefined: `dns.ttl` applies. */
  readonly ttlSeconds?: number | undefined;
  /** The query's `Near`; empty: random order. */
  readonly near: string;
  /** Of a result in this datacenter: the highest `changeIndexOf` of its instances. */
  readonly changeIndex?: number | undefined;
}

export interface FoundNode {
  readonly kind: "node";
  readonly name: string;
  readonly host: string;
  /** The tagged address of the other IP version, if there is one. */
  readonly otherHost?: string | undefined;
  readonly meta: readonly (readonly [key: string, value: string])[];
}

/** Results are shared: never write to them. */
export type Found =
  | FoundInstances
  | FoundNode
  /** The names of the linked datacenters, in lower case. Only a client agent asks for them. */
  | { readonly kind: "linked"; readonly names: readonly string[] }
  /** NODATA. */
  | { readonly kind: "empty" }
  /** NXDOMAIN. */
  | { readonly kind: "missing" }
  /** The other datacenter is down, or its response is invalid. */
  | { readonly kind: "failed" }
  /** No server could tell. */
  | { readonly kind: "unavailable" };

/** The port for prepared queries and the names of linked datacenters. */
export interface Lookups {
  /** False: this name, in lower case, is certainly no linked datacenter. */
  mayBeLinked(datacenter: string): boolean;
  /** Takes less than 2 s, and never rejects. */
  find(lookup: Lookup): Promise<Found>;
}

/** What a server needs to resolve a name for one agent. */
export interface AgentLookup extends Omit<Lookup, "kind"> {
  readonly kind: Lookup["kind"] | "linked";
  /** That agent's `dns.permissions` is `anonymous`. */
  readonly isAnonymous: boolean;
  readonly onlyPassing: boolean;
}
