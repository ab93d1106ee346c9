import { toFields } from "../../agent-api/json-record.ts";
import { toEntry } from "../../../bulk/entry.ts";
import { compareStrings, fromBytes } from "../go-strings.ts";
import { Dict, int, stringList, Struct, texts } from "../values.ts";

/** Catalog and key-value records, with the fields and order of consul-template. */
type Fields = Readonly<Record<string, unknown>>;

export function stringField(fields: Fields, name: string): string {
  const value = fields[name];
  return typeof value === "string" ? value : "";
}

function intIn(fields: Fields, name: string, type: "int" | "uint64" = "int"): unknown {
  const value = fields[name];
  return int(typeof value === "number" ? value : 0, type);
}

function mapIn(fields: Fields, name: string): Dict {
  const map = fields[name] ?? undefined;
  return texts(map && Object.entries(toFields(map)).map(([key, value]) => [key, String(value)]));
}

function tagsIn(value: unknown): readonly string[] {
  return stringList(Array.isArray(value) ? value.map(String).toSorted(compareStrings) : []);
}

function rowsIn(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map(toFields) : [];
}

/** A key with its value. `Key` is what follows the prefix. */
export function pair(row: Fields, prefix: string): Struct {
  const [path, base64] = [stringField(row, "key"), row["value_base64"]];
  return new Struct("dependency.KeyPair", {
    Path: path,
    Key: path.slice(prefix.length).replace(/^\/+/, ""),
    Value: typeof base64 === "string" ? fromBytes(Buffer.from(base64, "base64")) : stringField(row, "value"),
    CreateIndex: intIn(row, "create_index", "uint64"),
    ModifyIndex: intIn(row, "modify_index", "uint64"),
    LockIndex: intIn(row, "lock_index", "uint64"),
    Flags: int(BigInt(toEntry(row).flags), "uint64"),
    Session: stringField(row, "session"),
  });
}

/** An instance of a service, with its node and checks. */
export function healthService(row: Fields): Struct {
  const [host, service] = [toFields(row["Node"]), toFields(row["Service"])];
  const checks = rowsIn(row["Checks"]).map(healthCheck);
  const weights = toFields(service["Weights"]);
  return new Struct(
    "dependency.HealthService",
    {
      // Without permission to read nodes there is no node, and a template that uses it fails.
      ...(row["Node"] === undefined
        ? {}
        : {
            Node: stringField(host, "Node"),
            NodeID: stringField(host, "ID"),
            NodeAddress: stringField(host, "Address"),
            NodeTaggedAddresses: mapIn(host, "TaggedAddresses"),
            NodeMeta: mapIn(host, "Meta"),
          }),
      ServiceMeta: mapIn(service, "Meta"),
      Address: stringField(service, "Address") || stringField(host, "Address"),
      ServiceTaggedAddresses: addressesIn(service),
      ID: stringField(service, "ID"),
      Name: stringField(service, "Service"),
      Tags: tagsIn(service["Tags"]),
      Checks: checks,
      Status: stringField(row, "Status") || statusOf(checks),
      Port: intIn(service, "Port"),
      Weights: new Struct("api.AgentWeights", {
        Passing: intIn(weights, "Passing"),
        Warning: intIn(weights, "Warning"),
      }),
    },
    { Weight: intIn(weights, "Passing") },
  );
}

function addressesIn(service: Fields): Dict {
  const addresses = service["TaggedAddresses"] ?? undefined;
  const found =
    addresses && Object.entries(toFields(addresses)).map(([name, one]) => [name, addressOf(toFields(one))] as const);
  return new Dict(found, "map[string]api.ServiceAddress", addressOf({}));
}

function addressOf(fields: Fields): Struct {
  return new Struct("api.ServiceAddress", { Address: stringField(fields, "Address"), Port: intIn(fields, "Port") });
}

const MAINTENANCE = /^(?:_node_maintenance$|_service_maintenance:)/;

/** The worst status of all checks. */
export function statusOf(checks: readonly Struct[]): string {
  if (checks.some((check) => MAINTENANCE.test(String(check.get("CheckID"))))) return "maintenance";
  return ["critical", "warning"].find((status) => checks.some((check) => check.get("Status") === status)) ?? "passing";
}

/** The catalog does not return check definitions. */
const DEFINITION = new Struct("api.HealthCheckDefinition", {
  Interval: "0s",
  Timeout: "0s",
  DeregisterCriticalServiceAfter: "0s",
  HTTP: "",
  Header: texts(undefined),
  Method: "",
  Body: "",
  TLSServerName: "",
  TLSSkipVerify: false,
  TCP: "",
  TCPUseTLS: false,
  UDP: "",
  GRPC: "",
  OSService: "",
  GRPCUseTLS: false,
});

function healthCheck(row: Fields): Struct {
  const names = ["Node", "CheckID", "Name", "Status", "Notes", "Output", "ServiceID", "ServiceName"];
  return new Struct(
    "api.HealthCheck",
    {
      ...Object.fromEntries(names.map((name) => [name, stringField(row, name)])),
      ServiceTags: stringList(Array.isArray(row["ServiceTags"]) ? row["ServiceTags"].map(String) : []),
      Type: stringField(row, "Type"),
      ExposedPort: intIn(row, "ExposedPort"),
      Definition: DEFINITION,
      CreateIndex: intIn(row, "CreateIndex", "uint64"),
      ModifyIndex: intIn(row, "ModifyIndex", "uint64"),
    },
    { Namespace: "", Partition: "", PeerName: "" },
  );
}

export function node(row: Fields): Struct {
  return new Struct("dependency.Node", {
    ID: stringField(row, "ID"),
    Node: stringField(row, "Node"),
    Address: stringField(row, "Address"),
    Datacenter: stringField(row, "Datacenter"),
    TaggedAddresses: mapIn(row, "TaggedAddresses"),
    Meta: mapIn(row, "Meta"),
  });
}

export function nodeService(row: Fields): Struct {
  return new Struct("dependency.CatalogNodeService", {
    ID: stringField(row, "ID"),
    Service: stringField(row, "Service"),
    Tags: tagsIn(row["Tags"]),
    Meta: mapIn(row, "Meta"),
    Port: intIn(row, "Port"),
    Address: stringField(row, "Address"),
    EnableTagOverride: row["EnableTagOverride"] === true,
  });
}

export function snippet(name: string, tags: unknown): Struct {
  return new Struct("dependency.CatalogSnippet", { Name: name, Tags: tagsIn(tags) });
}

/** In the order of one or more of their fields. */
export function ordered(items: readonly Struct[], ...fields: readonly string[]): readonly Struct[] {
  return items.toSorted((a, b) => {
    for (const field of fields) {
      const difference = compareStrings(String(a.fields.get(field)), String(b.fields.get(field)));
      if (difference !== 0) return difference;
    }
    return 0;
  });
}
