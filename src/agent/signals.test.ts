import { expect, test } from "bun:test";
import { stopOnSignals } from "./signals.ts";

test("a stop ends although the disk never responds, and says so", async () => {
  const timers = [];
  const clock = {
    now: () => 0,
    at: (_, run) => {
      timers.push(run);
      return { cancel: () => undefined };
    },
  };
  const lines = [];
  const say = (line) => lines.push(line);
  const signals = ["SIGTERM", "SIGINT"];
  const before = signals.map((signal) => process.listeners(signal));
  const ended = stopOnSignals({
    agent: { stop: async () => new Promise(() => undefined), onStopRequest: (listener) => listener(), onHalt: say },
    clock,
    logger: { info: say, warn: say, error: say },
    config: { limits: { shutdownTimeoutMs: 10_000 } },
    onStopping: () => undefined,
  });
  for (const [at, signal] of signals.entries())
    for (const listener of process.listeners(signal))
      if (before[at]?.includes(listener) === false) process.off(signal, listener);
  for (const run of timers) run();
  expect(await ended).toBe(1);
  expect(lines).toContainEqual(expect.stringContaining("does not respond"));
});
