import { plural } from "../../base/index.ts";
import type { ClusterStatus } from "../../client/index.ts";
import { text } from "../terminal/output.ts";

/** The voters of the cluster's status, as the leader sees them. */
export function voterHealth(status: ClusterStatus): string {
  const { voters, healthy_voters: healthy, failure_tolerance: tolerance } = status;
  return `${text(healthy)} of ${plural(voters, "voter")} healthy; failure tolerance ${text(tolerance)}`;
}
