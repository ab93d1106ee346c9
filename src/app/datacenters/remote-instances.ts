import { isObject } from "../../base/index.ts";
import {
  asciiLower,
  checkInput,
  instanceInput,
  isFolderName,
  nodeInput,
  worstOf,
  type CheckRow,
  type InstanceRow,
  type NodeRow,
  type PlacedInstance,
} from "../../fsm/index.ts";
import type { LinkedDatacenters, RemoteFailure } from "./linked-datacenters.ts";

export type RemoteInstances =
  | { readonly kind: "instances"; readonly instances: readonly PlacedInstance[]; readonly currentAt: number }
  | RemoteFailure;

type Json = Readonly<Record<string, unknown>>;

class MalformedRow extends Error {
  override readonly name = "MalformedRow";
}

const UNLINKED = { kind: "unlinked", reason: "no link has this name" } as const;
const MALFORMED = { kind: "lost", reason: "its response is malformed or too long" } as const;
/** Of rows and their checks together. Each takes far more memory than the shortest JSON for it. */
const ROWS_MAX = 100_000;
const SPELLINGS_MAX = 8;
/** Of a node or service. DNS keeps these names with each result. */
const NAME_LENGTH_MAX = 1024;
/** Many lookups share one response. */
const DECODED = new WeakMap<object, readonly PlacedInstance[]>();
const SPELLINGS = new WeakMap<object, ReadonlyMap<string, readonly string[]>>();

/**
 * The instances of a service in a linked datacenter, whatever their health and the letter case of the name. The caller
 * must filter them by the local rules.
 */
export async function readRemoteInstances(
  links: LinkedDatacenters | undefined,
  datacenter: string,
  service: string,
): Promise<RemoteInstances> {
  // The list is shared by all lookups, so a name that does not exist costs no read of its own.
  const listed = await readRemoteServiceNames(links, datacenter);
  if (listed.kind !== "names") return listed;
  let instances: readonly PlacedInstance[] = [];
  let { currentAt } = listed;
  for (const name of listed.names.get(asciiLower(service))?.slice(0, SPELLINGS_MAX) ?? []) {
    const answer = (await links?.read(datacenter, `/v1/health/service/${encodeURIComponent(name)}?stale`)) ?? UNLINKED;
    if (answer.kind !== "answer") return answer;
    const rows = decodeInstances(answer.body);
    if (rows?.every(({ instance }) => instance.service === name) !== true) return MALFORMED;
    // Executions share their selection by the identity of the list.
    instances = instances.length === 0 ? rows : instances.concat(rows);
    ({ currentAt } = answer);
  }
  return { kind: "instances", instances, currentAt };
}

/** The services of a linked datacenter that a path can name: the spellings of each name in lower case. */
export async function readRemoteServiceNames(
  links: LinkedDatacenters | undefined,
  datacenter: string,
): Promise<
  | { readonly kind: "names"; readonly names: ReadonlyMap<string, readonly string[]>; readonly currentAt: number }
  | RemoteFailure
> {
  const answer = (await links?.read(datacenter, "/v1/catalog/services?stale")) ?? UNLINKED;
  if (answer.kind !== "answer") return answer;
  if (!isObject(answer.body)) return MALFORMED;
  const names = SPELLINGS.getOrInsertComputed(answer.body, (body) => {
    const all = Object.keys(body).filter((name) => name !== "" && !isFolderName(name) && !/[\p{Cc}\p{Cs}]/u.test(name));
    return Map.groupBy(all, (name) => asciiLower(name));
  });
  return { kind: "names", names, currentAt: answer.currentAt };
}

/** The rows of `/v1/health/service`. Undefined: the JSON is something else. */
export function decodeInstances(json: unknown): readonly PlacedInstance[] | undefined {
  if (!Array.isArray(json)) return undefined;
  return unlessMalformed(() => DECODED.getOrInsertComputed(json, () => allPlacedOf(json)));
}

/** The `Node` of such a row. Undefined: the JSON is something else. */
export function decodeNode(json: unknown): NodeRow | undefined {
  return unlessMalformed(() => nodeOf(objectOf(json)));
}

function unlessMalformed<Row>(decode: () => Row): Row | undefined {
  try {
    return decode();
  } catch (cause) {
    if (cause instanceof MalformedRow) return undefined;
    throw cause;
  }
}

