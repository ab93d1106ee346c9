import { expect, test } from "bun:test";
import { listenForDns } from "./dns-addresses.ts";

/** A host whose addresses fail with the given codes. */
function hostWith(codes: Record<string, string | undefined>) {
  const timers = new Set<() => void>();
  const served: string[] = [];
  const warnings: string[] = [];
  const at = (_, run) => {
    timers.add(run);
    return { cancel: () => timers.delete(run) };
  };
  const listen = async (host) => {
    await Promise.resolve();
    if (codes[host] !== undefined) throw Object.assign(new Error("failed"), { code: codes[host] });
    served.push(host);
  };
  const stop = listenForDns(
    { listen, stop: () => undefined },
    {
      hosts: Object.keys(codes),
      port: { value: 8600, isWritten: false },
      clock: { now: () => 0, at },
      logger: { info: () => undefined, warn: (line) => warnings.push(line) },
      failed: () => expect.unreachable(),
    },
  );
  const runTimers = async () => {
    for (const run of Array.from(timers)) if (timers.delete(run)) run();
    await new Promise(setImmediate);
  };
  return { timers, served, warnings, stop, runTimers };
}

test("only a missing address is tried again, until it appears or its port is taken", async () => {
  const codes = { late: "EADDRNOTAVAIL", taken: "EADDRINUSE", lost: "EADDRNOTAVAIL", present: undefined };
  const { timers, served, warnings, runTimers } = hostWith(codes);
  await runTimers();
  await runTimers();
  expect([served, warnings.length, timers.size]).toEqual([["present"], 3, 1]);
  Object.assign(codes, { late: undefined, taken: undefined, lost: "EADDRINUSE" });
  await runTimers();
  expect([served, warnings.length, timers.size]).toEqual([["present", "late"], 4, 0]);
});

test.each(["during", "after"])("a stop %s an attempt leaves no timer", async (when) => {
  const { timers, stop, runTimers } = hostWith({ late: "EADDRNOTAVAIL" });
  if (when === "after") await runTimers();
  stop();
  await new Promise(setImmediate);
  expect(timers.size).toBe(0);
});
