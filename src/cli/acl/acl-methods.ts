// Auth methods, their binding rules, and the dry run of a login.
import { foldName, isObject, printable } from "../../base/index.ts";
import { identityTexts } from "./acl-grants.ts";
import { documentOfFlag, fieldsOfFlags, listPath, pathOfNamed } from "./acl-input.ts";
import { describeMethod, describeRule, replacing } from "./acl-replace.ts";
import { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { readText } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { fieldTable, printConfirmation, printResult, rowsOf, table, text } from "../terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

const METHODS = "/acl/auth-methods";
const RULES = "/acl/binding-rules";
const METHOD_FIELDS = {
  type: "type",
  "display-name": "display_name",
  description: "description",
  "max-token-ttl": "max_token_ttl",
};
const RULE_FIELDS = {
  method: "auth_method",
  description: "description",
  selector: "selector",
  "bind-type": "bind_type",
  "bind-name": "bind_name",
  "bind-variable": "bind_variable",
};

export async function methodSet(args: ParsedArgs): Promise<number> {
  if (args.has("file") === args.has("config") || (args.has("config") && !args.has("type")))
    throw new UsageError("Use either --type with --config CONFIG.json, or --file METHOD.json");
  const method = documentOfFlag(args, "file") ?? { config: documentOfFlag(args, "config") };
  const body = { ...method, config: await withBooleans(method["config"]), ...fieldsOfFlags(args, METHOD_FIELDS) };
  const path = pathOfNamed(METHODS, args);
  const stored = await replacing(args, path, describeMethod, async () => new Client(args).json("PUT", path, body));
  return printConfirmation(args, stored);
}

/** YAML is read as text, so that a client ID or a secret stays as it was written. */
async function withBooleans(config: unknown): Promise<unknown> {
  if (!isObject(config)) return config;
  const written = Object.entries(config).filter(
    ([, value]) => typeof value === "string" && /^(?:true|false)$/i.test(value),
  );
  if (written.length === 0) return config;
  const { CONFIG_FIELDS } = await import("../../app/index.ts");
  const flags = new Set(CONFIG_FIELDS.filter(({ kind }) => kind === "flag").map(({ name }) => foldName(name)));
  const booleans = written.filter(([name]) => flags.has(foldName(name)));
  return { ...config, ...Object.fromEntries(booleans.map(([name, value]) => [name, /true/i.test(String(value))])) };
}

export async function methodList(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", METHODS);
  const rows = rowsOf(body["auth_methods"], ["name", "type", "max_token_ttl", "description"]);
  return printResult(args, body, { text: table(["NAME", "TYPE", "TOKEN TTL", "DESCRIPTION"], rows) });
}

export async function methodGet(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", pathOfNamed(METHODS, args));
  const { config, ...fields } = body;
  const settings = Object.entries(toFields(config)).map(([name, value]) => [`config.${name}`, value] as const);
  return printResult(args, body, { text: fieldTable({ ...fields, ...Object.fromEntries(settings) }) });
}

export async function methodDelete(args: ParsedArgs): Promise<number> {
  return printConfirmation(args, await new Client(args).json("DELETE", pathOfNamed(METHODS, args)));
}

/** Exits with 1 if the login would fail. */
export async function dryRun(args: ParsedArgs): Promise<number> {
  const file = args.one("bearer-token-file");
  if ((file !== undefined) === args.has("claims"))
    throw new UsageError("Use either --bearer-token-file FILE or --claims FILE");
  const given =
    file === undefined ? { claims: documentOfFlag(args, "claims") } : { bearer_token: readText(file).trim() };
  const request = { auth_method: args.positionals[0], ...given };
  const body = await new Client(args).json("POST", "/acl/login/dry-run", request);
  printResult(args, body, { text: dryRunText(body) });
  return body.allowed ? 0 : 1;
}

function dryRunText({ allowed, problem, subject, claims, fields, rules, grants }: Fields): string {
  const granted = toFields(grants);
  const all = [...named("role", granted["roles"]), ...named("policy", granted["policies"]), ...identityTexts(granted)];
  const verdict = allowed === true ? `Allowed: ${text(subject)} gets ${all.join(", ")}` : `Denied: ${text(problem)}`;
  const results = rowsOf(rules, ["id", "matches", "bind_type", "binding", "selector", "problem"]);
  const tables = [
    fieldTable(toFields(claims), "CLAIM"),
    fieldTable(toFields(fields), "SELECTOR FIELD"),
    table(["RULE", "MATCHES", "BIND TYPE", "BINDING", "SELECTOR", "PROBLEM"], results, {
      optional: ["BIND TYPE"],
    }),
  ];
  return [...tables.filter((one) => one.includes("\n")), printable(verdict)].join("\n\n");
}

function named(kind: string, list: unknown): readonly string[] {
  return Array.isArray(list) ? list.map((name) => `${kind}:${text(name)}`) : [];
}

/** Prints only the ID to standard output, so that a script can read it. */
export async function ruleCreate(args: ParsedArgs): Promise<number> {
  const missing = ["method", "bind-type", "bind-name"].filter((flag) => !args.has(flag));
  if (missing.length > 0) throw new UsageError(`A binding rule needs --${missing.join(" and --")}`);
  const body = await new Client(args).json("POST", RULES, fieldsOfFlags(args, RULE_FIELDS));
  warnAbout(body);
  return printResult(args, body, { text: text(body["id"]) });
}

export async function ruleUpdate(args: ParsedArgs): Promise<number> {
  const changed = fieldsOfFlags(args, RULE_FIELDS);
  if (Object.keys(changed).length === 0) throw new UsageError("Name what to change, such as --selector or --bind-name");
  const client = new Client(args);
  const path = pathOfNamed(RULES, args);
  const current = await client.json("GET", `${path}?consistent`);
  // Only a templated policy takes a variable.
  const keepsVariable = (changed["bind_type"] ?? current["bind_type"]) === "templated-policy";
  const rule = { ...current, ...(keepsVariable ? {} : { bind_variable: "" }), ...changed };
  const body = await replacing(args, path, describeRule, async () => client.json("PUT", path, rule));
  warnAbout(body);
  return printResult(args, body, { note: `Updated ${text(body["id"])}` });
}

export async function ruleList(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", listPath(RULES, args, { method: "auth_method" }));
  const rules = Array.isArray(body["binding_rules"]) ? body["binding_rules"].map(toFields) : [];
  const shown: typeof rules = rules.map((rule) => ({
    ...rule,
    binding: [rule["bind_name"], rule["bind_variable"]].filter(Boolean).join(":"),
  }));
  for (const { id, warning } of args.has("json") ? [] : rules)
    if (typeof warning === "string") say.warn(`${text(id)}: ${warning}`);
  const rows = rowsOf(shown, ["id", "auth_method", "bind_type", "binding", "selector"]);
  return printResult(args, body, {
    text: table(["ID", "METHOD", "BIND TYPE", "BINDING", "SELECTOR"], rows, { optional: ["BIND TYPE"] }),
  });
}

export async function ruleGet(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", pathOfNamed(RULES, args));
  return printResult(args, body, { text: fieldTable(body) });
}

export async function ruleDelete(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("DELETE", pathOfNamed(RULES, args));
  return printResult(args, body, { note: `Deleted ${text(body["id"])}` });
}

function warnAbout({ warning }: Fields): void {
  if (typeof warning === "string") say.warn(warning);
}
