// A check is registered and read without any permission on its target, so its output tells only the target's status.
import type { CheckRow, RegistryQueries, SessionQueries } from "../fsm/index.ts";
import type { ProbeResult } from "./probe-result.ts";

/** The result of an alias check: the worst status among the checks of another service or of a node. */
export function aliasResult(registry: Pick<RegistryQueries, "instanceOn" | "checksOn">, row: CheckRow): ProbeResult {
  const { target, aliasNode } = row.definition;
  const node = aliasNode === "" ? row.node : aliasNode;
  const checks =
    target === ""
      ? registry.checksOn(node).filter(({ service }) => service === "")
      : registry.instanceOn(node, target)?.checks;
  if (checks === undefined)
    return { status: "critical", output: `Service ${target} could not be found on node ${node}` };
  // An alias of its own service or node must not count itself, or it would stay critical forever.
  const others = checks.filter(({ id, definition }) => id !== row.id && definition.kind !== "alias");
  const worst = others.find(({ status }) => status === "critical") ?? others.find(({ status }) => status === "warning");
  if (worst === undefined) return { status: "passing", output: "All checks passing." };
  const owner = target === "" ? `node ${node}` : `service ${target} on node ${node}`;
  return { status: worst.status, output: `Aliased check failing: a check of ${owner} is ${worst.status}` };
}

/** The result of a check that follows a session: it passes while its node has a session of that name. */
export function sessionResult(sessions: Pick<SessionQueries, "on">, { node, definition }: CheckRow): ProbeResult {
  const { target } = definition;
  const found = sessions.on(node).find(({ row }) => row.name === target);
  return found === undefined
    ? { status: "critical", output: `There is no session '${target}' on node ${node}` }
    : { status: "passing", output: `Session '${target}' in force` };
}
