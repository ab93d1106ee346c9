import { formatDuration, parseRuleText } from "../../base/index.ts";
import { identityFields, identityTexts } from "./acl-grants.ts";
import { listPath, nameOfInput, pathOfNamed, readDocument } from "./acl-input.ts";
import { describePolicy, describeToken, replacing } from "./acl-replace.ts";
import { Client, failure } from "../agent-api/client.ts";
import { toFields, toRecord } from "../agent-api/json-record.ts";
import { NoResponse } from "../agent-api/unreachable.ts";
import type { ParsedArgs } from "../command.ts";
import { deleteListed } from "../delete-listed.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { fieldTable, printConfirmation, printResult, rowsOf, table, text } from "../terminal/output.ts";

type Body = Readonly<Record<string, unknown>>;

async function send(args: ParsedArgs, method: string, path: string, body?: unknown): Promise<Body> {
  return new Client(args).json(method, path, body);
}

/** Prints only the secret to standard output, so that a script can read it. */
function showSecret(args: ParsedArgs, body: Body): number {
  const note = `Accessor ID: ${text(body["accessor_id"])} (not the token). The secret is on standard output, and is shown only once`;
  return printResult(args, body, { note, text: text(body["secret"]) });
}

/**
 * The CLI generates the secret, so it survives a lost response and can then be used to check whether the token exists.
 */
export async function bootstrap(args: ParsedArgs): Promise<number> {
  const secret = Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64url");
  try {
    const created = await new Client(args).request("POST", "/acl/bootstrap", { secret });
    if (created.status < 300) return showSecret(args, { secret, ...toRecord(created.bytes) });
    // The usual advice to pass a token would mislead: only the caller's host counts.
    const { error, message } = toRecord(created.bytes);
    if (error === "permission_denied") throw new CommandFailed(text(message));
    if (created.status !== 504) throw failure(created);
  } catch (cause) {
    if (!(cause instanceof NoResponse) || !cause.isSent) throw cause;
  }
  const withNewToken = new Client(args.with("token", secret));
  const own = await withNewToken.request("GET", "/acl/tokens/self?consistent=true");
  if (own.status < 300) return showSecret(args, { ...toRecord(own.bytes), secret });
  throw new CommandFailed("The agent did not confirm the bootstrap, and does not know the token: run this again");
}

export async function tokenCreate(args: ParsedArgs): Promise<number> {
  const ttl = args.one("ttl");
  const description = args.one("description");
  const body = {
    policies: args.all("policy"),
    ...grantFields(args),
    ...(ttl === undefined ? {} : { ttl }),
    ...(description === undefined ? {} : { description }),
  };
  return showSecret(args, await send(args, "POST", "/acl/tokens", body));
}

/** Only the grants that are given, as an edit keeps the others. */
function grantFields(args: ParsedArgs): Body {
  if (args.has("no-roles") && args.has("role")) throw new UsageError("Use either --role or --no-roles");
  return { ...(args.has("role") || args.has("no-roles") ? { roles: args.all("role") } : {}), ...identityFields(args) };
}

/** The columns after the first four appear only if a token has something in them. */
export async function tokenList(args: ParsedArgs): Promise<number> {
  const body = await send(args, "GET", listPath("/acl/tokens", args, { role: "role", method: "auth_method" }));
  const tokens = (Array.isArray(body["tokens"]) ? body["tokens"].map(toFields) : []).map((token): Body => ({
    ...token,
    identities: identityTexts(token),
    age: ageOfLogin(token),
  }));
  const more = Object.entries({
    ROLES: "roles",
    IDENTITIES: "identities",
    METHOD: "auth_method",
    SUBJECT: "subject",
    AGE: "age",
  }).filter(([, field]) => tokens.some((token) => [token[field] ?? []].flat().length > 0));
  const columns = {
    ACCESSOR: "accessor_id",
    DESCRIPTION: "description",
    POLICIES: "policies",
    EXPIRES: "expires_at",
    ...Object.fromEntries(more),
  };
  return printResult(args, body, {
    text: table(Object.keys(columns), rowsOf(tokens, Object.values(columns)), {
      optional: ["AGE", "METHOD", "IDENTITIES", "EXPIRES", "SUBJECT"],
    }),
  });
}

/** In its largest unit. */
function ageOfLogin({ auth_method: method, created_at: createdAt }: Body): string | undefined {
  if (typeof method !== "string" || typeof createdAt !== "string") return undefined;
  const ageMs = Math.max(1000, Date.now() - Date.parse(createdAt));
  const unitMs = [86_400_000, 3_600_000, 60_000].find((one) => ageMs >= one) ?? 1000;
  return formatDuration(ageMs - (ageMs % unitMs), "d");
}

export async function tokenGet(args: ParsedArgs): Promise<number> {
  const body = await send(args, "GET", `/acl/tokens/${encodeURIComponent(args.positionals[0] ?? "self")}`);
  return printResult(args, body, { text: fieldTable(body) });
}

