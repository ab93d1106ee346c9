import { readdirSync } from "node:fs";
import { expect, test } from "bun:test";
import { lockFolder } from "../../src/storage/dir-lock.ts";
import { classifyFailure, freeBytes } from "../../src/storage/failures.ts";
import { requires } from "../requires.ts";
import { DrivenLog, inspect, makeDataDir, readFiles, removeDataDir, writeFiles } from "./log-folder.ts";
import { mountSmall } from "./small-disk.ts";

test.if(requires("mkfifo"))("a log is opened where the file system has no memory that processes share", () => {
  const paths = makeDataDir("unshared");
  const log = new DrivenLog(paths, 1);
  for (let step = 0; step < 20; step += 1) log.step();
  // The files of a killed process, with the newest transactions only in the WAL.
  const files = readFiles(paths);
  const { model } = log;
  log.close();
  writeFiles(paths, files);
  // SQLite can open this file but neither size nor map it.
  expect(Bun.spawnSync(["mkfifo", `${paths.database}-shm`]).success).toBe(true);
  const found = inspect(paths);
  expect(found.kind === "good" ? found.head.seq : found).toBe(model.seq);
  expect(readFiles(paths)).toEqual(files);
  expect(readdirSync(paths.folder).filter((name) => name.includes("copy"))).toEqual([]);
  removeDataDir(paths);
});

test.if(requires("linux"))("a file system that does not tell its size is not full", () => {
  expect(freeBytes("/proc")).toBeGreaterThan(2 ** 40);
});

test("a failure names its code once, and leaves naming the data directory to the caller", () => {
  const cause = Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
  expect(classifyFailure(cause, "/")).toEqual({ kind: "full", message: cause.message });
  expect(() => lockFolder("/dev/null/data", "/dev/null/data/lock")).toThrow(/^ENOTDIR: /);
});

const small = mountSmall(1);

test.if(requires(["a small tmpfs", small !== undefined]))(
  "a sync that failed on a full disk is said to have done so",
  () => {
    if (small === undefined) throw new Error("no file system");
    try {
      const cause = Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_FSYNC" });
      expect(classifyFailure(cause, small.path)).toEqual({
        kind: "untrusted",
        message: "SQLITE_IOERR_FSYNC: disk I/O error",
      });
      Bun.spawnSync(["sh", "-c", 'cat /dev/zero > "$0/other"', small.path], { stderr: "ignore" });
      const full = classifyFailure(cause, small.path);
      expect(full.kind).toBe("untrusted");
      expect(full.message).toContain("the disk was full (ENOSPC)");
    } finally {
      small.unmount();
    }
  },
);
