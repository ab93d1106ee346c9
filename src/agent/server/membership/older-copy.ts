import { checkSoleVoter, isSoleVoter, SOLE_VOTER_WAIT_MS } from "../../../cluster/index.ts";
import type { Identity, RaftNode } from "../../../node/index.ts";
import type { NodeStart } from "../../start-options.ts";
import { markDirectory, ROLLED_BACK } from "./directory-marks.ts";
import { readKnownPeers } from "./known-peers.ts";
import type { Peers } from "../peers.ts";

const WAIT_SECONDS = SOLE_VOTER_WAIT_MS / 1000;
const ADVICE = "start those servers, or remove them from raft.join_addresses if they have left the cluster";

export interface UnstartedNode {
  readonly node: RaftNode;
  readonly identity: Identity;
  readonly peers: Peers | undefined;
}

/** Lets a sole voter ask its peers before it leads. If they prove its directory to be an older copy, marks it. */
export async function isOlderCopy(options: NodeStart, { node, identity, peers }: UnstartedNode): Promise<boolean> {
  if (peers === undefined || !isSoleVoter(node.status())) return false;
  const { config, clock, logger, onWaiting, joins } = options;
  await joins.untilComplete(SOLE_VOTER_WAIT_MS);
  let isLogged = false;
  const found = await checkSoleVoter({
    clock,
    calls: peers.calls(),
    identity,
    status: node.status(),
    joinAddresses: joins.current.filter((address) => address !== config.raft.advertiseAddress),
    knownAddresses: [...readKnownPeers(config.dataDir), ...(await peers.joiner.addressesBehindNames())],
    onSilent: (addresses) => {
      const silent = addresses.join(", ");
      const reason =
        `this node is the only voter, and waits up to ${WAIT_SECONDS} s for its join addresses (${silent}) to confirm ` +
        `that its data directory is not an older copy; ${ADVICE}`;
      onWaiting({ code: "no_leader", reason });
      if (isLogged) return;
      isLogged = true;
      logger.warn(
        "Waiting for the join addresses: the only voter checks that its data directory is not an older copy",
        {
          silent,
          wait_seconds: WAIT_SECONDS,
          advice: ADVICE,
        },
      );
    },
  });
  if (found.kind === "older-copy") {
    logger.error("This data directory is an older copy: a peer knows a later membership", { peer: found.address });
    markDirectory(options, { kind: "rolled-back", reason: ROLLED_BACK });
    return true;
  }
  if (found.silent.length > 0)
    logger.warn("The join addresses did not respond: this node leads alone, with the data that it has", {
      silent: found.silent.join(", "),
    });
  return false;
}