/** Changes only the fields whose flags are given. */
export async function tokenUpdate(args: ParsedArgs): Promise<number> {
  const path = pathOfNamed("/acl/tokens", args);
  if (args.has("no-policies") && args.has("policy")) throw new UsageError("Use either --policy or --no-policies");
  if (args.all("policy").includes(""))
    throw new UsageError("--policy needs a name: --no-policies removes all policies");
  const policies = args.has("no-policies") ? [] : args.flags.get("policy");
  const others = { description: args.one("description"), ...grantFields(args) };
  const hasOthers = Object.values(others).some((value) => value !== undefined);
  if (policies === undefined && !hasOthers)
    throw new UsageError("Give a flag for what is to change, such as --policy. --no-policies removes all policies");
  const update = async (): Promise<Body> =>
    send(args, "PUT", path, { policies, ...(hasOthers ? others : { description: await descriptionAt(args, path) }) });
  return printConfirmation(args, await replacing(args, path, describeToken, update));
}

/** A token's present description, which a server before 2.0.0 clears if an update has only `policies`. */
async function descriptionAt(args: ParsedArgs, path: string): Promise<unknown> {
  const found = await new Client(args).request("GET", `${path}?consistent`);
  // `anonymous` is not stored until its first update.
  if (found.status === 404) return undefined;
  if (found.status >= 300) throw failure(found);
  return toRecord(found.bytes)["description"];
}

export async function tokenDelete(args: ParsedArgs): Promise<number> {
  if (args.positionals[0] === "-") return deleteListed(args, "token", "/acl/tokens");
  return printConfirmation(args, await send(args, "DELETE", pathOfNamed("/acl/tokens", args)));
}

export async function policySet(args: ParsedArgs): Promise<number> {
  const file = args.one("file");
  const rules = args.all("rule").map(parseRule);
  if ((file === undefined) === (rules.length === 0)) {
    throw new UsageError(
      "Use either --rule, such as --rule kv:prefix:web/:read,list (repeatable), or --file POLICY.json",
    );
  }
  const body: unknown = file === undefined ? { rules } : readPolicy(file);
  const path = pathOfNamed("/acl/policies", args);
  const stored = await replacing(args, path, describePolicy, async () => send(args, "PUT", path, body));
  for (const hint of wildcardHints(toFields(body)["rules"])) say.info(hint);
  // A server before 2.0.0 warns if it has converted the policy.
  if (typeof stored["warning"] === "string") say.warn(stored["warning"]);
  return printConfirmation(args, stored);
}

/** A name may contain `*`, so such a rule is stored. But it is usually meant as a wildcard, and then matches nothing. */
function wildcardHints(rules: unknown): readonly string[] {
  return (Array.isArray(rules) ? rules.map(toFields) : []).flatMap((rule) =>
    ["prefix", "exact"].flatMap((match) => {
      const pattern = rule[match];
      if (typeof pattern !== "string" || !pattern.includes("*")) return [];
      const [, start] = /^([^*]*)\*+$/.exec(pattern) ?? [];
      const other = start === undefined ? "" : `the prefix ${JSON.stringify(start)}, or `;
      return `In ${match} ${JSON.stringify(pattern)}, * matches only an asterisk. For a wildcard, use ${other}glob`;
    }),
  );
}

export async function policyList(args: ParsedArgs): Promise<number> {
  const body = await send(args, "GET", "/acl/policies");
  const rows = rowsOf(body["policies"], ["name", "description"]);
  return printResult(args, body, { text: table(["NAME", "DESCRIPTION"], rows) });
}

export async function policyGet(args: ParsedArgs): Promise<number> {
  const body = await send(args, "GET", pathOfNamed("/acl/policies", args));
  return printResult(args, body, { text: fieldTable(body) });
}

export async function policyDelete(args: ParsedArgs): Promise<number> {
  return printConfirmation(args, await send(args, "DELETE", pathOfNamed("/acl/policies", args)));
}

function parseRule(written: string): Body {
  const rule = parseRuleText(written);
  if (rule !== undefined) return rule;
  throw new UsageError(
    `--rule must be kv:prefix:web/:read,list (or exact, or glob) or cluster:read: it is "${written}"`,
  );
}

/** The request body for a policy in JSON or YAML. What `policy get` adds is left out. */
function readPolicy(file: string): Body {
  const content = readDocument(file);
  if (content !== undefined && ("rules" in content || "consul_rules" in content))
    return Object.fromEntries(Object.entries(content).filter(([field]) => !PRINTED_FIELDS.has(field)));
  throw new CommandFailed(
    `${nameOfInput(file)} must be JSON or YAML with "rules" or "consul_rules". For rules in Consul's format, run consul acl policy create -name NAME -rules @FILE`,
  );
}

const PRINTED_FIELDS: ReadonlySet<string> = new Set(["name", "create_index", "modify_index"]);
