import { isObject, printable } from "../../base/index.ts";
import type { Args } from "./args.ts";
import { boolean, FORMAT, wantsJson } from "./declaration.ts";
import { out } from "./output.ts";

export type Fields = Readonly<Record<string, unknown>>;

/** The flags of a command that prints an object. */
export const SHOWN = { meta: boolean("with hash and indexes"), format: FORMAT };

/** Prints a result as text or JSON. @throws UsageError */
export function printTextOrJson(args: Args, value: unknown, textOf: (hasMeta: boolean) => string): void {
  // JSON always includes the metadata.
  const hasMeta = args.has("meta");
  out(wantsJson(args) ? JSON.stringify(value, undefined, 4) : textOf(hasMeta));
}

/** Prints a list as JSON, or as one entry after the other. @throws UsageError */
export function printList(args: Args, rows: readonly Fields[], rowOf: (row: Fields, hasMeta: boolean) => string): void {
  printTextOrJson(args, rows, (hasMeta) => rows.map((row) => rowOf(row, hasMeta)).join("\n"));
}

function shown(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? "").replace(/^""$/, "");
}

const TOKEN_WIDTH = 18;
const POLICY_WIDTH = 14;
const METHOD_WIDTH = 15;

function lines(fields: Fields, names: readonly (readonly [label: string, field: string])[], width: number): string[] {
  return names.map(([label, field]) => `${`${label}:`.padEnd(width)}${printable(shown(fields[field]))}`);
}

function metaLines(fields: Fields, width: number): string[] {
  const hash = Buffer.from(shown(fields["Hash"]), "base64").toString("hex");
  const names = [
    ...(hash === "" ? [] : [["Hash", "Hash"] as const]),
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

const idAndName = ({ ID, Name }: Fields): string => `${String(ID)} - ${String(Name)}`;

/** What a token or role links to, with a line for each. */
const LINKS: readonly (readonly [title: string, field: string, line: (link: Fields) => string])[] = [
  ["Policies", "Policies", idAndName],
  ["Roles", "Roles", idAndName],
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

function linkLines(holder: Fields): string[] {
  return LINKS.flatMap(([title, field, line]) => {
    const links = rowsOf(holder[field]);
    return links.length === 0 ? [] : [`${title}:`, ...links.flatMap((link) => `   ${line(link)}`.split("\n"))];
  });
}

export function tokenText(token: Fields, hasMeta: boolean): string {
  const names = [
    ["AccessorID", "AccessorID"],
    ["SecretID", "SecretID"],
    ["Description", "Description"],
    ["Local", "Local"],
    ...(token["AuthMethod"] === undefined ? [] : [["Auth Method", "AuthMethod"] as const]),
    ["Create Time", "CreateTime"],
    ...(token["ExpirationTime"] === undefined ? [] : [["Expiration Time", "ExpirationTime"] as const]),
  ] as const;
  return [
    ...lines(token, names, TOKEN_WIDTH),
    ...(hasMeta ? metaLines(token, TOKEN_WIDTH) : []),
    ...linkLines(token),
    // Only with -expanded.
    ...rowsOf(token["ExpandedRoles"]).map((role) => `\n${roleText(role, hasMeta)}`),
    ...rowsOf(token["ExpandedPolicies"]).map((policy) => `\n${policyText(policy, hasMeta)}`),
  ].join("\n");
}

export function policyText(policy: Fields, hasMeta: boolean): string {
  return [...policyHead(policy, hasMeta), "Rules:", shown(policy["Rules"])].join("\n");
}

function policyHead(policy: Fields, hasMeta: boolean): readonly string[] {
  const datacenters = Array.isArray(policy["Datacenters"]) ? policy["Datacenters"].join(", ") : "";
  return head({ ...policy, Datacenters: datacenters }, ["ID", "Name", "Description", "Datacenters"], hasMeta);
}

export function policyRow(policy: Fields, hasMeta: boolean): string {
  return listEntry(policy, "Name", policyHead(policy, hasMeta));
}

export function roleText(role: Fields, hasMeta: boolean): string {
  return roleLines(role, hasMeta).join("\n");
}

export function roleRow(role: Fields, hasMeta: boolean): string {
  return listEntry(role, "Name", roleLines(role, hasMeta));
}

function roleLines(role: Fields, hasMeta: boolean): readonly string[] {
  return [...head(role, ["ID", "Name", "Description"], hasMeta), ...linkLines(role)];
}

export function methodText(method: Fields, hasMeta: boolean): string {
  const names = methodNames(method, ["MaxTokenTTL", "TokenLocality"]);
  const config = JSON.stringify(method["Config"] ?? {}, undefined, 2);
  return [...head(method, names, hasMeta, METHOD_WIDTH), "Config:", config].join("\n");
}

export function methodRow(method: Fields, hasMeta: boolean): string {
  return listEntry(method, "Name", head(method, methodNames(method, []), hasMeta));
}

function methodNames(method: Fields, optional: readonly string[]): readonly string[] {
  const ifSet = (names: readonly string[]): string[] => names.filter((name) => shown(method[name]) !== "");
  return ["Name", "Type", ...ifSet(["DisplayName"]), "Description", ...ifSet(optional)];
}

export function ruleText(rule: Fields, hasMeta: boolean): string {
  return ruleLines(rule, hasMeta).join("\n");
}

export function ruleRow(rule: Fields, hasMeta: boolean): string {
  return listEntry(rule, "ID", ruleLines(rule, hasMeta));
}

function ruleLines(rule: Fields, hasMeta: boolean): readonly string[] {
  const variable = isObject(rule["BindVars"]) ? shown(rule["BindVars"]["Name"]) : "";
  return [
    ...head(rule, ["ID", "AuthMethod", "Description", "BindType", "BindName"], false),
    ...(variable === "" ? [] : ["BindVars:", `     - Name: ${variable}`]),
    ...head(rule, ["Selector"], hasMeta),
  ];
}

/** A line for each of these fields, under its own name. */
function head(fields: Fields, names: readonly string[], hasMeta: boolean, width = POLICY_WIDTH): readonly string[] {
  const labelled = names.map((name) => [name, name] as const);
  return [...lines(fields, labelled, width), ...(hasMeta ? metaLines(fields, width) : [])];
}

/** An object in a list: the field `key`, then its other lines indented. */
function listEntry(fields: Fields, key: string, all: readonly string[]): string {
  const rest = all.filter((line) => !line.startsWith(`${key}:`));
  return [`${shown(fields[key])}:`, ...rest.map((line) => `   ${line}`)].join("\n");
}
