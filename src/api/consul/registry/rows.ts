import { formatGoDuration, isObject, NANOSECONDS_PER_MS } from "../../../base/index.ts";
import type { CheckRow, InstanceRow, LocatedInstance, NodeRow, OutputGate } from "../../../fsm/index.ts";

type Json = Readonly<Record<string, unknown>>;

/** The fields that Konsul stores without interpreting them. */
function extraOf({ extra }: { readonly extra: string }): Json {
  if (extra === "") return {};
  const parsed: unknown = JSON.parse(extra);
  return isObject(parsed) ? parsed : {};
}

function mapOf(pairs: readonly (readonly [string, string])[]): Readonly<Record<string, string>> | null {
  return pairs.length === 0 ? null : Object.fromEntries(pairs);
}

/** A node as `catalog/nodes` shows it. */
export function nodeFields(node: NodeRow, datacenter: string): Json {
  return {
    ID: node.id,
    Node: node.name,
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: mapOf(node.taggedAddresses),
    Meta: mapOf(node.meta),
    CreateIndex: node.createIndex,
    ModifyIndex: node.modifyIndex,
  };
}

function taggedAddresses({ taggedAddresses: tagged }: InstanceRow): Json | undefined {
  if (tagged.length === 0) return undefined;
  return Object.fromEntries(tagged.map(({ kind, address, port }) => [kind, { Address: address, Port: port }]));
}

function weights({ weights: { passing, warning } }: InstanceRow): Json {
  return { Passing: passing, Warning: warning };
}

function commonFields(instance: InstanceRow, gate: OutputGate): Json {
  const tagged = taggedAddresses(instance);
  return {
    ID: instance.id,
    Service: gate.service(instance.service),
    Tags: instance.tags,
    Meta: Object.fromEntries(instance.meta),
    Port: instance.port,
    Address: instance.address,
    ...(tagged === undefined ? {} : { TaggedAddresses: tagged }),
    Weights: weights(instance),
    EnableTagOverride: instance.enableTagOverride,
  };
}

/** A service of an agent. */
export function agentServiceFields(instance: InstanceRow, datacenter: string, gate: OutputGate): Json {
  const { Proxy: _proxy, Connect: _connect, ...extra } = extraOf(instance);
  return { ...commonFields(instance, gate), Datacenter: datacenter, ...extra };
}

/** A service as it appears in a node, in `health/service` and in transaction results. */
export function serviceFields(instance: InstanceRow, gate: OutputGate): Json {
  return {
    ...commonFields(instance, gate),
    Proxy: {},
    Connect: {},
    PeerName: "",
    ...extraOf(instance),
    CreateIndex: instance.createIndex,
    ModifyIndex: instance.modifyIndex,
  };
}

/** An instance with its node in one flat row, as `catalog/service` shows it. */
export function catalogServiceFields({ instance, node }: LocatedInstance, datacenter: string, gate: OutputGate): Json {
  const { Kind = "", Proxy = {}, Connect = {}, SocketPath = "", Locality = null, Ports } = extraOf(instance);
  const tagged = taggedAddresses(instance);
  return {
    ID: node.id,
    Node: node.name,
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: mapOf(node.taggedAddresses),
    NodeMeta: mapOf(node.meta),
    ServiceKind: Kind,
    ServiceID: instance.id,
    ServiceName: gate.service(instance.service),
    ServiceTags: instance.tags,
    ServiceAddress: instance.address,
    ...(tagged === undefined ? {} : { ServiceTaggedAddresses: tagged }),
    ServicePort: instance.port,
    ServiceMeta: Object.fromEntries(instance.meta),
    ServiceWeights: weights(instance),
    ServiceEnableTagOverride: instance.enableTagOverride,
    ServiceSocketPath: SocketPath,
    ServiceLocality: Locality,
    ServiceProxy: Proxy,
    ServiceConnect: Connect,
    ...(Ports === undefined ? {} : { ServicePorts: Ports }),
    CreateIndex: instance.createIndex,
    ModifyIndex: instance.modifyIndex,
  };
}

/** `tags` are the tags of its service. */
export function checkFields(check: CheckRow, tags: readonly string[], gate: OutputGate): Json {
  const { definition } = check;
  const { Definition = {} } = extraOf(check);
  const isTimed = !["none", "ttl"].includes(definition.kind);
  return {
    Node: check.node,
    CheckID: check.id,
    Name: check.name,
    Status: check.status,
    Notes: check.notes,
    Output: check.output,
    ServiceID: check.serviceId,
    ServiceName: check.service === "" ? "" : gate.service(check.service),
    ServiceTags: tags,
    Type: check.type,
    Interval: isTimed ? secondsText(definition.intervalMs) : "",
    Timeout: isTimed ? secondsText(definition.timeoutMs) : "",
    ExposedPort: 0,
    Definition,
    CreateIndex: check.createIndex,
    ModifyIndex: check.modifyIndex,
  };
}

function secondsText(ms: number): string {
  return ms === 0 ? "" : formatGoDuration(ms * NANOSECONDS_PER_MS);
}
