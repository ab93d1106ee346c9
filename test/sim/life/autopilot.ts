import type { Clock } from "../../../src/base/index.ts";
import { Autopilot, type AutopilotSettings } from "../../../src/cluster/index.ts";
import type { ChangeOutcome, RaftNode } from "../../../src/node/index.ts";
import type { MembershipOutcome } from "../../../src/replica/index.ts";
import type { Running, Stage } from "../stage.ts";

const REQUEST_MS_MAX = 5000;

interface Piloted {
  readonly process: Running;
  readonly node: RaftNode;
  readonly clock: Clock;
  readonly settings: AutopilotSettings;
}

/** Runs the real autopilot above a node. It ends with the clock of its process. */
export function startAutopilot(stage: Stage, { process, node, clock, settings }: Piloted): void {
  const { options, marks, trace, scheduler } = stage;
  const request = async (send: (deadline: number, done: (outcome: ChangeOutcome) => void) => void) =>
    new Promise<MembershipOutcome>((resolve) => {
      process.enter(() => send(clock.now() + REQUEST_MS_MAX, (outcome) => resolve(toMembershipOutcome(outcome))));
    });
  const autopilot = new Autopilot({
    clock,
    status: () => node.status(),
    settings: () => settings,
    expectedVoters: () => options.voterCount,
    hasFullDisk: () => false,
    clusterAgeMs: () => process.machine.appliedTime,
    change: async (changes) => request((deadline, done) => node.change({ changes }, deadline, done)),
    transfer: async (to) => request((deadline, done) => node.transfer(to, deadline, done)),
    hold: (until) => node.holdPromotions(until),
    note: (message, { outcome }) => {
      trace.line(scheduler.now, () => `${process.key} notes: ${message}: ${outcome}`);
      if (outcome !== "done") return;
      if (message.includes("promotes")) marks.hit("autopilot promoted a server");
      if (message.includes("demotes")) marks.hit("autopilot demoted a server");
      if (message.includes("removes")) marks.hit("autopilot removed a dead server");
    },
  });
  node.observe({ onPersist: ({ durationMs }) => autopilot.condition.onWrite(clock.now(), durationMs) });
}

function toMembershipOutcome(outcome: ChangeOutcome): MembershipOutcome {
  if (outcome.kind === "ok") return { kind: "done" };
  if (outcome.kind === "unknown") return outcome;
  const { refusal } = outcome;
  return refusal.kind === "rejected" ? refusal : { kind: "rejected", code: refusal.kind, reason: refusal.kind };
}
