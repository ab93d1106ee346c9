import { HeartbeatReports } from "../../../src/agent/server/client-agents/heartbeat-reports.ts";
import type { Session } from "../../../src/agent/server/client-agents/session.ts";
import { format, type Clock, type MemberKey } from "../../../src/base/index.ts";
import type { KonsulFsm } from "../../../src/fsm/index.ts";
import {
  machineReportResponseFormat,
  MachineKeeper,
  machineReportFormat,
  type MachineReportResponse,
  type MachineReport,
  type MemberCallOutcome,
  type Replica,
} from "../../../src/replica/index.ts";
import { MACHINE_TTL_MS, type Ledger } from "./ledger.ts";

const TERMS = { ttlMs: MACHINE_TTL_MS, holdShare: 0, holdMs: 0, forgetAfterMs: 30_000 };
const REPORT_MS_MAX = 1000;

/** Calls a method of another member, at most once. */
export type CallAny = (
  to: MemberKey,
  request: {
    readonly method: "propose" | "neighbour" | "machines";
    readonly body: Uint8Array;
    readonly timeoutMs: number;
  },
  done: (answer: MemberCallOutcome) => void,
) => void;

/** What a server does for its machines. */
export interface HeldMachines {
  /** The machines that are connected with this server. */
  readonly sessions: Set<Session>;
  /** Answers the report of another server. */
  readonly take: (from: MemberKey, report: Uint8Array) => Uint8Array;
  readonly stop: () => void;
}

export interface HolderParts {
  readonly replica: Replica & { readonly fsm: KonsulFsm };
  readonly clock: Clock;
  readonly callMember: CallAny;
  readonly ledger: Pick<Ledger, "machinesHeard" | "machinesJudged" | "isSuperseded">;
  readonly now: () => number;
}

export function holdMachines({ replica, clock, callMember, ledger, now }: HolderParts): HeldMachines {
  const { fsm } = replica;
  const keeper = new MachineKeeper({
    fsm,
    clock,
    ...replica.leadership,
    hasCaughtUp: () => replica.hasCaughtUp(),
    write: async (command) => {
      ledger.machinesJudged(command);
      return replica.write(command);
    },
    terms: () => TERMS,
    note: () => undefined,
  });
  const sessions = new Set<Session>();
  /** The machines that the leader knows to be here. */
  const known = new Set<string>();
  const tell = async (report: MachineReport): Promise<MachineReportResponse | undefined> => {
    const { core, self } = replica.status();
    if (core.leader === self) return keeper.take(self, report);
    const to = core.leader;
    if (to === undefined) return undefined;
    const request = {
      method: "machines",
      body: format.encode(machineReportFormat, report),
      timeoutMs: REPORT_MS_MAX,
    } as const;
    return new Promise((resolve) => {
      callMember(to, request, (answer) => {
        const isKnown = answer.kind === "answer" && answer.body.length > 0;
        resolve(isKnown ? format.decode(machineReportResponseFormat, answer.body) : undefined);
      });
    });
  };
  const heartbeats = new HeartbeatReports({
    clock,
    replica,
    sessions: () => [...sessions],
    mayTakeOver: async () => true,
    awakeNow: () => clock.now(),
    reportToLeader: async (report) => {
      const sentAt = now();
      // No quorum confirms a report, and no machine is told of it. What a deposed leader hears binds no later one.
      const isBinding = !ledger.isSuperseded(replica.status().core.term);
      const answer = await tell(report);
      if (answer?.isKnown !== true) return answer;
      if (report.isWhole) known.clear();
      for (const { name } of report.gone) known.delete(name);
      for (const name of report.here) known.add(name);
      for (const name of answer.taken ?? []) known.delete(name);
      if (isBinding) ledger.machinesHeard([...known], sentAt);
      return answer;
    },
  });
  return {
    sessions,
    take: (from, report) =>
      format.encode(machineReportResponseFormat, keeper.take(from, format.decode(machineReportFormat, report))),
    stop: () => {
      keeper.leading.stop();
      heartbeats.stop();
    },
  };
}
