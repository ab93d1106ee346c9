import { WRITE_INDEX } from "./keys.ts";
import {
  array,
  boolean,
  choice,
  integer,
  map,
  MESSAGE,
  model,
  nullable,
  object,
  optional,
  STRING,
  string,
  time,
  tuple,
} from "./schema.ts";

export const STATUSES = ["passing", "warning", "critical"] as const;
export const CONDITIONS = [...STATUSES, "maintenance"] as const;

export const SERVICE_NAME = string("the name of the service");
export const INSTANCE_ID = string("the ID of the instance");

export const TIMELINE = {
  title: "Timeline",
  ...array(
    tuple(),
    "the last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one",
  ),
};

const CHECK = model("Check", "a health check of an instance", {
  id: string("`service:NAME:INSTANCE`, followed by the check's name if Konsul runs it"),
  name: string("the name of the check; `ttl` or `reported` if the application reports the status"),
  service: SERVICE_NAME,
  instance: INSTANCE_ID,
  status: choice(STATUSES, "the last result"),
  output: string("the output of the last result"),
  ...optional({
    http: string("the URL of an HTTP check"),
    tcp: string("the address of a TCP check"),
    interval: string("the duration between two runs"),
    timeout: string("the time limit of a run"),
    success_threshold: integer("consecutive successes until it is passing"),
    failure_threshold: integer("consecutive failures until it is critical"),
  }),
});

export const INSTANCE_FIELDS = {
  id: INSTANCE_ID,
  address: string("its host name or IP address"),
  port: integer("its port"),
  tags: array(STRING, "its tags"),
  meta: map(STRING, "its metadata"),
  weight: integer("its weight for load balancing"),
  ttl: nullable(string("it is critical after this duration without a heartbeat; null: it needs none")),
  status: choice(CONDITIONS, "the worst status of its checks; `maintenance` only with `detail`, otherwise `critical`"),
  checks: array(CHECK, "its health checks"),
  create_index: integer("the index of its first registration"),
  modify_index: integer("the index of its last change; use it as `cas`"),
  "since?": nullable(time("with `detail`: since when it has this status; null: not known")),
  "day?": TIMELINE,
  "machine?": string("with `detail` or `id`: the node that it is registered on"),
  "confirmed?": boolean(
    "with `id`, at its own client agent: the servers have its state, and its checks have passed since its last registration",
  ),
  "node_unreachable_since?": time(
    "with `detail`: since when that node is unreachable; its checks keep their last result",
  ),
};

const INSTANCE = model("ServiceInstance", "an instance of a service", INSTANCE_FIELDS);

export const STATUS_CHANGE_FIELDS = {
  time: time("the time of the change"),
  instance: INSTANCE_ID,
  from: choice(CONDITIONS, "the status before"),
  to: choice(CONDITIONS, "the status after"),
  output: string("the first line of the check's output"),
};

export const SERVICE = model("Service", "the instances of the service", {
  name: SERVICE_NAME,
  instances: array(INSTANCE, "the instances that match the filters"),
  "events?": array(object("a status change", STATUS_CHANGE_FIELDS), "with `detail`: the last 50, newest first"),
});

const SERVICE_SUMMARY = model("ServiceSummary", "a service with the number of its instances", {
  name: SERVICE_NAME,
  instances: integer("the number of instances"),
  passing: integer("the number of passing instances"),
  tags: array(STRING, "the tags of all instances"),
  ...optional({
    status: choice(CONDITIONS, "with `detail`: the worst status of its instances"),
    state: choice(
      ["passing", "warning", "maintenance", "hurt", "down"],
      "with `detail`: as `status`, but `critical` is `hurt` (degraded) or `down` (no usable instance)",
    ),
    since: nullable(time("with `detail`: since when it has this status; null: no change is known")),
    output: string("with `detail`: the first line of the worst check's output"),
    day: TIMELINE,
  }),
});

export const SERVICE_LIST = model("ServiceList", "the services", {
  services: array(SERVICE_SUMMARY, "sorted by name"),
});

export const SERVICE_HEALTH = model("ServiceHealth", "the instances of the service, and their checks", {
  name: SERVICE_NAME,
  instances: array(INSTANCE, "the instances that match the filters"),
  checks: array(CHECK, "the checks of these instances"),
});

export const CHECK_LIST = model("CheckList", "the checks", { checks: array(CHECK, "sorted by service") });

const AGENT_NODE = string("the node, if the instance is registered at a client agent");
const ON_NODE = object("an instance", { id: INSTANCE_ID, node: string("the node that it is registered on") });

export const REGISTERED = model("Registered", "the instance was registered", {
  message: MESSAGE,
  name: SERVICE_NAME,
  id: INSTANCE_ID,
  address: string("the address of the instance; empty if it follows the address of a client agent's node"),
  modify_index: integer("the index of the instance's last change"),
  "node?": AGENT_NODE,
});

export const DEREGISTERED = model("Deregistered", "the instances were deregistered", {
  message: MESSAGE,
  name: SERVICE_NAME,
  count: integer("the number of removed instances"),
  modify_index: WRITE_INDEX,
  "instances?": array(ON_NODE, "with `detail` or `dry_run`: those instances; missing if they changed meanwhile"),
  "spared?": array(ON_NODE, "with `detail` or `dry_run`: the instances of other running client agents, which stay"),
});

export const HEARTBEAT_RECEIVED = model("HeartbeatReceived", "the TTL was renewed", {
  message: MESSAGE,
  name: SERVICE_NAME,
  id: INSTANCE_ID,
  status: choice(STATUSES, "the status of the instance's own check"),
  "node?": AGENT_NODE,
});

export const CHECK_UPDATED = model("CheckUpdated", "the status was stored", {
  message: MESSAGE,
  id: string("the ID of the check"),
  status: choice(STATUSES, "its new status"),
});

export const MAINTENANCE_SET = model("MaintenanceSet", "maintenance mode was enabled or disabled", {
  message: MESSAGE,
  name: SERVICE_NAME,
  id: INSTANCE_ID,
  "node?": string("the node of the instance"),
});

export const INSTANCE_SEARCH = model("InstanceSearch", "the matches", {
  instances: array(
    object("a matching instance", {
      service: SERVICE_NAME,
      id: INSTANCE_ID,
      address: string("its address and port"),
      status: choice(STATUSES, "the worst status of its checks"),
    }),
    "the first 50, exact matches first",
  ),
  count: integer("the number of all matches"),
  "services?": array(
    SERVICE_NAME,
    "all services that have an instance with a matching address, or with `words` any matching instance",
  ),
});
