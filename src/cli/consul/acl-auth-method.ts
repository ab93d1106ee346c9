import { foldName, isObject, repetitionIn } from "../../base/index.ts";
import { UsageError, type ConsulClient } from "../index.ts";
import { givenFields, put, required } from "./acl-find.ts";
import { methodRow, methodText, printList, printTextOrJson, SHOWN, type Fields } from "./acl-format.ts";
import { reportMethod } from "./acl-removed.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { argumentText } from "./argument-data.ts";
import { boolean, duration, string, type Command } from "./declaration.ts";
import { out } from "./output.ts";

const NAMED = { name: string("the name of the auth method") };
const CONTENT = {
  "display-name": string("the name that the web UI shows"),
  description: string("a description"),
  "max-token-ttl": duration("how long the token of a login is valid, such as 1h; without it, until its logout"),
  "token-locality": string("local or global"),
  config: string("the configuration as JSON; @FILE, or - for standard input"),
  "kubernetes-host": string("the address of the Kubernetes API server"),
  "kubernetes-ca-cert": string("its CA certificate; @FILE, or - for standard input"),
  "kubernetes-service-account-jwt": string("the token of a service account that may create TokenReviews"),
};

/** The flag of each field. */
const FIELDS = {
  DisplayName: "display-name",
  Description: "description",
  MaxTokenTTL: "max-token-ttl",
  TokenLocality: "token-locality",
};
const KUBERNETES_FIELDS = {
  Host: "kubernetes-host",
  CACert: "kubernetes-ca-cert",
  ServiceAccountJWT: "kubernetes-service-account-jwt",
};

export const METHOD_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl auth-method create",
    summary: "Creates an auth method",
    flags: { ...NAMED, type: string("jwt, kubernetes or oidc"), ...CONTENT, ...SHOWN },
    run: async (client, args) => {
      const method = { Type: required(args, "type"), Name: required(args, "name") };
      print(args, await put(client, "acl/auth-method", changed(args, method)));
    },
  }),
  apiCommand({
    name: "acl auth-method list",
    summary: "All auth methods",
    flags: SHOWN,
    run: async (client, args) => printList(args, await client.json<readonly Fields[]>("acl/auth-methods"), methodRow),
  }),
  apiCommand({
    name: "acl auth-method read",
    summary: "Shows an auth method with its configuration",
    flags: { ...NAMED, ...SHOWN },
    run: async (client, args) => print(args, await client.json<Fields>(pathOf(args))),
  }),
  apiCommand({
    name: "acl auth-method update",
    summary: "Updates an auth method; omitted fields are unchanged, and -config replaces the whole configuration",
    flags: { ...NAMED, ...CONTENT, "no-merge": boolean("clears omitted fields"), ...SHOWN },
    run: update,
  }),
  apiCommand({
    name: "acl auth-method delete",
    summary: "Deletes an auth method, with its binding rules and the tokens of its logins",
    flags: NAMED,
    run: async (client, args) => {
      await client.done(pathOf(args), { method: "DELETE" });
      out(`Auth method ${JSON.stringify(args.one("name"))} deleted successfully`);
    },
  }),
];

function pathOf(args: Args): string {
  return `acl/auth-method/${encodeURIComponent(required(args, "name"))}`;
}

async function update(client: ConsulClient, args: Args): Promise<void> {
  const stored = await client.json<Fields>(pathOf(args));
  const before = args.has("no-merge") ? { Name: stored["Name"], Type: stored["Type"] } : stored;
  const made = await put(client, pathOf(args), changed(args, before));
  await reportMethod(args, stored, made);
  print(args, made);
}

/** The method with the fields that the flags name. @throws UsageError, CommandFailed */
function changed(args: Args, method: Fields): Fields {
  return { ...method, ...givenFields(args, FIELDS), Config: configOf(args, method) };
}

function configOf(args: Args, { Type, Config }: Fields): unknown {
  const text = args.one("config") ?? "";
  const flags = Object.values(KUBERNETES_FIELDS);
  const given = flags.find((flag) => args.one(flag) !== undefined);
  if (given !== undefined && text !== "") throw new UsageError(`Cannot combine -${given} with -config`);
  if (given !== undefined && Type !== "kubernetes")
    throw new UsageError(`-${given} is only for the type kubernetes: use -config`);
  if (text !== "") return parsedConfig(argumentText(text));
  if (Type !== "kubernetes") return Config;
  if (!isObject(Config)) for (const flag of flags) required(args, flag);
  const changes = givenFields(args, KUBERNETES_FIELDS);
  // A stored field has the spelling in which it was written.
  const replaced = new Set(Object.keys(changes).map(foldName));
  const kept = Object.entries(isObject(Config) ? Config : {}).filter(([name]) => !replaced.has(foldName(name)));
  const fields = { ...Object.fromEntries(kept), ...changes };
  const certificate = args.one(KUBERNETES_FIELDS.CACert);
  return certificate === undefined ? fields : { ...fields, CACert: argumentText(certificate) };
}

function parsedConfig(text: string): unknown {
  let config: unknown;
  try {
    config = JSON.parse(text);
  } catch {
    // The parser's message quotes the text, which may have a secret.
  }
  if (!isObject(config)) throw new UsageError("-config must be a JSON object, or @FILE with one");
  const repeated = repetitionIn(text);
  if (repeated !== undefined) throw new UsageError(`Invalid -config: ${repeated}`);
  return config;
}

function print(args: Args, method: Fields): void {
  printTextOrJson(args, method, (hasMeta) => methodText(method, hasMeta));
}
