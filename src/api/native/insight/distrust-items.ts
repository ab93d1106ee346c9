import { RECOVERY_ADVICE, type ServerContext } from "../../../app/index.ts";
import { distrustedIds, needsRecovery } from "../../../cluster/index.ts";
import type { AttentionItem } from "./attention-item.ts";

/** Servers that never count again with their present data directory. */
export function distrustItems({ replica }: ServerContext): readonly AttentionItem[] {
  const { core } = replica.status();
  const isStopped = needsRecovery(core);
  return distrustedIds(core).map((id) => ({
    kind: "server_distrusted",
    level: "critical",
    subject: { server: id },
    since: undefined,
    title: `Server ${id} was rolled back to an older copy, or its disk failed`,
    text: isStopped
      ? `It does not vote, and the other voters are no quorum. To continue, ${RECOVERY_ADVICE}.`
      : "It does not vote. Unless it repairs itself, restart it with an empty data directory.",
    command: isStopped ? "konsul recover --from DATA_DIR" : null,
  }));
}
