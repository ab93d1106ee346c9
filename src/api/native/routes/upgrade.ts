import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { ApiError, notLeaderError, serverLabel, throwUnlessDone, type Context } from "../../../app/index.ts";
import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN, VERSION } from "../../../base/index.ts";
import { CLUSTER_READ } from "../permissions.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { UPGRADE_FINALIZED, UPGRADE_STATUS } from "../schemas/cluster.ts";

export function upgradeRoutes(router: Router): void {
  router
    .get("/cluster/upgrade", upgradeStatus, {
      needs: CLUSTER_READ,
      summary: "Reports the cluster version, and the versions that each server runs and supports",
      query: "any",
      responses: { 200: UPGRADE_STATUS },
    })
    .post("/cluster/upgrade/finalize", finalizeUpgrade, {
      needs: CLUSTER_ADMIN,
      summary: "Raises the cluster version to the highest that all servers support. You cannot downgrade afterwards",
      responses: {
        200: UPGRADE_FINALIZED,
        ...WRITE_FAILURES,
        409: "a server does not support it, or is not connected",
      },
    });
}

interface VersionStatus {
  readonly current: number;
  /** The highest version that all members support. */
  readonly reachable: number;
  /** Members that support a lower version than other members. */
  readonly behind: readonly string[];
}

/**
 * The members with the release that each runs now, as far as this node knows. After an upgrade, their member records
 * show the old release for up to a second.
 */
export function runningMembers({ replica }: Context) {
  const { core, self } = replica.status();
  const running = new Map(core.peers.flatMap((peer) => (peer.isConnected ? [[peer.key, peer] as const] : [])));
  return [...core.membership.members].map(([key, member]) => {
    const own = { version: VERSION, commandVersion: CLUSTER_VERSION_MAX };
    const { version, commandVersion } = key === self ? own : (running.get(key) ?? member);
    return { key, member: { ...member, version, commandVersion } };
  });
}

function versionStatus(context: Context): VersionStatus {
  const { membership } = context.replica.status().core;
  const members = runningMembers(context).map(({ member }) => member);
  const known = members.map(({ commandVersion }) => commandVersion);
  const best = Math.max(...known);
  const behind = members
    .filter(({ commandVersion }) => commandVersion < best)
    .map(
      ({ id, version, commandVersion }) =>
        `${serverLabel(membership, id)} with release ${version} supports at most ${commandVersion}`,
    );
  return { current: membership.clusterVersion, reachable: Math.min(...known), behind };
}

function upgradeStatus(context: Context, { respond }: Call<typeof UPGRADE_STATUS>): Response {
  const { current, reachable, behind } = versionStatus(context);
  const { membership } = context.replica.status().core;
  return respond.json({
    cluster_version: current,
    /** The version that `finalize` would set. */
    next_version: reachable > current ? reachable : null,
    behind,
    members: runningMembers(context).map(({ key, member: { id, name, version, commandVersion } }) => ({
      id,
      name,
      version,
      voter: membership.voters.includes(key),
      cluster_versions: { min: CLUSTER_VERSION_MIN, max: commandVersion },
    })),
  });
}

/** Raises the cluster version to the highest one that all members support. Older releases can never join again. */
async function finalizeUpgrade(context: Context, { respond }: Call<typeof UPGRADE_FINALIZED>): Promise<Response> {
  if (context.replica.status().core.role !== "leader") throw notLeaderError(context);
  const { current, reachable, behind } = versionStatus(context);
  if (reachable <= current) {
    if (behind.length === 0) return respond.json({ message: "Nothing to raise", cluster_version: current });
    const why = `Nothing was raised: ${behind.join(", ")}. Upgrade or remove it first`;
    throw new ApiError("conflict", why, { fields: { reason: "unsupported-version" } });
  }
  const outcome = await context.replica.change([
    ...runningMembers(context).map(({ member }) => ({ kind: "update", member }) as const),
    { kind: "raise-version", version: reachable },
  ]);
  throwUnlessDone(outcome, "The cluster version was not raised");
  context.logger.warn("The cluster version was raised: older releases can no longer join", {
    cluster_version: reachable,
    request_id: respond.requestId,
  });
  return respond.json({ message: "Raised", cluster_version: reachable });
}
