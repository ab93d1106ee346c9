import { repeat, type Clock } from "../../../base/index.ts";
import type { ServerClocks } from "../../../cluster/index.ts";
import type { History } from "../../../history/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { Replica } from "../../../replica/index.ts";

interface Parts {
  /** With the time of day that the servers agree on. */
  readonly options: { readonly clock: Clock };
  readonly node: RaftNode;
  readonly replica: Replica;
  readonly history: History | undefined;
}

const POLL_MS = 250;
/** An entry counts as live if this follower was up to date this recently. */
const LIVE_MS = 2000;

/** Tells the history the time of day, and whether entries are live. Returns a function that stops this. */
export function startHistory(
  { options: { clock }, node, replica, history }: Parts,
  clocks: Pick<ServerClocks, "areAgreed">,
): (() => void) | undefined {
  if (history === undefined) return undefined;
  let [currentAt, upToDateAt] = [-Infinity, -Infinity];
  history.start({
    wall: () => clock.wall(),
    isAgreed: () => clocks.areAgreed,
    isLive: () => replica.isSettledLeader() || clock.now() - upToDateAt < LIVE_MS,
  });
  return repeat(clock, POLL_MS, () => {
    const { core, now } = node.status();
    // Use the time of the previous poll: after a pause, old announcements arrive before the entries that followed them.
    if (core.leaderContact - core.currentAt < POLL_MS) upToDateAt = currentAt;
    currentAt = Math.min(now, core.currentAt);
  });
}
