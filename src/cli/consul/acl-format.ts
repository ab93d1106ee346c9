import { isObject } from "../../base/index.ts";
import type { Args } from "./args.ts";
import { boolean, wantsJson } from "./declaration.ts";
import { out } from "./output.ts";

export type Fields = Readonly<Record<string, unknown>>;

export const META = boolean("with hash and indexes");

/** Prints a result as text or JSON. @throws UsageError */
export function printTextOrJson(args: Args, value: unknown, textOf: (hasMeta: boolean) => string): void {
  // JSON always includes the metadata.
  const hasMeta = args.has("meta");
  out(wantsJson(args) ? JSON.stringify(value, undefined, 4) : textOf(hasMeta));
}

function shown(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? "").replace(/^""$/, "");
}

const TOKEN_WIDTH = 18;
const POLICY_WIDTH = 14;

function lines(fields: Fields, names: readonly (readonly [label: string, field: string])[], width: number): string[] {
  return names.map(([label, field]) => `${`${label}:`.padEnd(width)}${shown(fields[field])}`);
}

function metaLines(fields: Fields, width: number): string[] {
  const hash = Buffer.from(shown(fields["Hash"]), "base64").toString("hex");
  const names = [
    ["Hash", "Hash"] as const,
    ["Create Index", "CreateIndex"] as const,
    ["Modify Index", "ModifyIndex"] as const,
  ];
  return lines({ ...fields, Hash: hash }, names, width);
}

function rowsOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.filter((row) => isObject(row)) : [];
}

function namesOf(value: unknown): string {
  const names = Array.isArray(value) ? value : [];
  return names.length === 0 ? "all" : names.join(", ");
}

/** What a token links to, with a line for each. */
const LINKS: readonly (readonly [title: string, field: string, line: (link: Fields) => string])[] = [
  ["Policies", "Policies", ({ ID, Name }) => `${String(ID)} - ${String(Name)}`],
  [
    "Service Identities",
    "ServiceIdentities",
    (one) => `${String(one["ServiceName"])} (Datacenters: ${namesOf(one["Datacenters"])})`,
  ],
  [
    "Node Identities",
    "NodeIdentities",
    (one) => `${String(one["NodeName"])} (Datacenter: ${String(one["Datacenter"])})`,
  ],
  ["Templated Policies", "TemplatedPolicies", templatedLine],
];

function templatedLine({ TemplateName, TemplateVariables, Datacenters }: Fields): string {
  const variables = typeof TemplateVariables === "object" && TemplateVariables !== null ? TemplateVariables : {};
  const named = Object.entries(variables).map(([name, value]) => `\n      ${name}: ${String(value)}`);
  return `${String(TemplateName)}${named.join("")}\n      Datacenters: ${namesOf(Datacenters)}`;
}

export function tokenText(token: Fields, hasMeta: boolean): string {
  const names = [
    ["AccessorID", "AccessorID"],
    ["SecretID", "SecretID"],
    ["Description", "Description"],
    ["Local", "Local"],
    ["Create Time", "CreateTime"],
    ...(token["ExpirationTime"] === undefined ? [] : [["Expiration Time", "ExpirationTime"] as const]),
  ] as const;
  return [
    ...lines(token, names, TOKEN_WIDTH),
    ...(hasMeta ? metaLines(token, TOKEN_WIDTH) : []),
    ...LINKS.flatMap(([title, field, line]) => {
      const links = rowsOf(token[field]);
      return links.length === 0 ? [] : [`${title}:`, ...links.map((link) => `   ${line(link)}`)];
    }),
    // Only with -expanded.
    ...rowsOf(token["ExpandedPolicies"]).map((policy) => `\n${policyText(policy, hasMeta)}`),
  ].join("\n");
}

export function policyText(policy: Fields, hasMeta: boolean): string {
  return [...policyHead(policy, hasMeta), "Rules:", shown(policy["Rules"])].join("\n");
}

function policyHead(policy: Fields, hasMeta: boolean): readonly string[] {
  const datacenters = Array.isArray(policy["Datacenters"]) ? policy["Datacenters"].join(", ") : "";
  const names = ["ID", "Name", "Description", "Datacenters"].map((name) => [name, name] as const);
  return [
    ...lines({ ...policy, Datacenters: datacenters }, names, POLICY_WIDTH),
    ...(hasMeta ? metaLines(policy, POLICY_WIDTH) : []),
  ];
}

/** A policy in a list: its name, then its other fields indented. */
export function policyRow(policy: Fields, hasMeta: boolean): string {
  const rest = policyHead(policy, hasMeta).filter((line) => !line.startsWith("Name:"));
  return [`${String(policy["Name"])}:`, ...rest.map((line) => `   ${line}`)].join("\n");
}
