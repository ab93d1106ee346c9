import { NODE_ID, PARTIAL, ZONE } from "./cluster.ts";
import { array, boolean, choice, integer, MESSAGE, model, nullable, object, STRING, string, time } from "./schema.ts";
import { INSTANCE_FIELDS, SERVICE_NAME, STATUS_CHANGE_FIELDS, STATUSES } from "./services.ts";

const NAME = string("the node name");

const MACHINE_FIELDS = {
  name: NAME,
  id: NODE_ID,
  address: string("its address in the catalog"),
  state: choice(
    ["here", "absent", "away", "held", "critical", "unknown"],
    "in this order: connected, disconnected, restarting, suspected partition, unreachable, not known",
  ),
  server: nullable(string("the node ID of the server that its agent is connected to; null: none")),
  version: nullable(string("the release of its agent; null: not known")),
  since: nullable(time("since when it is in this state; null: not known")),
  zone: ZONE,
  maintenance: nullable(string("the reason for its maintenance; null: it is not in maintenance")),
  problems: array(
    STRING,
    "the kinds of the items of `/cluster/attention` that its agent causes, such as `machine_not_synced`",
  ),
  last_instance_of: array(
    STRING,
    "the readable services that have, or would have, no usable instance during its maintenance",
  ),
};

export const MACHINE_LIST = model("MachineList", "the machines that have a client agent", {
  machines: array(
    object("a machine", {
      ...MACHINE_FIELDS,
      instances: integer("the number of its service instances"),
      critical: integer("the number of those that are critical and not in maintenance"),
      warning: integer("the number of those with a warning"),
      services: array(STRING, "the names of its services that the token may read"),
    }),
    "sorted by name",
  ),
  ...PARTIAL,
});

export const MACHINE = model("Machine", "the machine", {
  ...MACHINE_FIELDS,
  has_agent: boolean("it has a client agent"),
  checks: array(
    object("a health check of the node", {
      id: string("the ID of the check"),
      name: string("its name"),
      status: choice(STATUSES, "its last result"),
      output: string("the output of its last result"),
    }),
    "the checks that belong to no service",
  ),
  instances: array(
    object("an instance", { service: SERVICE_NAME, ...INSTANCE_FIELDS }),
    "those that the token may read, as with `detail`",
  ),
  services_filtered: boolean(
    "the token cannot read all services, so `instances`, `last_instance_of` and `events` may be incomplete",
  ),
  events: array(
    object("a status change", { service: SERVICE_NAME, ...STATUS_CHANGE_FIELDS }),
    "the last 50, newest first",
  ),
  ...PARTIAL,
});

export const MACHINE_REMOVED = model("MachineRemoved", "the machine was removed", { message: MESSAGE, name: NAME });
