import { BACKUP_PROBLEM_KINDS, type BackupProblemKind } from "../../app/index.ts";
import type { RunningShipper, StartShipperOptions } from "../../backup/index.ts";
import { logCondition } from "./log-condition.ts";

declare function require(name: "../../backup/index.ts"): typeof import("../../backup/index.ts");

const PROBLEM_TITLES: Readonly<Record<Exclude<BackupProblemKind, "configuration">, string>> = {
  probe: "The backup store fails this server's test",
  upload: "New writes are not backed up",
  snapshot: "Cannot store a snapshot in the backup",
  check: "Cannot check the backup",
  retention: "Cannot delete expired backups",
  gap: "The backup has a gap",
  fork: "The backup has several histories",
};

/** Loads and starts continuous backup. Undefined: it is off. */
export function startContinuousBackup(options: StartShipperOptions): RunningShipper | undefined {
  const { settings, clock, logger } = options;
  if (settings.url === "") return undefined;
  const shipper = require("../../backup/index.ts").startShipper(options);
  const stops = BACKUP_PROBLEM_KINDS.filter((kind) => kind !== "configuration").map((kind) => {
    const reason = (): string | undefined => shipper.status().problems.find((one) => one.kind === kind)?.message;
    return logCondition(clock, {
      isActive: () => reason() !== undefined,
      log: () => logger.warn(PROBLEM_TITLES[kind], { url: settings.url, reason: reason() }),
      logEnd: () => logger.info("This server no longer reports a backup problem", { kind }),
    });
  });
  return {
    ...shipper,
    stop: async (deadline) => {
      for (const stop of stops) stop();
      await shipper.stop(deadline);
    },
  };
}
