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
  /** The reason of its maintenance. Null: it is in none. */
  maintenance: or(nullable(text), null),
};
const MACHINES = object({
  machines: list(object({ ...FIELDS, instances: number, services: or(list(text), []) })),
});
export type Machine = ReturnType<typeof MACHINES>["machines"][number];

/** Machines with an agent that is no server. */
export async function readMachines(signal: AbortSignal): Promise<readonly Machine[]> {
  return (await requestJson("/machines", MACHINES, { signal })).machines;
}

const MACHINE = object({
  ...FIELDS,
  has_agent: flag,
  /** Of the machine itself. */
  checks: list(object({ id: text, name: text, status: text, output: text })),
  instances: list((value, at) => ({ ...INSTANCE(value, at), ...object({ service: text })(value, at) })),
  events: EVENTS,
});
export type MachineDetail = ReturnType<typeof MACHINE>;

/** A machine by its name or its address, also one without an agent. @throws Problem `not_found` */
export async function readMachine(name: string, signal: AbortSignal): Promise<MachineDetail> {
  return requestJson(`/machines/${encodeURIComponent(name)}`, MACHINE, { signal });
}

const MAINTENANCE = "_node_maintenance";

/** Takes all that runs on a machine out with a reason, or back in without one. */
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
