import { array, boolean, choice, integer, MESSAGE, model, nullable, object, string, STRING, time } from "./schema.ts";

const NAME = string("the other datacenter's name, in lower case");
const WARNINGS = array(STRING, "what may keep the link from working, or makes it insecure");

export const DATACENTER = model("Datacenter", "a linked or invited datacenter", {
  name: NAME,
  state: choice(
    ["up", "degraded", "down", "connecting", "invited"],
    "`degraded`: only some of this cluster's servers reach it, or its token was deleted here; `invited`: there is only an invitation",
  ),
  stale: boolean("all of its servers that respond have an old state, as after the loss of its quorum"),
  round_trip_ms: nullable(integer("of the last poll; null: it failed")),
  error: string("why it is down or degraded, with the remedy; otherwise empty"),
  failing_servers: array(STRING, "the names of this cluster's servers that do not reach it"),
  addresses: array(STRING, "the addresses of its API"),
  failed_addresses: array(STRING, "those of them that failed the last poll of the server that responds"),
  authorities: array(STRING, "the CAs that verify its certificates; empty: the system's"),
  invitation_expires_at: nullable(time("of an unused invitation; null: there is none")),
});

export const DATACENTER_LIST = model("DatacenterList", "the links of this cluster", {
  datacenter: string("this datacenter's name"),
  datacenters: array(DATACENTER, "sorted by name"),
});

export const INVITED = object("the invitation", {
  name: NAME,
  invitation: string("a secret, which works once"),
  expires_at: time("the end of its validity"),
  warnings: WARNINGS,
});

export const LINKED = object("the link was made", { message: MESSAGE, name: NAME, warnings: WARNINGS });

export const UNLINKED = object("the link has ended", {
  message: MESSAGE,
  name: NAME,
  warnings: array(STRING, "the prepared queries that lose a failover target"),
});
