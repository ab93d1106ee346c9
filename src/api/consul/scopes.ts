// Besides a datacenter, a request to Consul can name these targets. Konsul has none, and must not act in their place.
import type { ApiRequest } from "../../app/index.ts";
import { badRequest } from "./consul-error.ts";
import type { Query } from "./query.ts";

interface Scope {
  readonly parameters: readonly string[];
  readonly header?: string;
  /** The field of an object in a body. */
  readonly field?: string;
  /** The name that means this cluster, as the empty one does. */
  readonly own?: string;
  readonly reason: string;
}

const SCOPES: readonly Scope[] = [
  {
    parameters: ["ns", "namespace", "authmethod-ns"],
    header: "X-Consul-Namespace",
    field: "Namespace",
    own: "default",
    reason: "Namespaces are a Consul Enterprise feature",
  },
  {
    parameters: ["partition", "ap"],
    header: "X-Consul-Partition",
    field: "Partition",
    own: "default",
    reason: "Partitions are a Consul Enterprise feature",
  },
  { parameters: ["peer"], field: "PeerName", reason: "Konsul has no cluster peering. For a linked datacenter, use dc" },
  { parameters: ["sameness-group", "sg"], reason: "Sameness groups are a Consul Enterprise feature" },
  { parameters: ["segment"], own: "_all", reason: "Network segments are a Consul Enterprise feature" },
];

/** @throws ConsulError */
export function rejectOtherScope({ headers }: ApiRequest, query: Query): void {
  for (const { parameters, header, own, reason } of SCOPES) {
    if (header !== undefined && isOther(headers.get(header), own))
      throw badRequest(`Invalid header: "${header}" - ${reason}`);
    for (const name of parameters)
      if (query.has(name) && query.all(name).some((value) => isOther(value, own)))
        throw badRequest(`Invalid query parameter: "${name}" - ${reason}`);
  }
}

/** The same for an object in a body. @throws ConsulError */
export function rejectOtherScopeIn(fields: { value(name: string): unknown }): void {
  for (const { field, own, reason } of SCOPES)
    if (field !== undefined && isOther(fields.value(field), own)) throw badRequest(`Invalid ${field}: ${reason}`);
}

/** An object is an entry of a map with the user's keys, such as `TaggedAddresses`. */
function isOther(name: unknown, own: string | undefined): boolean {
  return name !== undefined && typeof name !== "object" && name !== "" && name !== own;
}
