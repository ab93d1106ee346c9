import { drainMicrotasks } from "bun:jsc";
import { createPrng } from "../../src/base/index.ts";
import { drawFaults } from "./faults/draw-faults.ts";
import type { FaultCounts } from "./faults/fate.ts";
import type { Fault } from "./faults/fault.ts";
import { FaultSchedule } from "./faults/fault-schedule.ts";
import { ClusterAgents } from "./life/agents.ts";
import { withLife } from "./life/draw-life.ts";
import { ClusterEnded, watchQuorum } from "./life/quorum-loss.ts";
import { nextWorld, stopAll } from "./life/recovery.ts";
import { checkLiveness, healAll } from "./liveness.ts";
import { checkQuorumServes } from "./minority-down.ts";
import { withNemeses, withUpgrade } from "./nemesis/draw-nemeses.ts";
import { Trace } from "./trace.ts";
import { drawSwarm, withMachines, type SwarmLimits, type SwarmOptions } from "./swarm.ts";
import { ViolationFound, type Violation } from "./violation.ts";
import { decodeWrite } from "./workload/command.ts";
import type { Outcome } from "./workload/history.ts";
import { resultOfWrite } from "./workload/tiny-machine.ts";
import { Asks } from "./workload/asks.ts";
import { Client } from "./workload/client.ts";
import { Operator } from "./workload/operator.ts";
import { startTenants } from "./registry/tenants.ts";
import { World } from "./world.ts";

/** A loss during the faults, and one that is found only after them. More are no consequence of the faults. */
const CALM_RECOVERIES_MAX = 2;

/** Changes to a seed's own plan, used to shrink a failure. */
export interface Overrides {
  readonly options: SwarmOptions;
  readonly faults: readonly Fault[];
  /** Numbers of the client operations that take place; undefined: all. */
  readonly asks?: readonly number[];
  /** The run ends with its faults and skips the judgement after them. */
  readonly isCutShort?: boolean;
}

export interface RunResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  readonly traceHash: string;
  readonly events: number;
  readonly messages: number;
  readonly acked: number;
  /** Operations that clients began, by number. */
  readonly asks: readonly number[];
  readonly simulatedMs: number;
  /** Processor time of this run. */
  readonly cpuMs: number;
  readonly faults: FaultCounts;
  readonly marks: readonly (readonly [string, number])[];
}

/** The plan that a seed yields without changes. */
export function planSeed(seed: number, limits: SwarmLimits = {}): Overrides {
  const options = withLife(withMachines(drawSwarm(seed, limits)));
  return withUpgrade(withNemeses({ options, faults: drawFaults(options, createPrng(seed * 31 + 7)) }));
}

/** One whole run: faults and load, then calm, then the judgement of all answers to clients. */
export function runPlan(plan: Overrides, write?: (line: string) => void): RunResult {
  const { options, faults } = plan;
  const startedAt = cpuMs();
  const trace = new Trace(write);
  const schedule = new FaultSchedule(faults);
  const asks = new Asks(plan.asks);
  let world = new World(options, trace);
  let violation: Violation | undefined;
  try {
    world.start();
    for (let calmCount = 0; !playCluster(world, { plan, schedule, asks }); world = nextWorld(world)) {
      calmCount += Number(world.network.isCalm);
      if (calmCount > CALM_RECOVERIES_MAX) world.fail("serves again", "the cluster loses its quorum without faults");
    }
  } catch (cause) {
    if (cause instanceof ViolationFound) violation = cause.violation;
    // The code under test broke the contract of a simulated port.
    else if (cause instanceof RangeError) violation = { rule: "ports", detail: cause.message, at: world.scheduler.now };
    else throw cause;
  }
  violation = world.violation ?? violation;
  trace.mix(world.oracle.committed.lastIndex);
  return {
    seed: options.seed,
    violation,
    traceHash: trace.hash,
    events: world.scheduler.count,
    messages: world.messageCount,
    acked: world.ackedCount,
    asks: asks.taken,
    simulatedMs: world.scheduler.now,
    cpuMs: cpuMs() - startedAt,
    faults: schedule.counts(),
    marks: world.marks.entries(),
  };
}

/** Processor time of this process alone, so that other load does not count. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Plays the run from the world's present time on. False: its cluster has ended first, and is stopped. */
function playCluster(
  world: World,
  { plan, schedule, asks }: { readonly plan: Overrides; readonly schedule: FaultSchedule; readonly asks: Asks },
): boolean {
  const { options, scheduler } = world;
  world.asks = asks;
  if (options.life !== undefined) world.agents = new ClusterAgents(world, world.random.fork());
  if (options.machine === "full" || options.life !== undefined) {
    scheduler.afterEach = () => {
      drainMicrotasks();
      // A promise of the code under test may have swallowed a check's exception. The run ends here then.
      if (world.violation !== undefined) throw new ViolationFound(world.violation);
    };
  }
  populate(world);
  schedule.start(world);
  watchQuorum(world);
  try {
    scheduler.run(options.horizonMs, () => false);
    if (plan.isCutShort !== true) judge(world);
    return true;
  } catch (cause) {
    if (!(cause instanceof ClusterEnded)) throw cause;
    stopAll(world);
    checkHistory(world);
    return false;
  }
}

/** Ends the faults; the cluster must then recover fully. */
function judge(world: World): void {
  checkQuorumServes(world);
  healAll(world);
  checkLiveness(world);
  checkHistory(world);
}

/** Starts the clients and the operator, each with its own random stream. */
function populate(world: World): void {
  const clients = Array.from(
    { length: world.options.workload.clientCount },
    () => new Client(world, world.random.fork()),
  );
  for (const client of clients) client.start();
  new Operator(world, world.random.fork()).start();
  world.clients = world.options.machine === "full" ? [...clients, ...startTenants(world)] : clients;
}

function checkHistory(world: World): void {
  const isTiny = world.options.machine === "tiny";
  const outcomes = isTiny ? outcomesOf(world) : undefined;
  const verdict = world.history.check(outcomes);
  if (verdict.kind === "violation") world.fail("history is linearizable", verdict.why);
  if (verdict.kind === "undecided") world.marks.add("history too long to be judged", 1);
}

/** The outcome of every write in the log. */
function outcomesOf(world: World): ReadonlyMap<string, Outcome> {
  const found = new Map<string, Outcome>();
  for (let index = world.oracle.committed.firstIndex; index <= world.oracle.committed.lastIndex; index += 1) {
    const { entry, result, at } = world.oracle.committed.at(index) ?? {};
    if (entry?.kind !== "command" || at === undefined) continue;
    const { value } = decodeWrite(entry.data);
    if (world.refused.has(value))
      world.fail("refused is not done", `the refused write ${value} is committed at ${index}`);
    if (found.has(String(value)))
      world.fail("committed once", `the write ${value} is committed twice, again at ${index}`);
    found.set(String(value), { result: resultOfWrite(result), at });
  }
  return found;
}
