import type { HealthReport, ServerContext } from "../../../app/index.ts";
import { SERF_HEALTH } from "../../../fsm/index.ts";
import { nameList, type AttentionItem } from "./attention-item.ts";

/** The predicate for one machine, and for several. */
const TITLES: Readonly<Record<string, readonly [one: string, more: string]>> = {
  machine_name_taken: ["has a duplicate node name", "have duplicate node names"],
  machine_not_listed: ["is not in the catalog", "are not in the catalog"],
  machine_not_synced: ["is not in sync with the catalog", "are not in sync with the catalog"],
  machine_disk: ["cannot write to its disk", "cannot write to their disks"],
  reload_rejected: ["has rejected a reload", "have rejected a reload"],
  audit_failing: ["cannot write its audit log", "cannot write their audit logs"],
  certificate_ends: ["needs a new certificate", "need a new certificate"],
  machine_too_old: [
    "runs too old a release for its local cache, and forwards all requests",
    "run too old a release for their local cache, and forward all requests",
  ],
};
const OTHER = ["reports a problem", "report a problem"] as const;

const HIDDEN = "the agent's log names the services and the cause.";

/** Unreachable machines, and client agents that report a problem. `seesServices`: the caller may read all services. */
export function* machineItems(
  { machines, replica, insight }: Pick<ServerContext, "machines" | "replica" | "insight">,
  { incidents }: HealthReport,
  seesServices: boolean,
): IterableIterator<AttentionItem> {
  const { held, critical: dead } = machines.silent();
  const explained = new Set(incidents.filter(({ kind }) => kind === "machine").map(({ sign }) => sign));
  if (held.length > 0) {
    yield {
      kind: "machines_held",
      level: "critical",
      subject: {},
      since: undefined,
      title: `Suspected partition: ${counted(held)} disconnected`,
      text: `Their instances keep their status for now: ${nameList(held)}. Check the network between them and the servers.`,
      command: "konsul machine list",
    };
  }
  if (dead.length > 0) {
    yield {
      kind: "machine_silent",
      level: "warning",
      subject: {},
      since: firstFailure({ replica, insight }, dead),
      in_incident: dead.every((name) => explained.has(name)),
      title: `${counted(dead)} unreachable`,
      text: `All instances are critical on ${nameList(dead)}.`,
      command: "konsul machine list",
    };
  }
  for (const [kind, found] of Map.groupBy(machines.troubles, (trouble) => trouble.kind)) {
    const names = [...new Set(found.map(({ name }) => name))];
    const [one, more] = TITLES[kind] ?? OTHER;
    yield {
      kind,
      level: "warning",
      subject: {},
      since: undefined,
      title: names.length === 1 ? `1 machine ${one}` : `${names.length} machines ${more}`,
      text: `${nameList(names)}: ${kind === "machine_not_synced" && !seesServices ? HIDDEN : (found[0]?.text ?? "")}`,
      command: null,
    };
  }
}

/** When the first of the nodes became unreachable, in Unix ms. */
export function firstFailure(
  { replica: { fsm }, insight }: Pick<ServerContext, "replica" | "insight">,
  nodes: readonly string[],
): number | undefined {
  const times = nodes.flatMap((node) => fsm.registry.checkOn(node, SERF_HEALTH)?.statusAt ?? []);
  return times.length === 0 ? undefined : insight.dates.dateOf(times.reduce((a, b) => Math.min(a, b)));
}

function counted({ length }: readonly string[]): string {
  return length === 1 ? "1 machine is" : `${length} machines are`;
}
