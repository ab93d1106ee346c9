import { DIFFERENCE_RUNBOOK, notReady, withReleases, type ServerContext } from "../../app/index.ts";
import { STATE_METHOD, StateComparison, type ServerLinks } from "../../cluster/index.ts";
import { HASH_VERSION } from "../../fsm/index.ts";
import type { ApplicationParts } from "./server-context.ts";

export interface ComparisonParts {
  readonly links: ServerLinks;
  readonly context: () => ServerContext;
  /** Replaces what a server with another state may have passed on. */
  readonly onSettled: () => void;
}

/** Starts the comparison of this server's state with the others', and its metric. It halts the node if it is outvoted. */
export function compareStates(
  { options, node, replica, peers, fullDisks }: ApplicationParts,
  { links, context, onSettled }: ComparisonParts,
): { readonly comparison: StateComparison; readonly stop: () => void } {
  const { metrics } = options.files;
  const comparison = new StateComparison({
    clock: options.clock,
    node,
    machine: replica.fsm,
    hashVersion: HASH_VERSION,
    calls: peers?.transport,
    connected: () => peers?.transport.connected() ?? [],
    areLinked: links.areLinked.bind(links),
    isHealthy: () => notReady(context()) === undefined && !fullDisks.has(node.status().self),
    onOutvoted: (majority, index) => {
      const status = node.status();
      node.haltDiverged(
        `At log index ${index}, the data of this server, ${withReleases(status, [status.self])}, differs from that of ` +
          `${withReleases(status, majority)}. Its responses may have been wrong. Nothing was changed. ` +
          `Keep all data directories, and follow ${DIFFERENCE_RUNBOOK}`,
      );
    },
    onSettled,
  });
  peers?.serve(STATE_METHOD, ({ from, body }, answer) => answer(comparison.answer(from, body)));
  const stopMetric = metrics.onScrape(() => {
    const { core, self } = node.status();
    const results = [...core.membership.members.keys()].flatMap((key) =>
      key === self ? [] : comparison.resultOf(key),
    );
    for (const result of ["equal", "different", "pending", "unavailable"])
      metrics.set("konsul_compared_servers", results.filter((one) => one === result).length, { result });
  });
  const stop = (): void => {
    comparison.stop();
    stopMetric();
  };
  return { comparison, stop };
}
