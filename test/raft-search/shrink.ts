import { runSchedule } from "./run.ts";
import { IDS, type Round, type Schedule } from "./schedule.ts";

/** A schedule that breaks the same rule, and no longer does if any one thing is left out. */
export function shrink(schedule: Schedule, rule: string): Schedule {
  for (const smaller of smallerThan(schedule)) if (runSchedule(smaller)?.rule === rule) return shrink(smaller, rule);
  return schedule;
}

function* smallerThan(schedule: Schedule): Generator<Schedule> {
  const { rounds, size, voters, healed } = schedule;
  if (schedule.isRepaired) yield { ...schedule, isRepaired: false };
  if (healed !== "") yield { ...schedule, healed: "" };
  for (const length of [8, 3, 2, 1]) {
    for (let at = rounds.length - length; at >= 0; at -= 1) yield { ...schedule, rounds: rounds.toSpliced(at, length) };
  }
  const last = IDS[size - 1];
  if (size > 2 && rounds.every(({ at }) => at !== last)) {
    const without = (round: Round): Round =>
      round.cut === undefined ? round : { ...round, cut: round.cut.filter((link) => !link.includes(last!)) };
    const fewer = { size: size - 1, voters: Math.min(voters, size - 1), healed: healed.replace(last!, "") };
    yield { ...schedule, ...fewer, rounds: rounds.map(without) };
  }
  if (schedule.promoter !== "operator") yield { ...schedule, promoter: "operator" };
  for (const [at, round] of rounds.entries())
    for (const plainer of plainerThan(round)) yield { ...schedule, rounds: rounds.with(at, plainer) };
}

function* plainerThan(round: Round): Generator<Round> {
  const { cut, hops, ...rest } = round;
  if (hops !== undefined) yield { ...rest, ...(cut === undefined ? {} : { cut }) };
  if (cut !== undefined) yield { ...rest, ...(hops === undefined ? {} : { hops }) };
  for (const link of cut ?? []) yield { ...round, cut: cut!.filter((other) => other !== link) };
  if (round.choice !== 0) yield { ...round, choice: 0 };
}
