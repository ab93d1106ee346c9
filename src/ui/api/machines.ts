import { flag, list, nullable, number, object, or, text } from "./decode.ts";
import { requestJson, send } from "./request.ts";
import { EVENTS, INSTANCE } from "./services.ts";

const FIELDS = {
  name: text,
  address: text,
  /** `here`, `absent`, `away`, `held`, `critical` or `unknown`. */
  state: text,
  server: nullable(text),
  version: nullable(text),
  since: nullable(text),
  zone: or(nullable(text), null),
  /** The reason for its maintenance. Null: it is not in maintenance. */
  maintenance: or(nullable(text), null),
  /** Services that have no usable instance while this node is in maintenance. */
  last_instance_of: or(list(text), []),
};
const MACHINES = object({
  machines: list(
    object({
      ...FIELDS,
      instances: number,
      critical: or(number, 0),
      warning: or(number, 0),
      services: or(list(text), []),
    }),
  ),
});
export type Machine = ReturnType<typeof MACHINES>["machines"][number];

const STATE_LABELS: Readonly<Record<string, string>> = {
  here: "connected",
  absent: "disconnected",
  away: "restarting",
  held: "suspected partition",
  critical: "unreachable",
};

export function stateLabel({ state }: Pick<Machine, "state">): string {
  return STATE_LABELS[state] ?? state;
}

export function isUnreachable({ state }: Pick<Machine, "state">): boolean {
  return ["critical", "held", "absent"].includes(state);
}

/** The hosts of client agents. */
export async function readMachines(signal: AbortSignal): Promise<readonly Machine[]> {
  return (await requestJson("/machines", MACHINES, { signal })).machines;
}

const MACHINE = object({
  ...FIELDS,
  has_agent: flag,
  /** Node-level checks. */
  checks: list(object({ id: text, name: text, status: text, output: text })),
  instances: list((value, at) => ({ ...INSTANCE(value, at), ...object({ service: text })(value, at) })),
  /** The token cannot read all services, so the lists may be incomplete. */
  services_filtered: or(flag, false),
  events: EVENTS,
});
export type MachineDetail = ReturnType<typeof MACHINE>;

/** A node by name or address, with or without an agent. @throws RequestError `not_found` */
export async function readMachine(name: string, signal: AbortSignal): Promise<MachineDetail> {
  return requestJson(`/machines/${encodeURIComponent(name)}`, MACHINE, { signal });
}

const MAINTENANCE = "_node_maintenance";

/** Starts a node's maintenance with a reason, or ends it without one. */
export async function setMachineMaintenance(machine: string, reason: string | undefined): Promise<void> {
  const check = {
    CheckID: MAINTENANCE,
    Name: "Node Maintenance Mode",
    Type: "maintenance",
    Status: "critical",
    Notes: reason,
  };
  await (reason === undefined
    ? send("/v1/catalog/deregister", { method: "PUT", json: { Node: machine, CheckID: MAINTENANCE } })
    : send("/v1/catalog/register", { method: "PUT", json: { Node: machine, SkipNodeUpdate: true, Check: check } }));
}
