import type { Config, Finding } from "../../../config/index.ts";
import type { Membership } from "../../../raft/index.ts";

/** Settings that the cluster has outgrown: with them, empty servers could start a second one without asking a majority. */
export function bootstrapFindings(
  { isBootstrap, bootstrapExpect, joinAddresses, advertiseAddress }: Config["raft"],
  { voters }: Pick<Membership, "voters">,
): readonly Finding[] {
  const isUnasked = isBootstrap && voters.length > 1 && joinAddresses.every((one) => one === advertiseAddress);
  const isOutgrown = bootstrapExpect > 0 && bootstrapExpect * 2 <= voters.length;
  if (!isUnasked && !isOutgrown) return [];
  const [setting, value, remedy] = isUnasked
    ? ["raft.bootstrap", "set without join addresses", ""]
    : ["raft.bootstrap_expect", String(bootstrapExpect), `, set this to ${voters.length}`];
  const message =
    `is ${value}, but the cluster has ${voters.length} voters: with an empty disk and cut off from them, this server could ` +
    `start a second cluster. List all servers in raft.join_addresses${remedy}, and restart it`;
  return [{ code: "second_cluster", setting, message }];
}
