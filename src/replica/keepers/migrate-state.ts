import { commandSince, type Command, type KonsulFsm } from "../../fsm/index.ts";

interface Options {
  readonly fsm: Pick<KonsulFsm, "acl" | "registry">;
  readonly clusterVersion: () => number;
  readonly write: (command: Command) => Promise<unknown>;
}

/** On the leader: writes the one-time state migrations that the current cluster version allows. */
export async function migrateState({ fsm, clusterVersion, write }: Options): Promise<void> {
  const missing = [
    ...(fsm.registry.isConverted ? [] : (["registry-convert"] as const)),
    ...(fsm.acl.isIndexKept ? [] : (["acl-index-keep"] as const)),
  ];
  for (const kind of missing) if (clusterVersion() >= commandSince(kind)) await write({ kind });
}
