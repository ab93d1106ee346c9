import { list, map, number, object, string, stringMap, strings, boolean } from "../filter/shape.ts";

/** The selectors that `?filter=` accepts for each kind of row. */
const weights = object({ Passing: number, Warning: number });
const tagged = map(object({ Address: string, Port: number }));

export const NODE = object({
  ID: string,
  Node: string,
  Address: string,
  Datacenter: string,
  TaggedAddresses: stringMap,
  Meta: stringMap,
  CreateIndex: number,
  ModifyIndex: number,
});

export const CATALOG_SERVICE = object({
  ID: string,
  Node: string,
  Address: string,
  Datacenter: string,
  TaggedAddresses: stringMap,
  NodeMeta: stringMap,
  ServiceKind: string,
  ServiceID: string,
  ServiceName: string,
  ServiceAddress: string,
  ServiceTaggedAddresses: tagged,
  ServicePort: number,
  ServiceTags: strings,
  ServiceMeta: stringMap,
  ServiceWeights: weights,
  ServiceEnableTagOverride: boolean,
  ServiceSocketPath: string,
  ServiceConnect: object({ Native: boolean }),
  CreateIndex: number,
  ModifyIndex: number,
});

export const SERVICE = object({
  ID: string,
  Service: string,
  Tags: strings,
  Meta: stringMap,
  Port: number,
  Address: string,
  Kind: string,
  SocketPath: string,
  EnableTagOverride: boolean,
  Weights: weights,
  TaggedAddresses: tagged,
  Datacenter: string,
  Proxy: object({
    DestinationServiceName: string,
    DestinationServiceID: string,
    LocalServiceAddress: string,
    LocalServicePort: number,
  }),
  Connect: object({ Native: boolean }),
  CreateIndex: number,
  ModifyIndex: number,
});

export const CHECK = object({
  Node: string,
  CheckID: string,
  Name: string,
  Status: string,
  Notes: string,
  Output: string,
  ServiceID: string,
  ServiceName: string,
  ServiceTags: strings,
  Type: string,
  Interval: string,
  Timeout: string,
  CreateIndex: number,
  ModifyIndex: number,
});

export const HEALTH = object({ Node: NODE, Service: SERVICE, Checks: list(CHECK) });
