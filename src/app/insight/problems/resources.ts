import type { ServerContext } from "../../context.ts";
import { statePartsOf, type StatePart } from "../../usage/state-parts.ts";
import { memberNames, type ProblemEntry } from "./problem.ts";

const FULL_SHARE = 0.8;
/** A disk is filling up if it is below both limits: a small one may be nearly empty. */
const FREE_BYTES_MIN = 2 * 1024 ** 3;
const FREE_SHARE_MIN = 0.25;

/** An application is named if it has added this share of the state. */
const CULPRIT_SHARE = 0.1;
const WATCHES_FULL_SHARE = 0.9;
const ADVICE: Readonly<Record<StatePart, string>> = {
  keys: "Delete keys that are no longer needed (konsul top --keys shows the largest prefixes)",
  idempotency_results: "Idempotency results expire by themselves, within an hour. Make their writer write less often",
  sessions: "Delete leaked sessions (konsul session list)",
  leases: "Leases expire with their TTL unless they are renewed. Stop the application that leaks them",
  services: "Deregister leaked instances (konsul service list)",
  tokens: "Delete leaked tokens (konsul acl token list)",
  other: "Delete data that is no longer needed",
};

/** Space and memory that are running out. */
export const RESOURCE_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "disk_space",
    concerns: "self",
    *find({ insight: { space }, limits, hasFullDisk }, status) {
      if (space === undefined || hasFullDisk(status.self)) return;
      const isInReserve = space.freeBytes < limits.diskReserveBytes;
      if (!isInReserve && space.freeBytes >= Math.min(FREE_BYTES_MIN, space.sizeBytes * FREE_SHARE_MIN)) return;
      const { server, label } = memberNames(status);
      yield {
        level: "warning",
        server,
        title: `${label} has ${Math.floor(space.freeBytes / 1e6)} MB left on its disk`,
        text: "Free disk space: a server with a full disk stores no writes.",
        command: "df -h",
        health: isInReserve ? ["storage", "warn"] : undefined,
      };
    },
  },
  {
    kind: "state_full",
    concerns: "self",
    *find({ replica }, status) {
      if (!replica.memory.isShort) return;
      const { server, label } = memberNames(status);
      yield {
        level: "critical",
        server,
        title: `${label} is short of memory`,
        text: "Delete data, or give all servers more memory. A leader that is short of memory rejects writes that add data.",
        health: ["capacity", "warn"],
      };
    },
  },
  {
    kind: "state_full",
    concerns: "cluster",
    *find({ replica, limits, insight }) {
      const stateBytes = replica.fsm.stateBytes();
      const share = stateBytes / limits.stateBytesMax;
      if (share < FULL_SHARE) return;
      const parts = statePartsOf(replica.fsm).filter(({ bytes }) => bytes >= stateBytes / 100);
      const shares = parts.map(
        ({ kind, bytes }) => `${kind.replace("_", " ")} ${Math.floor((100 * bytes) / stateBytes)} %`,
      );
      const writer = insight.usage.largestWriter();
      const isCulprit = writer !== undefined && writer.bytes >= stateBytes * CULPRIT_SHARE;
      yield {
        level: share >= 1 ? "critical" : "warning",
        title: `The state is at ${Math.floor(share * 100)} % of its size limit`,
        text: `The state consists of ${shares.join(", ")}. ${ADVICE[parts[0]?.kind ?? "other"]}, or raise limits.max_state_bytes on all servers. At 100 % writes are rejected.`,
        culprit: isCulprit
          ? {
              application: writer.application,
              predicate: `has added the most in the last day, ${(writer.bytes / 1e6).toFixed(1)} MB`,
            }
          : undefined,
        command: "konsul top",
        health: share >= 1 ? ["capacity", "warn"] : undefined,
      };
    },
  },
  {
    kind: "watches_full",
    concerns: "self",
    *find({ replica }, status) {
      for (const [slots, noun, setting] of [
        [replica.querySlots, "watches", "limits.max_watchers"],
        [replica.watchSlots, "etcd watches", "limits.max_etcd_watches"],
      ] as const) {
        if (slots.count === 0 || slots.count < slots.limit * WATCHES_FULL_SHARE) continue;
        // The size of an application does not show that it leaks, so only one that is rejected is named.
        const rejected = slots.mostRejected();
        const { server, label } = memberNames(status);
        yield {
          level: "warning",
          server,
          instance: setting,
          // It is logged again at the first rejection and at each tenfold, as the first may have hit a bystander.
          stage: String(Math.floor(Math.log10(rejected?.rejectedCount ?? 0))),
          title: `${label} is running out of ${noun}`,
          text: `At the limit, new watches beyond an application's share are rejected, and open ones stay. Raise ${setting}, which is ${slots.limit}, unless an application opens more watches than it needs.`,
          culprit:
            rejected === undefined || rejected.holder.key === ""
              ? undefined
              : {
                  application: rejected.holder,
                  predicate: `holds ${rejected.count} of them, and has had ${rejected.rejectedCount} more rejected`,
                },
          command: rejected === undefined ? "konsul top --sort watches" : "konsul top --sort rejected",
        };
      }
    },
  },
];
