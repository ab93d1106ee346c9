import type { Replica } from "../../replica/index.ts";

/** A member of the cluster, as Raft knows it. */
export type Server = NonNullable<ReturnType<Replica["leader"]>>;

/**
 * The HOST:PORT that identifies a server in Consul's API. For a server without a peer port it is the HTTP address,
 * without the scheme.
 */
export function peerAddress({ address, httpAddress }: Pick<Server, "address" | "httpAddress">): string {
  return address === "" ? httpAddress.replace(/^https?:\/\//, "") : address;
}
