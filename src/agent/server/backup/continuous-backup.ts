import { BACKUP_PROBLEM_KINDS, type BackupProblemKind } from "../../../app/index.ts";
import type { RunningShipper, StartShipperOptions } from "../../../backup/index.ts";
import { EMPTY_BYTES, type MemberKey } from "../../../base/index.ts";
import { clusterAt } from "./cluster-at.ts";
import { logCondition } from "../monitoring/log-condition.ts";
import type { Peers } from "../peers.ts";

declare function require(name: "../../../backup/index.ts"): typeof import("../../../backup/index.ts");

const REPORT_METHOD = "backup";
const REPORT_TIMEOUT_MS = 5000;

const PROBLEM_TITLES: Readonly<Record<BackupProblemKind, string>> = {
  probe: "The backup store fails this server's test",
  upload: "New writes are not backed up",
  snapshot: "Cannot store a snapshot in the backup",
  check: "Cannot check the backup",
  retention: "Cannot delete expired backups",
  gap: "The backup has a gap",
  fork: "The backup has several histories",
  configuration: "This server cannot read what the leader backs up",
};

/** Loads and starts continuous backup. Undefined: it is off. */
export function startContinuousBackup(
  options: Omit<StartShipperOptions, "askForReport" | "clusterAt">,
  peers: Peers | undefined,
): RunningShipper | undefined {
  const { settings, clock, logger } = options;
  if (settings.url === "") return undefined;
  if (settings.isReadOnly) {
    logger.warn("Nothing is backed up, because backup.read_only is set", { url: settings.url });
    return readOnlyBackup(settings.url);
  }
  const shipper = require("../../../backup/index.ts").startShipper({
    ...options,
    askForReport: async (member) => askForReport(peers, member),
    clusterAt: async (server, expected) => clusterAt(peers, server, expected),
  });
  peers?.serve(REPORT_METHOD, (_, answer) => answer(shipper.report()));
  const stops = BACKUP_PROBLEM_KINDS.map((kind) => {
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

/** It has only a status. The restore at bootstrap opens the store by itself. */
function readOnlyBackup(url: string): RunningShipper {
  return {
    status: () => ({ state: "off", url, isReadOnly: true, problems: [] }),
    lastBackupAt: () => undefined,
    report: () => EMPTY_BYTES,
    renewSnapshot: () => undefined,
    reload: () => undefined,
    stop: async () => undefined,
  };
}

async function askForReport(peers: Peers | undefined, member: MemberKey): Promise<Uint8Array | undefined> {
  if (peers === undefined) return undefined;
  const request = { method: REPORT_METHOD, body: EMPTY_BYTES, timeoutMs: REPORT_TIMEOUT_MS };
  return new Promise((resolve) => {
    peers.transport.call(member, request, (outcome) => resolve(outcome.kind === "answer" ? outcome.body : undefined));
  });
}
