// The checks of a copied service. One that Konsul's servers cannot run becomes a stand-in: a TTL check with the status
// that it has in Consul.
import type { Check, Service, SourceNode } from "./catalog-types.ts";

/** The application must register its service in Konsul within this time. */
export const STAND_IN_TTL = "24h";

/** The output of a copied check until it gets a result in Konsul. */
const COPIED_OUTPUT = "Status copied by konsul migrate";

/** The fields that hold the target of a check that a server can run. */
const TARGETS = ["HTTP", "TCP", "UDP", "GRPC", "H2PING"];
/** On a server, these names would mean the server. */
const LOOPBACK = /^(?:\w+:\/\/)?(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\])?(?:[:/]|$)/i;

export function isRunnable({ Definition = {} }: Check): boolean {
  const target = TARGETS.map((field) => Definition[field]).find((one) => typeof one === "string" && one !== "");
  return typeof target === "string" && !LOOPBACK.test(target);
}

export function isServiceMaintenance({ CheckID }: Check): boolean {
  return CheckID.startsWith("_service_maintenance:");
}

/** Whether the application already sends its heartbeats to this stand-in. */
export function isReportedTo({ Type, Status, Output, ServiceID }: Check): boolean {
  return Type === "ttl" && ServiceID !== "" && Status !== "critical" && Output !== COPIED_OUTPUT;
}

/** The copy is not on its node, so the node's worst failing check, if any, becomes a check of the service. */
export function nodeCheckOf({ checks }: SourceNode, { ID }: Service): readonly Check[] {
  const ofNode = checks.filter(({ ServiceID }) => ServiceID === "");
  const worst = ofNode.find(({ Status }) => Status === "critical") ?? ofNode.find(({ Status }) => Status === "warning");
  return worst === undefined ? [] : [{ ...worst, CheckID: `service:${ID}:node`, Definition: {} }];
}

/** The body of an agent registration. */
export function registrationOf({ Service: Name, ...fields }: Service, checks: readonly Check[]): object {
  const Checks = checks.map((check) => ({
    CheckID: check.CheckID,
    Name: check.Name,
    Notes: check.Notes,
    Status: check.Status,
    ...(isRunnable(check) ? check.Definition : { TTL: STAND_IN_TTL }),
  }));
  return { ...fields, MigratedFrom: undefined, Name, Checks };
}
