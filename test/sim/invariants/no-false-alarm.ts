import { createPrng, isSameEpoch, type Clock, type Epoch, type MemberKey } from "../../../src/base/index.ts";
import { StateComparison, type PeerCalls } from "../../../src/cluster/index.ts";
import type { Identity, RaftNode } from "../../../src/node/index.ts";
import type { Running, Stage } from "../stage.ts";

const LOSS_CHANCE = 0.05;
const LATENCY_MS_MAX = 200;

interface Comparing {
  readonly process: Running;
  readonly epoch: Epoch;
  readonly comparison: StateComparison;
}

const comparing = new WeakMap<RaftNode, Comparing>();

/**
 * Runs the servers' comparison of their states above a node that has not started yet. The oracle proves that the states
 * are equal, so any difference is a false alarm. This draws none of the run's random numbers, so seeds keep their course.
 */
export function forbidFalseAlarms(stage: Stage, process: Running, node: RaftNode, { epoch }: Identity): void {
  const { scheduler, marks } = stage;
  const random = createPrng(stage.options.seed + process.host.number);
  const isAwake = (one: Running): boolean => one.node !== undefined && !one.isPaused;
  const after = (delayMs: number, task: () => void): ReturnType<Clock["at"]> =>
    scheduler.after(delayMs, () => {
      if (isAwake(process)) task();
      else if (process.node !== undefined) after(LATENCY_MS_MAX, task);
    });
  const clock: Clock = {
    now: () => scheduler.now,
    wall: () => scheduler.now,
    at: (at, task) => after(at - scheduler.now, task),
    defer: (task) => void after(0, task),
  };
  // As the handshake does, this admits only processes of the same epoch.
  const peers = (): readonly Comparing[] =>
    stage.hosts
      .flatMap((host) => (host.process?.node && comparing.get(host.process.node)) ?? [])
      .filter((peer) => peer.process.key !== process.key && isSameEpoch(peer.epoch, epoch));
  const judge = ({ comparison: own, process: { key } }: Comparing, other: MemberKey): void => {
    const [found] = own.differences();
    if (found !== undefined) stage.fail("no false alarm", `${key} finds that ${found.key} differs at ${found.index}`);
    if (own.resultOf(other) === "equal") marks.add("states compared", 1);
  };
  const call: PeerCalls["call"] = (to, { body }, done) =>
    after(random.float() * LATENCY_MS_MAX, () => {
      const peer = peers().find((one) => one.process.key === to && isAwake(one.process));
      const response = peer?.comparison.answer(process.key, body);
      if (peer !== undefined) judge(peer, process.key);
      after(random.float() * LATENCY_MS_MAX, () => {
        const isLost = response === undefined || random.chance(LOSS_CHANCE);
        done(isLost ? { kind: "lost", reason: "no answer came in time" } : { kind: "answer", body: response });
        judge(self, to);
      });
    });
  const comparison = new StateComparison({
    clock,
    node,
    machine: process.machine,
    hashVersion: 1,
    calls: { call },
    connected: () => peers().map((peer) => peer.process.key),
    areLinked: () => true,
    isHealthy: () => true,
    onOutvoted: (_, index) => stage.fail("no false alarm", `${process.key} exits for a difference at ${index}`),
    onSettled: () => stage.fail("no false alarm", `${process.key} has seen a difference`),
  });
  const self: Comparing = { process, epoch, comparison };
  comparing.set(node, self);
}
