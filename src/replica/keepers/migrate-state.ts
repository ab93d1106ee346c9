import { commandSince, type Command, type KonsulFsm } from "../../fsm/index.ts";

interface Options {
  readonly fsm: Pick<KonsulFsm, "acl" | "registry">;
  readonly clusterVersion: () => number;
  readonly write: (command: Command) => Promise<unknown>;
}

/** On the leader: writes the one-time state migrations that the current cluster version allows. */
export async function migrateState(options: Options): Promise<void> {
  for (const command of dueMigrations(options)) await options.write(command);
}

export function dueMigrations({ fsm, clusterVersion }: Options): readonly Command[] {
  const missing = [
    ...(fsm.registry.isConverted ? [] : (["registry-convert"] as const)),
    ...(fsm.acl.isIndexKept ? [] : (["acl-index-keep"] as const)),
  ];
  return missing.filter((kind) => clusterVersion() >= commandSince(kind)).map((kind) => ({ kind }));
}
