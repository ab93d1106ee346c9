import { isIP } from "node:net";
import { defaultPortOf } from "../../../base/index.ts";
import {
  instanceInput,
  isFolderName,
  pairsOf,
  type CheckInput,
  type InstanceInput,
  type NodeInput,
} from "../../../fsm/index.ts";
import { badRequest } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { readAgentCheck } from "./read-check.ts";

const META_PAIRS_MAX = 64;
const META_KEY = /^(?!consul-)[A-Za-z0-9_-]{1,128}$/;
const META_VALUE_MAX = 512;
/** Stored and returned unchanged. Konsul interprets only `Ports`, for the default port. */
const EXTRA = ["Kind", "Proxy", "Connect", "Ports", "SocketPath", "Locality"] as const;

const FIELDS = `${EXTRA.join(" ")} ID Address Port Tags Meta TaggedAddresses Weights EnableTagOverride
  PeerName Datacenter ContentHash MigratedFrom`;
const AGENT_SERVICE_FIELDS = `${FIELDS} Name Token Check Checks`;
export const CATALOG_SERVICE_FIELDS = `${FIELDS} Service LocallyRegisteredAsSidecar`;

/** @throws ConsulError */
export function metaOf(fields: Fields, name: string): Readonly<Record<string, string>> {
  const meta = fields.stringMap(name);
  const pairs = Object.entries(meta);
  if (pairs.length > META_PAIRS_MAX) {
    throw badRequest(`Invalid Service Meta: Node metadata cannot contain more than ${META_PAIRS_MAX} key/value pairs`);
  }
  const wrong = pairs.find(([key, value]) => !META_KEY.test(key) || value.length > META_VALUE_MAX);
  if (wrong !== undefined) {
    throw badRequest(
      `Invalid Service Meta: Couldn't load metadata pair ('${wrong[0]}'): keys have 1 to 128 of the characters A-Z a-z 0-9 _ - and do not begin with consul-, values up to ${META_VALUE_MAX}`,
    );
  }
  return meta;
}

function weightsOf(fields: Fields): InstanceInput["weights"] {
  const weights = fields.object("Weights");
  // Consul's manual also lists `Critical`, which has no effect.
  weights?.allowOnly("Passing Warning Critical");
  const passing = weights?.number("Passing") ?? 0;
  const warning = weights?.number("Warning") ?? 0;
  if (passing < 0 || warning < 0 || passing > 65_535 || warning > 65_535)
    throw badRequest("Invalid Weights: each must be from 0 to 65535");
  // Go clients send two zeros for weights that are not set.
  const isUnset = passing === 0 && warning === 0 && weights?.has("Passing") === weights?.has("Warning");
  if (!isUnset && passing === 0 && weights?.has("Passing") === true)
    throw badRequest("Invalid Weights: Passing must be greater than 0");
  return isUnset ? { passing: 1, warning: 1 } : { passing: Math.max(1, passing), warning };
}

/** `family`: 4 or 6 to add the `lan_ipv*` and `wan_ipv*` tagged addresses, as an agent does; otherwise 0. */
function addressesOf(
  fields: Fields,
  family: number,
  { address, port }: Pick<InstanceInput, "address" | "port">,
): InstanceInput["taggedAddresses"] {
  const added = family === 0 ? [] : [`lan_ipv${family}`, `wan_ipv${family}`];
  const all = new Map(added.map((kind) => [kind, { kind, address, port }]));
  const given = fields.value("TaggedAddresses");
  for (const kind of Object.keys(typeof given === "object" && given !== null ? given : {})) {
    const one = fields.object("TaggedAddresses")?.object(kind);
    one?.allowOnly("Address Port");
    if (one !== undefined) all.set(kind, { kind, address: one.text("Address"), port: one.number("Port") });
  }
  return [...all.values()].toSorted((a, b) => (a.kind < b.kind ? -1 : 1));
}

