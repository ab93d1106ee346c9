import { plural, type NamedServer } from "../../base/index.ts";
import type { ClusterStatus } from "../../client/index.ts";
import { serverLabel } from "./named-servers.ts";

/** Lines that say how many voters a cluster lacks, and why each learner waits. */
export function missingVoters(
  body: Pick<ClusterStatus, "missing_voters" | "forming" | "waiting">,
  servers: readonly NamedServer[],
): readonly string[] {
  const { missing_voters: missing = 0, forming, waiting = [] } = body;
  if (missing === 0) return [];
  const count = plural(missing, "voter");
  return [
    forming === true ? `The cluster is forming: it waits for ${count} more` : `${count} missing`,
    ...waiting.map(({ id, reason }) => `  ${serverLabel(servers, id)} waits: ${reason}`),
  ];
}
