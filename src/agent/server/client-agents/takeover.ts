import {
  healthCheck,
  nodeInput,
  registration,
  type RegistryQueries,
  type RegistryRegister,
} from "../../../fsm/index.ts";
import type { Judge } from "./node-writes.ts";

/**
 * Whether a client agent may take over a node that no client agent keeps, such as that of an external service. The
 * node's traffic would go to the agent, so its join token is not enough: for each service on the node, one of its ACL
 * tokens, or the anonymous one, must be allowed to register it. A node without services needs the permission to write
 * the node. Rejects while the permissions of a token are unknown.
 */
export async function mayTakeOver(
  registry: RegistryQueries,
  name: string,
  { secrets, judge }: { readonly secrets: Iterable<string>; readonly judge: Judge },
): Promise<boolean> {
  const tokens = [...new Set(["", ...secrets])];
  const isAllowed = async (command: RegistryRegister): Promise<boolean> => {
    for (const secret of tokens) if ((await judge(secret, command)) === undefined) return true;
    return false;
  };
  const services = new Map(registry.instancesOn(name).map(({ instance }) => [instance.service, instance]));
  const parts =
    services.size === 0 ? [{ checks: [healthCheck("passing")] }] : services.values().map((service) => ({ service }));
  for (const part of parts) if (!(await isAllowed(registration(nodeInput(name), part)))) return false;
  return true;
}
