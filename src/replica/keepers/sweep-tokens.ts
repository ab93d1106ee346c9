import { ACL_LIMITS, asciiLower, type Command, type KonsulFsm, type NodeRow } from "../../fsm/index.ts";

type State = Pick<KonsulFsm, "acl" | "registry" | "stateIndex">;
type Write = (command: Command) => Promise<unknown>;

/** Deletes tokens in entries of a bounded size, one after the other. */
export async function sweepTokens({ stateIndex: seenAt }: State, all: readonly string[], write: Write): Promise<void> {
  for (let from = 0; from < all.length; from += ACL_LIMITS.sweptMax)
    await write({ kind: "acl-tokens-sweep", accessors: all.slice(from, from + ACL_LIMITS.sweptMax), seenAt });
}

/**
 * Deletes the tokens of the logins through a node that is not in the catalog. Call it when a node was removed for good,
 * and not when it has left: its workloads may still run. Its ID, if known, finds the logins under its former names.
 */
export async function revokeLoginsOf(fsm: State, node: Pick<NodeRow, "name" | "id">, write: Write): Promise<void> {
  const { acl, registry } = fsm;
  const accessors = new Set(acl.loginsByNode().get(asciiLower(node.name))).union(acl.loginsOfNodeId(node.id));
  if (accessors.size === 0 || registry.node(node.name) !== undefined) return;
  // A renamed machine keeps its ID.
  const ids = new Set(registry.nodeNames().map((name) => registry.node(name)?.id));
  ids.delete("");
  const left = [...accessors].filter((accessor) => !ids.has(acl.links(accessor).login?.nodeId ?? ""));
  await sweepTokens(fsm, left, write);
}
