import { findProblems, ProblemWatch, type ServerContext } from "../../../app/index.ts";
import { Stalls } from "../../../cluster/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { NodeStart } from "../../start-options.ts";
import type { Peers } from "../peers.ts";

interface Parts {
  readonly options: NodeStart;
  readonly node: RaftNode;
  readonly peers: Peers | undefined;
  readonly probeDisk: (done: (steadyWriteMs: number) => void) => void;
}

/** Starts the detection of stalled servers, and the log and the metric of all problems. */
export function watchProblems(
  { options: { clock, config, logger, files }, node, peers, probeDisk }: Parts,
  context: () => ServerContext,
): { readonly stalls: Stalls; readonly problems: ProblemWatch; readonly stop: () => void } {
  const common = { clock, status: node.status.bind(node), calls: peers?.transport };
  const stalls = new Stalls({ ...common, electionTimeoutMs: config.raft.electionTimeoutMs, probeDisk });
  const problems = new ProblemWatch({ ...common, logger, find: () => findProblems(context()) });
  peers?.receive("disk-stalled", stalls.announcements);
  peers?.receive("problems", problems.announcements);
  const stopMetric = files.metrics.onScrape(() => {
    files.metrics.reset("konsul_problems");
    for (const { type, level, server = "" } of [...problems.lasting(), ...problems.announced()])
      files.metrics.set("konsul_problems", 1, { kind: type.kind, level, server });
  });
  const stop = (): void => {
    stalls.stop();
    problems.stop();
    stopMetric();
  };
  return { stalls, problems, stop };
}
