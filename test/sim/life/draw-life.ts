import { createPrng } from "../../../src/base/index.ts";
import type { SwarmOptions } from "../swarm.ts";

/** The share of seeds whose servers bootstrap and join by themselves. */
const SHARE = 0.25;
const MEMORY_SNAPSHOT_SHARE = 0.25;

/** Adds the choices about a cluster's life, from a random stream of their own. */
export function withLife(drawn: SwarmOptions): SwarmOptions {
  const random = createPrng(drawn.seed * 15_485_863 + 29);
  const faultRates = new Map(drawn.faultRates);
  const options: SwarmOptions = {
    ...drawn,
    faultRates,
    quorumLossesMax: random.pick([0, 0, 0, 1, 2]),
    minorityAtEnd: random.pick(["healed", "healed", "down", "cut off"] as const),
  };
  if (random.chance(MEMORY_SNAPSHOT_SHARE)) faultRates.set("memory-snapshot", random.pick([0.1, 0.3]));
  if (!random.chance(SHARE) || drawn.machine === "full") return options;
  const autopilot = {
    cleanupDeadServers: random.chance(0.7),
    lastContactThresholdMs: drawn.timing.heartbeatTimeoutMs,
    trailingLogsMax: 250,
    minQuorum: random.pick([1, 3]),
    deadServerAfterMs: random.pick([2000, 5000, 60_000]),
    stabilizationMs: random.pick([500, 2000, 10_000]),
    hasRedundancyZones: false,
    hasUpgradeMigration: true,
  };
  // Only the real state machine can restore a backup.
  const machine = random.chance(0.2) ? "konsul" : drawn.machine;
  if (machine === "konsul") faultRates.set("restore", 0.1);
  return { ...options, machine, life: { autopilot } };
}
