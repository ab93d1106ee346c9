import { toFields } from "../agent-api/json-record.ts";
import type { Context } from "./signature.ts";

/** A query in a template, such as `TAG.NAME@DATACENTER~NEAR|FILTER`. */
export interface Query {
  readonly tag: string;
  readonly name: string;
  readonly near: string;
  readonly filter: string;
  readonly datacenter: string | undefined;
}

const AT_END = String.raw`(?:\?(?<options>[\w\-=&]+))?(?:@(?<datacenter>[\w.\-]+))?`;
/** Spaces around a name are a typo. */
const FORMS = {
  service: {
    form: "TAG.NAME@DATACENTER~NEAR|FILTER",
    pattern: String.raw`(?:(?<tag>[^\s@~|?]+)\.)?(?<name>[^\s.@~|?](?:[^.@~|?]*[^\s.@~|?])?)${AT_END}(?:~(?<near>[\w.\-]+))?(?:\|(?<filter>[\w, ]+))?`,
  },
  services: { form: "@DATACENTER", pattern: AT_END },
  node: { form: "NAME@DATACENTER", pattern: String.raw`(?<name>[\w.\-]+)?${AT_END}` },
  nodes: { form: "@DATACENTER~NEAR", pattern: String.raw`${AT_END}(?:~(?<near>[\w.\-]+))?` },
  key: { form: "PATH@DATACENTER", pattern: String.raw`\/?(?<name>[^@?]+)${AT_END}` },
} as const;
const PATTERNS = new Map(
  Object.entries(FORMS).map(([kind, { form, pattern }]) => [kind, { form, pattern: new RegExp(`^${pattern}$`, "s") }]),
);

/** Undefined while the datacenter is still loading. @throws TypeError for an invalid query */
export function readQuery(kind: keyof typeof FORMS, text: string, context: Context): Query | undefined {
  const known = PATTERNS.get(kind);
  const groups = known?.pattern.exec(text)?.groups;
  if (groups === undefined) throw new TypeError(`"${text}" is not a valid query: the form is ${known?.form ?? ""}`);
  const { tag = "", name = "", near = "", filter = "", options, datacenter } = groups;
  for (const option of options?.split("&") ?? []) checkOption(option, text);
  if (datacenter !== undefined) {
    const datacenters = readDatacenters(context);
    if (datacenters === undefined) return undefined;
    if (!datacenters.some((one) => one.toLowerCase() === datacenter.toLowerCase()))
      throw new TypeError(
        `"${text}" names the datacenter ${datacenter}, but this cluster is ${datacenters[0] ?? ""}, and has no link to it`,
      );
  }
  return { tag, name, near, filter, datacenter };
}

/** Konsul has only the default of each. */
function checkOption(option: string, text: string): void {
  const [name = "", value = ""] = option.split("=");
  if (!["ns", "partition"].includes(name) || !["", "default"].includes(value))
    throw new TypeError(`"${text}" uses ${option}, but Konsul has no namespaces, partitions or peering`);
}

export function readDatacenters({ data }: Context): readonly string[] | undefined {
  const state = data.state({ kind: "catalog", path: "catalog/datacenters" });
  return state === undefined ? undefined : listOf(state.bytes).map(String);
}

/** A list in JSON. */
export function listOf(bytes: Uint8Array): readonly unknown[] {
  const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
  return Array.isArray(value) ? value : [];
}

export function rowsOf(bytes: Uint8Array): readonly Readonly<Record<string, unknown>>[] {
  return listOf(bytes).map(toFields);
}
