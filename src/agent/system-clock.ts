import type { Clock, Timer } from "../base/index.ts";

/** `setTimeout` takes at most this many ms and fires at once above it. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const TICK_MS = 100;

/** The tasks that are due at one multiple of `TICK_MS`. They share a timer, which costs more than most of them. */
interface Tick {
  readonly tasks: Set<{ readonly run: () => void }>;
  readonly timer: Timer;
}

/** The real time of this process. */
export function createSystemClock(): Clock {
  const ticks = new Map<number, Tick>();
  return {
    now: () => performance.now(),
    wall: () => Date.now(),
    at: (at, task) => (at % TICK_MS === 0 ? joinTick(ticks, at, task) : schedule(at, task)),
    sharedTick: (at, periodMs) => (periodMs < TICK_MS ? at : Math.round(at / TICK_MS) * TICK_MS),
    defer: (task) => {
      setImmediate(task);
    },
  };
}

function joinTick(ticks: Map<number, Tick>, at: number, run: () => void): Timer {
  const runAll = (): void => {
    ticks.delete(at);
    for (const task of tick.tasks) task.run();
  };
  const tick: Tick = ticks.get(at) ?? { tasks: new Set(), timer: schedule(at, runAll) };
  const own = { run };
  ticks.set(at, tick);
  tick.tasks.add(own);
  const cancel = (): void => {
    tick.tasks.delete(own);
    if (tick.tasks.size > 0) return;
    tick.timer.cancel();
    ticks.delete(at);
  };
  return { cancel };
}

function schedule(at: number, task: () => void): Timer {
  let handle: ReturnType<typeof setTimeout>;
  const arm = (): void => {
    const wait = Math.max(0, at - performance.now());
    // Whole milliseconds, rounded up: a timer that fires early would find nothing due and be armed again.
    handle = setTimeout(wait > TIMEOUT_MS_MAX ? arm : task, Math.min(Math.ceil(wait), TIMEOUT_MS_MAX));
  };
  arm();
  return {
    cancel: () => {
      clearTimeout(handle);
    },
  };
}
