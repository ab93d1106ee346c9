import { isLoopback, type Config } from "../../../config/index.ts";
import type { Member, NodeStatus } from "../../../node/index.ts";
import type { Logger } from "../../../telemetry/index.ts";
import { parseHostPort } from "../../../transport/index.ts";

export interface ForwardWritesOptions {
  readonly config: Pick<Config, "followerWrites" | "tls">;
  readonly logger: Pick<Logger, "info">;
  readonly status: () => NodeStatus;
}

/**
 * Whether this node, as a follower, forwards writes instead of redirecting the client: if `follower_writes` says so, or
 * if its clients cannot reach the leader's address.
 */
export function shouldForwardWrites({ config, logger, status }: ForwardWritesOptions): () => boolean {
  // Clients of the plain port need not trust the certificate of another node.
  const hasBothSchemes = config.tls.isEnabled && config.tls.plainPort !== 0;
  if (config.followerWrites === "forward" || hasBothSchemes) return () => true;
  let isSaid = false;
  return () => {
    const { core, self } = status();
    const [own, leader] = [core.membership.members.get(self), core.membership.members.get(core.leader ?? "")];
    if (own === undefined || leader === undefined || isReachedByClients(leader, own)) return false;
    if (!isSaid && leader !== own) {
      logger.info("Forwarding writes to the leader, as clients of this node cannot reach its address", {
        leader: leader.id,
        http_address: leader.httpAddress,
        hint: "set http_advertise_addr to the address at which clients reach a node",
      });
      isSaid = true;
    }
    return true;
  };
}

/**
 * To a client, a loopback address is its own host, so it finds the leader there only if both nodes run on that host.
 */
function isReachedByClients(leader: Member, own: Member): boolean {
  if (leader.httpAddress === own.httpAddress || isSecure(leader) !== isSecure(own)) return false;
  return !isLoopback(hostOf(leader.httpAddress)) || isLoopback(hostOf(leader.address));
}

function isSecure({ httpAddress }: Member): boolean {
  return httpAddress.startsWith("https://");
}

function hostOf(address: string): string {
  return parseHostPort(address.replace(/^https?:\/\//, ""))?.host ?? "";
}