function extraText(fields: Fields): string {
  const extra: Record<string, unknown> = {};
  for (const name of EXTRA) {
    const value = fields.value(name);
    const isEmpty =
      value === undefined ||
      value === "" ||
      (typeof value === "object" && value !== null && Object.keys(value).length === 0);
    if (!isEmpty) extra[name] = value;
  }
  return Object.keys(extra).length === 0 ? "" : JSON.stringify(extra);
}

/** The ID appears in this API's URL paths, and the name in the native API's. @throws ConsulError */
export function rejectDotNames({ id, service }: Pick<InstanceInput, "id" | "service">): void {
  if (isFolderName(id) || isFolderName(service))
    throw badRequest('Invalid service name or ID: "." and ".." cannot be used in a URL path');
}

/** Reads the service of an agent or catalog registration. @throws ConsulError */
export function readInstance(fields: Fields, origin: "agent" | "catalog"): InstanceInput {
  const isAgent = origin === "agent";
  fields.rejectUnknown(isAgent ? AGENT_SERVICE_FIELDS : CATALOG_SERVICE_FIELDS);
  const service = fields.newName(isAgent ? "Name" : "Service");
  if (service === "") throw badRequest("Missing service name");
  const id = fields.newName("ID") || service;
  rejectDotNames({ id, service });
  const address = fields.text("Address");
  if (["0.0.0.0", "::", "[::]"].includes(address)) throw badRequest("Invalid service address");
  const port = fields.number("Port") || defaultPortOf({ Ports: fields.value("Ports") });
  if (port < 0 || port > 65_535) throw badRequest(`Invalid service port: ${port}`);
  return instanceInput(service, {
    id,
    address,
    port,
    tags: fields.strings("Tags"),
    meta: pairsOf(metaOf(fields, "Meta")),
    taggedAddresses: addressesOf(fields, isAgent ? isIP(address) : 0, { address, port }),
    weights: weightsOf(fields),
    enableTagOverride: fields.boolean("EnableTagOverride"),
    origin,
    extra: extraText(fields),
  });
}

/** A service with its checks. */
export interface ReadService {
  readonly service: InstanceInput;
  readonly checks: readonly CheckInput[];
}

/** Reads an agent service, and its sidecar proxy if it has one. @throws ConsulError */
export function readServices(fields: Fields): readonly ReadService[] {
  const service = readInstance(fields, "agent");
  const own = { service, checks: readServiceChecks(fields, service) };
  const sidecar = fields.object("Connect")?.object("SidecarService");
  if (sidecar === undefined) return [own];
  sidecar.rejectUnknown(AGENT_SERVICE_FIELDS);
  const beside = {
    ...service,
    id: `${service.id}-sidecar-proxy`,
    service: sidecar.newName("Name") || `${service.service}-sidecar-proxy`,
    port: sidecar.number("Port"),
    extra: JSON.stringify({ Kind: "connect-proxy" }),
  };
  rejectDotNames(beside);
  return [own, { service: beside, checks: readServiceChecks(sidecar, beside) }];
}

function readServiceChecks(fields: Fields, { id, service }: InstanceInput): readonly CheckInput[] {
  // As in Consul, an empty object is no check.
  const single = fields.object("Check")?.isEmpty === true ? undefined : fields.object("Check");
  const all = [...(single === undefined ? [] : [single]), ...fields.objects("Checks")];
  return all.map((check, at) =>
    readAgentCheck(check, {
      id:
        check.newName("CheckID") ||
        check.newName("ID") ||
        (all.length === 1 ? `service:${id}` : `service:${id}:${at + 1}`),
      name: check.newName("Name") || `Service '${service}' check`,
      serviceId: id,
    }),
  );
}

/** Reads the node of a catalog registration. @throws ConsulError */
export function readNode(fields: Fields, metaField: "Meta" | "NodeMeta"): NodeInput {
  return {
    name: fields.newName("Node"),
    id: fields.newName("ID").toLowerCase(),
    address: fields.text("Address"),
    taggedAddresses: pairsOf(fields.stringMap("TaggedAddresses")),
    meta: pairsOf(fields.stringMap(metaField)),
    kind: "registered",
    extra: "",
  };
}
