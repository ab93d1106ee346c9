import type * as Api from "../../client/api-types.ts";
import type { Instance } from "./services.ts";
import { requestJson, send } from "./request.ts";

export type Machine = Api.MachineList["machines"][number];
export type MachineDetail = Omit<Api.Machine, "instances"> & {
  readonly instances: readonly (Instance & { readonly service: string })[];
};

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
  return (await requestJson<Api.MachineList>("/machines", { signal })).machines;
}

/** A node by name or address, with or without an agent. @throws RequestError `not_found` */
export async function readMachine(name: string, signal: AbortSignal): Promise<MachineDetail> {
  return requestJson<MachineDetail>(`/machines/${encodeURIComponent(name)}`, { signal });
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
