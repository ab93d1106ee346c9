import { bootIdFormat, format, memberKeyFormat } from "../../base/index.ts";
import { sharedServiceProblemFormat } from "./service-problems.ts";

const { added, flag, list, optional, record, text, u32, u53 } = format;

const COUNT_MAX = 0xffff_ffff;

/** A problem of a client agent, for operators. */
const trouble = record({
  /** A kind of the attention list. */
  kind: text(64),
  name: text(),
  text: text(),
});
export type MachineTrouble = format.ValueOf<typeof trouble>;

/** A server's report of its connected machines. It is a delta, so it normally has a few bytes. */
export const machineReportFormat = record({
  /** `here` lists all connected machines. Otherwise it lists those that connected since the last report. */
  isWhole: flag,
  here: list(text(), COUNT_MAX, u32),
  /** Their boot IDs, in the same order. */
  processes: optional(list(bootIdFormat, COUNT_MAX, u32)),
  gone: list(
    record({
      name: text(),
      /** The time since its last heartbeat. */
      silentMs: u53,
      /** It announced a restart within this time; 0: it did not. */
      awayMs: u53,
    }),
    COUNT_MAX,
    u32,
  ),
  /** How many of its machines have an overdue heartbeat. They are disconnected later, and not all at once. */
  quiet: u32,
  /** All current problems. */
  troubles: list(trouble),
  /** The server lags or did so lately, so no machines should move to it. */
  isAvoided: added(flag),
  /** All problems of its machines' services. Missing: they are unchanged, or in a full report, there are none. */
  serviceProblems: added(list(sharedServiceProblemFormat)),
});
export type MachineReport = format.ValueOf<typeof machineReportFormat>;

/** The leader's response. */
export const machineReportResponseFormat = record({
  /** False: the leader needs a full report. */
  isKnown: flag,
  /** A server with fewer machines, to which some should move; empty: none. */
  moveTo: memberKeyFormat,
  /** The machines in `here` whose name another process uses at another server. */
  taken: optional(list(text(), COUNT_MAX, u32)),
});
export type MachineReportResponse = format.ValueOf<typeof machineReportResponseFormat>;
