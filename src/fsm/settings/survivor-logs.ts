import type { LogIndex } from "../../base/index.ts";
import type { SettingsCommand } from "./settings-command.ts";

/** The setting in which `konsul recover` keeps where the survivor's log of each earlier epoch ended, as JSON. */
export const SURVIVOR_LOGS = "survivor-logs";

/** These two limits keep the setting below its largest size. */
const LOGS_MAX = 8;
export const SURVIVOR_CHAINS_MAX = 128;

export interface SurvivorLog {
  readonly clusterId: string;
  /** The counter of the epoch. */
  readonly epoch: number;
  readonly lastIndex: LogIndex;
  /** The chain values of the last entries, up to `lastIndex`. A later leader may have replaced those entries. */
  readonly chains: readonly number[];
}

interface Settings {
  settings(name: string): string | undefined;
}

export function addSurvivorLog(fsm: Settings, log: SurvivorLog): SettingsCommand {
  const logs = [...survivorLogsOf(fsm), log].slice(-LOGS_MAX);
  return { kind: "settings-set", name: SURVIVOR_LOGS, text: JSON.stringify(logs) };
}

/** Whether a recovery is known to have lost this entry of an earlier epoch. Releases before 2.0.0 kept no record. */
export function isLostByRecovery(
  fsm: Settings,
  { clusterId, epoch }: Pick<SurvivorLog, "clusterId" | "epoch">,
  { index, chain }: { readonly index: LogIndex; readonly chain: number },
): boolean {
  const log = survivorLogsOf(fsm).find((one) => one.clusterId === clusterId && one.epoch === epoch);
  if (log === undefined) return false;
  return index > log.lastIndex || (log.chains.at(index - log.lastIndex - 1) ?? chain) !== chain;
}

function survivorLogsOf(fsm: Settings): readonly SurvivorLog[] {
  // oxlint-disable-next-line typescript/no-unsafe-return -- only `addSurvivorLog` can have written it
  return JSON.parse(fsm.settings(SURVIVOR_LOGS) ?? "[]");
}
