/** Times in ms. Replicated: the same on all nodes. */
export interface AutopilotSettings {
  readonly cleanupDeadServers: boolean;
  readonly lastContactThresholdMs: number;
  readonly trailingLogsMax: number;
  /** Failed servers are demoted or removed only if this many voters are left. 0: `voterFloor` chooses the number. */
  readonly minQuorum: number;
  /** A server counts as dead after it was unreachable for this long. */
  readonly deadServerAfterMs: number;
  /**
   * A server must be healthy for this long before it becomes a voter, and unhealthy for this long before another one
   * replaces it.
   */
  readonly stabilizationMs: number;
  /** One server of each zone votes. The others of the zone are standbys. */
  readonly hasRedundancyZones: boolean;
  /** Servers of a newer release wait until they can replace all voters together. */
  readonly hasUpgradeMigration: boolean;
}
