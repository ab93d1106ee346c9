// A clock on which agents start in real time, and which a test then moves by hand.
import type { Clock } from "../../src/base/index.ts";

export function stoppableClock(real: Clock) {
  const tasks = new Set<{ readonly at: number; readonly run: () => void }>();
  const wallAtZero = real.wall() - real.now();
  let [now, readAt, isStopped] = [real.now(), real.now(), false];
  /** Moves the time on, and runs the timers that are due. */
  const advance = (ms: number) => {
    now += ms;
    const due = [...tasks].filter(({ at }) => at <= now).toSorted((a, b) => a.at - b.at);
    for (const task of due) if (tasks.delete(task)) task.run();
  };
  const ticker = setInterval(() => {
    const elapsedMs = real.now() - readAt;
    readAt += elapsedMs;
    // A stall of this process must cause no failover, which would need timers.
    if (!isStopped) advance(Math.min(elapsedMs, 10));
  }, 2);
  return {
    now: () => now,
    wall: () => Math.floor(wallAtZero + now),
    defer: (task) => real.defer(task),
    at: (at, run) => {
      const task = { at, run };
      tasks.add(task);
      return { cancel: () => void tasks.delete(task) };
    },
    advance,
    /** From now on no timer fires outside `advance`, not even one that is due. */
    stop: () => void (isStopped = true),
    resume: () => void (isStopped = false),
    end: () => clearInterval(ticker),
  };
}
