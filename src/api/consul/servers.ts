import type { Replica } from "../../replica/index.ts";

/** A member of the cluster, as Raft knows it. */
export type Server = NonNullable<ReturnType<Replica["leader"]>>;

/**
 * The HOST:PORT that names a server in Consul's API. A server without a peer port has its HTTP address there, of which
 * clients expect no scheme.
 */
export function peerAddress({ address, httpAddress }: Pick<Server, "address" | "httpAddress">): string {
  return address === "" ? httpAddress.replace(/^https?:\/\//, "") : address;
}
