import { plural, rowsOf } from "../terminal/output.ts";
import { namedServers, serverLabel } from "./named-servers.ts";

/** Lines that say how many voters a cluster lacks, and why each learner waits. */
export function missingVoters(
  body: Readonly<Record<string, unknown>>,
  servers = namedServers(body["nodes"]),
): readonly string[] {
  const { missing_voters: missing = 0, forming, waiting } = body;
  if (missing === 0) return [];
  const count = plural(missing, "voter");
  return [
    forming === true ? `The cluster is forming: it waits for ${count} more` : `${count} missing`,
    ...rowsOf(waiting, ["id", "reason"]).map(([id, reason = ""]) => `  ${serverLabel(servers, id)} waits: ${reason}`),
  ];
}
