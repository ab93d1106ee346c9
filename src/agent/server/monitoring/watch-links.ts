import { ServerLinks } from "../../../cluster/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { NodeStart } from "../../start-options.ts";
import type { Peers } from "../peers.ts";

/** Reports this server's links to the other servers, and tracks theirs. */
export function watchLinks(
  { clock, hasLostAddress }: Pick<NodeStart, "clock" | "hasLostAddress">,
  node: RaftNode,
  peers: Peers | undefined,
): ServerLinks {
  const calls = peers?.transport;
  const connected = calls === undefined ? () => [] : calls.connected.bind(calls);
  const links = new ServerLinks({ clock, self: node.status().self, connected, hasLostAddress, calls });
  peers?.serve("links", ({ from, body }, answer) => answer(links.answer(from, body)));
  calls?.onConnectedChange(() => links.exchange());
  return links;
}
