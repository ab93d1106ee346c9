import { list, map, number, object, text, textMap, texts, truth } from "../filter/shape.ts";

/** The selectors that `?filter=` accepts for each kind of row. */
const weights = object({ Passing: number, Warning: number });
const tagged = map(object({ Address: text, Port: number }));

export const NODE = object({
  ID: text,
  Node: text,
  Address: text,
  Datacenter: text,
  TaggedAddresses: textMap,
  Meta: textMap,
  CreateIndex: number,
  ModifyIndex: number,
});

export const FLAT = object({
  ID: text,
  Node: text,
  Address: text,
  Datacenter: text,
  TaggedAddresses: textMap,
  NodeMeta: textMap,
  ServiceKind: text,
  ServiceID: text,
  ServiceName: text,
  ServiceAddress: text,
  ServiceTaggedAddresses: tagged,
  ServicePort: number,
  ServiceTags: texts,
  ServiceMeta: textMap,
  ServiceWeights: weights,
  ServiceEnableTagOverride: truth,
  ServiceSocketPath: text,
  ServiceConnect: object({ Native: truth }),
  CreateIndex: number,
  ModifyIndex: number,
});

export const SERVICE = object({
  ID: text,
  Service: text,
  Tags: texts,
  Meta: textMap,
  Port: number,
  Address: text,
  Kind: text,
  SocketPath: text,
  EnableTagOverride: truth,
  Weights: weights,
  TaggedAddresses: tagged,
  Datacenter: text,
  Proxy: object({
    DestinationServiceName: text,
    DestinationServiceID: text,
    LocalServiceAddress: text,
    LocalServicePort: number,
  }),
  Connect: object({ Native: truth }),
  CreateIndex: number,
  ModifyIndex: number,
});

export const CHECK = object({
  Node: text,
  CheckID: text,
  Name: text,
  Status: text,
  Notes: text,
  Output: text,
  ServiceID: text,
  ServiceName: text,
  ServiceTags: texts,
  Type: text,
  Interval: text,
  Timeout: text,
  CreateIndex: number,
  ModifyIndex: number,
});

export const HEALTH = object({ Node: NODE, Service: SERVICE, Checks: list(CHECK) });
