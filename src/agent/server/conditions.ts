import { FORMING_ADVICE, freeSpaceAdvice, QUORUM_LOSS_ADVICE, RECOVERY_ADVICE, serverLabel } from "../../app/index.ts";
import { parseMemberKey, type Clock, type MemberKey } from "../../base/index.ts";
import { distrustedIds, formingProgress, needsRecovery, type ServerClocks } from "../../cluster/index.ts";
import type { NodeStatus } from "../../node/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import type { Condition } from "./log-condition.ts";
import type { MemoryGuard } from "./memory-guard.ts";

/** After a start or a broken connection, a node needs some time to find the other members. */
const SILENT_MS = 3000;
/** A leader sends the first entries as soon as it has admitted a node. */
const UNREACHED_MS = 10_000;
/** Forming normally takes a few seconds. */
const FORMING_MS = 10_000;
const WRONG_CLOCK_MS = 5000;

interface Around {
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn" | "error">;
  readonly status: () => Pick<NodeStatus, "core">;
}

/** The cluster has no quorum. Names the unreachable voters. */
export function lostQuorumCondition({ clock, logger, status }: Around): Condition {
  const silentSince = new Map<MemberKey, number>();
  const silent = (): readonly MemberKey[] => {
    const now = clock.now();
    return status().core.membership.voters.filter((key) => now - (silentSince.get(key) ?? now) >= SILENT_MS);
  };
  const sinceText = (key: MemberKey): string => {
    const now = clock.now();
    return new Date(clock.wall() - now + (silentSince.get(key) ?? now)).toISOString();
  };
  return {
    isActive: () => {
      const { core } = status();
      const { leader, role, unconnected, membership } = core;
      for (const key of silentSince.keys()) if (!unconnected.includes(key)) silentSince.delete(key);
      for (const key of unconnected) if (!silentSince.has(key)) silentSince.set(key, clock.now());
      // These have conditions of their own, with other advice.
      if (core.isForming || needsRecovery(core)) return false;
      const { length } = membership.voters;
      const countedOut = new Set([...silent(), ...membership.voters.filter((key) => core.distrusted.includes(key))]);
      return leader === undefined && role !== "removed" && length > 0 && length - countedOut.size <= length / 2;
    },
    log: () =>
      logger.warn("Writes are unavailable: the cluster has lost its quorum", {
        silent: silent()
          .map((key) => `${serverLabel(status().core.membership, parseMemberKey(key).id)} since ${sinceText(key)}`)
          .join(", "),
        voters: status().core.membership.voters.length,
        advice: QUORUM_LOSS_ADVICE,
      }),
    logEnd: () => {
      if (!needsRecovery(status().core)) logger.info("The quorum is restored");
    },
  };
}

/** The voters that are not distrusted are no quorum. */
export function recoveryCondition({ logger, status }: Omit<Around, "clock">): Condition {
  return {
    isActive: () => needsRecovery(status().core),
    log: () =>
      logger.error(
        "Writes are unavailable: there is no quorum without servers that were rolled back, or whose disk failed",
        {
          servers: distrustedIds(status().core)
            .map((id) => serverLabel(status().core.membership, id))
            .join(", "),
          advice: RECOVERY_ADVICE,
        },
      ),
  };
}

/** A new cluster does not get its expected voters. */
export function formingCondition({ logger, status }: Omit<Around, "clock">): Condition {
  return {
    isActive: () => status().core.isForming,
    delayMs: FORMING_MS,
    log: () => {
      const { expected, present } = formingProgress(status().core);
      logger.warn(`Writes are unavailable: the cluster is waiting for ${expected} voters, has ${present}`, {
        advice: FORMING_ADVICE,
      });
    },
    logEnd: () => logger.info("The cluster has formed"),
  };
}

/**
 * This node was admitted, but the leader cannot reach it, so it would silently stay empty. `address` is where the
 * others dial it.
 */
export function unreachableByLeaderCondition({ logger, status }: Omit<Around, "clock">, address: string): Condition {
  return {
    isActive: () => status().core.membership.members.size === 0,
    delayMs: UNREACHED_MS,
    log: () =>
      logger.warn("The leader cannot reach this node, so it receives no data", {
        address,
        advice: "the other nodes must be able to connect there: set raft.advertise_addr, or open the port",
      }),
  };
}

/**
 * Writes are rejected for lack of space. Each poll also starts the next measurement of the disk. A write that arrives
 * before that is accepted, and waits for space.
 */
export function fullDiskCondition(
  { logger }: Pick<Around, "logger">,
  isActive: () => boolean,
  dataDir: string,
): Condition {
  const advice = "delete keys or free disk space; writes then resume, and reads continue meanwhile";
  return {
    isActive,
    log: () => logger.error("The disk is full: this node rejects writes", { data_dir: dataDir, advice }),
  };
}

export function fullStateCondition(
  { logger }: Pick<Around, "logger">,
  stateBytes: () => number,
  limits: { readonly stateBytesMax: number },
): Condition {
  return {
    isActive: () => stateBytes() >= limits.stateBytesMax,
    log: () =>
      logger.error("The state has reached limits.max_state_bytes: writes that add data are rejected", {
        state_bytes: stateBytes(),
        limit_bytes: limits.stateBytesMax,
        advice: "delete data, or give all servers the memory for a higher limit",
      }),
    logEnd: () => logger.info("The state is below its limit again"),
  };
}

export function shortMemoryCondition({ logger }: Pick<Around, "logger">, memory: MemoryGuard): Condition {
  const fields = { limit_bytes: memory.limitBytes, advice: "delete data, or give all servers more memory" };
  return {
    isActive: () => memory.isShort,
    log: () => logger.error("This server is short of memory: as the leader, it rejects writes that add data", fields),
    logEnd: () => logger.info("This server has enough memory again"),
  };
}

/** Even deletes are rejected for lack of space. */
export function exhaustedDiskCondition(
  { logger }: Pick<Around, "logger">,
  bytesToFree: () => number,
  dataDir: string,
): Condition {
  return {
    isActive: () => bytesToFree() > 0,
    log: () =>
      logger.error("The disk is full: this node rejects writes, including deletes", {
        data_dir: dataDir,
        advice: `free ${freeSpaceAdvice(bytesToFree())}; deletes then work again, and reads continue meanwhile`,
      }),
  };
}

/** Clock skew of this host, or of others. */
export function wrongClockConditions({ logger }: Pick<Around, "logger">, clocks: ServerClocks): readonly Condition[] {
  const advice = "synchronise the clocks of all servers with NTP, such as chrony";
  return [
    {
      isActive: () => clocks.aheadMs !== 0,
      delayMs: WRONG_CLOCK_MS,
      log: () =>
        logger.warn("Clock skew on this host: using the time of the other servers", {
          ahead_seconds: Math.round(clocks.aheadMs / 1000),
          advice,
        }),
      logEnd: () => logger.info("The clock of this host is in sync again"),
    },
    {
      isActive: () => clocks.isDisputed,
      delayMs: WRONG_CLOCK_MS,
      log: () => logger.warn("The servers disagree about the time: no expired token is deleted", { advice }),
      logEnd: () => logger.info("The servers agree about the time again"),
    },
  ];
}
