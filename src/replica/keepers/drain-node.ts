import type { Command, KonsulFsm } from "../../fsm/index.ts";

/** The most instances that one entry deregisters, since applying it blocks every server. */
const AT_ONCE = 1000;

/** Call this before removing a node. If it has too many instances for one entry, deregisters each in its own entry. */
export async function drainLargeNode(
  { registry }: Pick<KonsulFsm, "registry">,
  node: string,
  write: (command: Command) => Promise<unknown>,
): Promise<void> {
  const instances = registry.instancesOn(node);
  // Some instances outlive the node of a server.
  if (instances.length <= AT_ONCE || registry.node(node)?.kind === "server") return;
  for (let from = 0; from < instances.length; from += AT_ONCE) {
    const part = instances.slice(from, from + AT_ONCE);
    await Promise.all(
      part.map(async ({ instance }) => write({ kind: "registry-deregister", node, serviceId: instance.id })),
    );
  }
}