/** @throws MalformedRow */
function allPlacedOf(rows: readonly unknown[]): readonly PlacedInstance[] {
  const count = rows.reduce((sum: number, row) => sum + 1 + listOf(objectOf(row)["Checks"]).length, 0);
  if (count > ROWS_MAX) throw new MalformedRow();
  return rows.map(placedOf);
}

/** A row of `/v1/health/service`. Only the fields that are read here pass. @throws MalformedRow */
function placedOf(row: unknown): PlacedInstance {
  const { Node, Service, Checks } = objectOf(row);
  const node = nodeOf(objectOf(Node));
  const instance = instanceOf(objectOf(Service), node.name);
  // Without its checks, an instance would count as healthy.
  if (!Array.isArray(Checks)) throw new MalformedRow();
  const checks = Checks.map((check) => checkOf(objectOf(check), instance));
  return {
    node,
    instance,
    checks,
    status: checks.reduce((worst, { status }) => worstOf([worst, status]), worstOf([])),
  };
}

function nodeOf(json: Json): NodeRow {
  const { Node, ID, Address, TaggedAddresses, Meta } = json;
  const fields = { id: textOf(ID), address: textOf(Address), meta: textPairsOf(Meta) };
  return {
    ...nodeInput(nameOf(Node), { ...fields, taggedAddresses: textPairsOf(TaggedAddresses) }),
    ...indexesOf(json),
  };
}

function instanceOf(json: Json, node: string): InstanceRow {
  const { Service, ID, Address, Port, Ports, Tags, Meta, TaggedAddresses, Weights, EnableTagOverride } = json;
  const { Passing = 1, Warning = 1 } = objectOf(Weights);
  const input = instanceInput(nameOf(Service), {
    id: textOf(ID),
    address: textOf(Address),
    port: numberOf(Port, 0xffff),
    tags: listOf(Tags).map(textOf),
    meta: textPairsOf(Meta),
    taggedAddresses: Object.entries(objectOf(TaggedAddresses)).map(([kind, place]) => ({
      kind,
      address: textOf(objectOf(place)["Address"]),
      port: numberOf(objectOf(place)["Port"], 0xffff),
    })),
    weights: { passing: numberOf(Passing, 0xffff_ffff), warning: numberOf(Warning, 0xffff_ffff) },
    enableTagOverride: EnableTagOverride === true,
    extra: Array.isArray(Ports) ? JSON.stringify({ Ports }) : "",
  });
  return { ...input, node, instance: input.id, ...indexesOf(json) };
}

function checkOf(json: Json, { node, service, id }: InstanceRow): CheckRow {
  const { CheckID, Name, Status, Notes, Output, ServiceID, Type } = json;
  const owner = textOf(ServiceID) === "" ? { service: "", instance: "" } : { service, instance: id };
  const fields = { name: textOf(Name), notes: textOf(Notes), type: textOf(Type), serviceId: owner.instance };
  return {
    ...checkInput(textOf(CheckID), fields),
    ...owner,
    node,
    status: Status === "passing" || Status === "warning" ? Status : "critical",
    output: textOf(Output),
    statusAt: 0,
    outputAt: 0,
    isExpired: false,
    since: 0,
    ...indexesOf(json),
  };
}

function indexesOf({ CreateIndex, ModifyIndex }: Json): Pick<NodeRow, "createIndex" | "modifyIndex"> {
  return { createIndex: numberOf(CreateIndex), modifyIndex: numberOf(ModifyIndex) };
}

function objectOf(value: unknown): Json {
  const given = value ?? {};
  if (!isObject(given)) throw new MalformedRow();
  return given;
}

function listOf(value: unknown): readonly unknown[] {
  const given = value ?? [];
  if (!Array.isArray(given)) throw new MalformedRow();
  return given;
}

function textPairsOf(value: unknown): NodeRow["meta"] {
  return Object.entries(objectOf(value)).map(([name, text]) => [name, textOf(text)]);
}

function nameOf(value: unknown): string {
  const name = textOf(value);
  if (name === "" || name.length > NAME_LENGTH_MAX || name.includes("\0")) throw new MalformedRow();
  return name;
}

function textOf(value: unknown): string {
  const given = value ?? "";
  if (typeof given !== "string" || !given.isWellFormed()) throw new MalformedRow();
  return given;
}

function numberOf(value: unknown, max = Number.MAX_SAFE_INTEGER): number {
  const given = value ?? 0;
  if (typeof given !== "number" || !Number.isInteger(given) || given < 0 || given > max) throw new MalformedRow();
  return given;
}
