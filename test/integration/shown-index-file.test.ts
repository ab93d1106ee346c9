import { expect, onTestFinished, spyOn, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MirroredFile } from "../../src/disk/index.ts";
import { TestClock } from "../../src/http2/testing/peer.ts";
import { LagMonitor } from "../../src/replica/reads/lag-monitor.ts";
import { keepShownIndex } from "../../src/agent/server/forwarding/shown-index-file.ts";

/** A data directory, and a function that starts a server at index 5 in it. */
function directory() {
  const dataDir = mkdtempSync(join(tmpdir(), "konsul-shown-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const clock = new TestClock();
  const warnings = [];
  const start = (lineage = "c.1") => {
    const fsm = { stateIndex: 5, appliedIndex: 5 };
    const lag = new LagMonitor({ clock, fsm });
    const options = { config: { dataDir }, clock, logger: { warn: (message) => warnings.push(message) } };
    const stop = keepShownIndex(options, { lag, isOlderThanShown: () => fsm.stateIndex < lag.shownIndex }, lineage);
    return { fsm, lag, stop };
  };
  const stopBehind = async () => {
    const { lag, stop } = start();
    lag.noteShown(9);
    lag.noteShownEntry(7);
    await stop();
  };
  return { dataDir, path: join(dataDir, "shown.json"), clock, warnings, start, stopBehind };
}

test("the shown index outlasts restarts until the server has caught up, and no file is left then", async () => {
  const { dataDir, start, stopBehind } = directory();
  await start().stop();
  expect(readdirSync(dataDir)).toEqual([]);
  await stopBehind();
  await start().stop();
  const { fsm, lag, stop } = start();
  expect(lag.shownIndex).toBe(9);
  // Entry 6 is a restore, which raises the state index.
  Object.assign(fsm, { stateIndex: 100, appliedIndex: 6 });
  expect(lag.shownIndex).toBe(101);
  Object.assign(fsm, { stateIndex: 101, appliedIndex: 7 });
  await stop();
  expect(readdirSync(dataDir)).toEqual([]);
});

test("a file of another lineage is ignored, and a damaged or unreadable one with a warning", async () => {
  const { path, warnings, start, stopBehind } = directory();
  await stopBehind();
  expect([start("c.2").lag.shownIndex, warnings.length]).toEqual([5, 0]);
  truncateSync(path, 40);
  expect([start().lag.shownIndex, warnings.length]).toEqual([5, 1]);
  rmSync(path);
  mkdirSync(path);
  expect([start().lag.shownIndex, warnings.length]).toEqual([5, 2]);
});

test("a stop ends although the disk fails or hangs", async () => {
  const { path, clock, warnings, start, stopBehind } = directory();
  mkdirSync(`${path}.new`);
  await stopBehind();
  expect(warnings).toHaveLength(1);
  const settle = spyOn(MirroredFile.prototype, "settle").mockReturnValue(new Promise(() => undefined));
  onTestFinished(() => settle.mockRestore());
  const stopped = start().stop();
  await clock.pass(1000);
  expect(Bun.peek.status(stopped)).toBe("fulfilled");
});
