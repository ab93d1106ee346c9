import { ACTS } from "./actions.ts";
import { Violation } from "./history.ts";
import { createWorld } from "./membership.ts";
import { checkProgress, checkRepair } from "./progress.ts";
import { FAULTS, type Round, type Schedule } from "./schedule.ts";
import { checkState } from "./state.ts";
import type { World } from "./world.ts";

/** Counts of what schedules did, by name. */
export class Tally extends Map<string, number> {
  add(name: string, count = 1): void {
    this.set(name, (this.get(name) ?? 0) + count);
  }

  /** Of all names that begin with this. */
  sum(prefix = ""): number {
    return [...this].reduce((sum, [name, count]) => sum + (name.startsWith(prefix) ? count : 0), 0);
  }
}

export interface Failure {
  readonly rule: string;
  readonly message: string;
}

interface Watching {
  readonly tally?: Tally;
  readonly trace?: World["trace"];
}

/** Undefined: every promise was kept. */
export function runSchedule(schedule: Schedule, { tally = new Tally(), trace }: Watching = {}): Failure | undefined {
  try {
    const world = createWorld(schedule, trace);
    const hasCopies = schedule.rounds.some(({ action }) => action === "rollback" || action === "resume");
    for (const round of schedule.rounds) {
      if (hasCopies) world.copyDirectories();
      play(world, round, tally);
    }
    if (schedule.healed !== "" && checkProgress(world, schedule.healed))
      tally.add(schedule.healed.length < schedule.size ? "reached: progress with servers down" : "reached: progress");
    if (schedule.isRepaired && checkRepair(world)) tally.add("reached: all servers repaired");
    const { history } = world;
    if (history.origin !== undefined) tally.add("reached: recovered");
    if (schedule.start === "bootstrap" && schedule.voters > 1 && history.origin === undefined && history.isFormed)
      tally.add("reached: formed after a bootstrap");
    const hasRestore = schedule.rounds.some(({ action }) => action === "restore");
    if ((hasRestore || history.origin !== undefined) && checkState(history)) tally.add("reached: restored");
    return undefined;
  } catch (cause) {
    const { message, stack } = cause as Error;
    if (cause instanceof Violation) return { rule: cause.rule, message };
    return { rule: `nothing throws: ${message.replaceAll(/\d+/g, "N")}`, message: stack ?? message };
  }
}

function play(world: World, round: Round, tally: Tally): void {
  const { cut, action, at, choice, hops } = round;
  world.trace?.(`== ${action} ${at}`);
  if (cut !== undefined) world.setCut(cut);
  const server = world.servers.find(({ id }) => id === at);
  const skipped = ACTS[action](world, server!, round);
  if ((FAULTS as readonly string[]).includes(action))
    tally.add(skipped === undefined ? `executed: ${action}` : `skipped: ${action}, ${skipped}`);
  world.settle(hops, choice);
}
