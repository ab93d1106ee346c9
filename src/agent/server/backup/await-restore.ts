import type { BootstrapRestore } from "../../../backup/index.ts";
import { repeat } from "../../../base/index.ts";
import { RestoreMarker } from "../../../fsm/index.ts";
import type { Replica } from "../../../replica/index.ts";
import type { NodeStart } from "../../start-options.ts";
import { clusterAt } from "./cluster-at.ts";
import { createSpool } from "./create-spool.ts";
import type { Peers } from "../peers.ts";

const POLL_MS = 100;
const REPEAT_MS = 60_000;

/**
 * While a new cluster waits for its backup: logs why, and restores it if this server is the leader. It ends by itself
 * once the marker is gone. Returns a function that stops it sooner.
 */
export function awaitRestore(
  options: NodeStart,
  replica: Replica,
  clusterId: string,
  peers: Peers | undefined,
): () => void {
  const { config, clock, logger } = options;
  const marker = new RestoreMarker(replica.fsm);
  let restore: Promise<BootstrapRestore> | undefined;
  let logged = { why: "", at: 0 };
  const stop = (): void => {
    stopPolling();
    void restore?.then((running) => running.stop());
  };
  const stopPolling = repeat(clock, POLL_MS, () => {
    if (marker.isGone) {
      if (restore !== undefined) logger.info("The cluster no longer waits for its backup");
      return stop();
    }
    const why = marker.text;
    // A restarted server passes the marker again when it replays its log.
    if (why === undefined || !replica.hasCaughtUp()) return undefined;
    restore ??= import("../../../backup/index.ts").then(
      (backup) =>
        new backup.BootstrapRestore({
          config,
          clock,
          logger,
          replica,
          clusterId,
          clusterAt: async (server, expected) => clusterAt(peers, server, expected),
          createSpool: () => createSpool(options),
        }),
    );
    if (why === logged.why && clock.now() - logged.at < REPEAT_MS) return undefined;
    logged = { why, at: clock.now() };
    return logger.warn("The cluster waits for its backup, and serves no data", { why });
  });
  return stop;
}
