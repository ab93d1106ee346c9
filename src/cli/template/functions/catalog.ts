import { toFields, toRecord } from "../../agent-api/json-record.ts";
import type { Source, State } from "../../watch/source.ts";
import { readDatacenters, readQuery, rowsOf, type Query } from "../query.ts";
import { aBoolean, aString, variadic, type Context, type Functions } from "../signature.ts";
import { stringList, Struct } from "../values.ts";
import { healthService, node, nodeService, ordered, snippet, stringField } from "./records.ts";

const STATUSES: ReadonlySet<string> = new Set(["any", "passing", "warning", "critical", "maintenance"]);

/** Services and nodes. */
export const CATALOG: Functions = {
  /** The filter can be part of the query, or the second argument. */
  service: variadic(aString, {}, (given, context) => instances(given.join("|"), context)),
  services: variadic(aString, {}, (given, context) => {
    const query = readQuery("services", given.join(""), context);
    if (query === undefined) return [];
    return fromSource(context, catalog("catalog/services", query), ({ bytes }) =>
      ordered(
        Object.entries(toRecord(bytes)).map(([name, tags]) => snippet(name, tags)),
        "Name",
      ),
    );
  }),
  node: variadic(aString, {}, (given, context) => {
    const query = readQuery("node", given.join(""), context);
    const name = query?.name === "" ? ownName(context) : query?.name;
    return query === undefined || name === undefined ? undefined : nodeOf({ ...query, name }, context);
  }),
  nodes: variadic(aString, {}, (given, context) => {
    const query = readQuery("nodes", given.join(""), context);
    if (query === undefined) return [];
    return fromSource(context, catalog("catalog/nodes", query), ({ bytes }) =>
      ordered(rowsOf(bytes).map(node), "Node", "Address"),
    );
  }),
  datacenters: variadic(aBoolean, { most: 1 }, ([omitsDown], context) => {
    // The first datacenter is the agent's own.
    const isListed = (datacenter: string, at: number): boolean =>
      omitsDown !== true || at === 0 || context.data.state({ kind: "leader", datacenter })?.exists === true;
    return stringList((readDatacenters(context) ?? []).filter(isListed).toSorted());
  }),
};

const made = new WeakMap<State, readonly Struct[]>();

function catalog(path: string, { datacenter }: Query): Source {
  return { kind: "catalog", path, datacenter };
}

/** The records of a source, built once per state instead of per rendering. */
export function fromSource(
  { data }: Context,
  source: Source,
  make: (state: State) => readonly Struct[],
): readonly Struct[] {
  const state = data.state(source);
  if (state === undefined) return [];
  const items = made.get(state) ?? make(state);
  made.set(state, items);
  return items;
}

function instances(written: string, context: Context): readonly Struct[] {
  // As in consul-template, a name that is empty, such as that of an unset variable, has no instances.
  if (written === "") return [];
  const query = readQuery("service", written, context);
  if (query === undefined) return [];
  const { tag, name, near, filter } = query;
  const statuses = filter.split(",").map((status) => status.trim());
  const wanted = filter === "" ? ["passing"] : statuses.filter((status) => status !== "");
  const unknown = wanted.find((status) => !STATUSES.has(status));
  if (unknown !== undefined)
    throw new TypeError(`"${unknown}" is not a status: use one of ${[...STATUSES].join(", ")}`);
  const parameters = new URLSearchParams({
    ...(tag === "" ? {} : { tag }),
    ...(near === "" ? {} : { near }),
    ...(wanted.join() === "passing" ? { passing: "true" } : {}),
  });
  const source = catalog(`health/service/${encodeURIComponent(name)}?${parameters.toString()}`, query);
  const all = fromSource(context, source, ({ bytes }) => {
    const items = rowsOf(bytes).map(healthService);
    return near === "" ? ordered(items, "Node", "ID") : items;
  });
  const isAny = wanted.includes("any") || wanted.join() === "passing";
  return isAny ? all : all.filter(({ fields }) => wanted.includes(String(fields.get("Status"))));
}

/** The node name of the agent that is called. */
function ownName({ data }: Context): string | undefined {
  const state = data.state({ kind: "catalog", path: "agent/self" });
  return state === undefined ? undefined : stringField(toFields(toRecord(state.bytes)["Config"]), "NodeName");
}

function nodeOf(query: Query, { data }: Context): Struct | undefined {
  const state = data.state(catalog(`catalog/node/${encodeURIComponent(query.name)}`, query));
  if (state === undefined) return undefined;
  const { Node: row, Services: services } = toRecord(state.bytes);
  if (row === undefined) return new Struct("dependency.CatalogNode", { Node: undefined, Services: [] });
  const all = Object.values(toFields(services)).map((one) => nodeService(toFields(one)));
  return new Struct("dependency.CatalogNode", { Node: node(toFields(row)), Services: ordered(all, "Service", "ID") });
}
