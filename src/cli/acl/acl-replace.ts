// The commands of `konsul acl` that replace an object, and how each kind of object is restored.
import {
  commandLine,
  connectionSettings,
  entryFlags,
  reportRemoved,
  settingsOf,
  valuesOf,
  withoutSecrets,
  type Replacement,
  type Setting,
} from "./acl-removed.ts";
import { Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import { AGENT_FLAGS, type ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { text } from "../terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

/** `after` undefined: it cannot be read. `connection`: the flags for the restoring command. */
export type Describe = (
  before: Fields,
  after: Fields | undefined,
  connection: readonly Setting[],
) => Replacement | Promise<Replacement>;

const CONNECTION_FLAGS = [...AGENT_FLAGS.map(({ name }) => name), "datacenter"];
const DESCRIPTION = { "--description": "description" };
const RULE_FLAGS = {
  ...DESCRIPTION,
  "--selector": "selector",
  "--bind-type": "bind_type",
  "--bind-name": "bind_name",
  "--bind-variable": "bind_variable",
};
const METHOD_FLAGS = {
  ...DESCRIPTION,
  "--type": "type",
  "--display-name": "display_name",
  "--max-token-ttl": "max_token_ttl",
  token_locality: "token_locality",
};

/** Runs a write of the object at `path`, and prints what it has removed. A failed read does not fail the command. */
export async function replacing<T>(
  args: ParsedArgs,
  path: string,
  describe: Describe,
  write: () => Promise<T>,
): Promise<T> {
  const read = async (): Promise<Fields | undefined> => {
    try {
      const { status, bytes } = await new Client(args).request("GET", `${path}?consistent`);
      return status === 200 ? toRecord(bytes) : undefined;
    } catch (cause) {
      if (cause instanceof CommandFailed) return undefined;
      throw cause;
    }
  };
  const before = await read();
  const result = await write();
  const connection = connectionSettings("--", (flag) => args.all(flag)[0], CONNECTION_FLAGS);
  if (before !== undefined) reportRemoved(await describe(before, await read(), connection));
  return result;
}

export function describePolicy(before: Fields, after: Fields | undefined, connection: readonly Setting[]): Replacement {
  const others = (policy: Fields): readonly Setting[] =>
    settingsOf(policy, { description: "description", consul_rules: "consul_rules", datacenters: "datacenters" });
  // By capability, so that a rule that only gains one does not count as removed.
  const parts = (policy: Fields): readonly Setting[] => [
    ...listIn(policy, "rules").flatMap((rule) => [rule["capabilities"]].flat().map((one) => ruleFlag(rule, [one]))),
    ...others(policy),
  ];
  const rules = listIn(before, "rules").map((rule) => ruleFlag(rule, [rule["capabilities"]].flat()));
  const { name, description, rules: list, consul_rules, datacenters } = before;
  const hasFlags = rules.length > 0 && others(before).length === 0;
  const document = hasFlags ? undefined : { description, rules: list, consul_rules, datacenters };
  const isConverted = consul_rules === undefined && after?.["consul_rules"] !== undefined;
  const target = isConverted ? `${text(name)}-native` : text(name);
  return {
    label: `policy ${text(name)}`,
    before: parts(before),
    after: after && parts(after),
    restore: command(["policy", "set", target], [...(hasFlags ? rules : []), ...connection], document),
    caveat: isConverted ? `The policy stays in Consul's format: attach ${target} in its place` : undefined,
  };
}

function ruleFlag(rule: Fields, capabilities: readonly unknown[]): Setting {
  const match = ["prefix", "exact", "glob"].find((kind) => kind in rule) ?? "prefix";
  const pattern = rule[match] ?? "";
  const isOnAll = match === "prefix" && pattern === "";
  return ["--rule", [rule["resource"], ...(isOnAll ? [] : [match, pattern]), capabilities.join(",")].join(":")];
}

export function describeRole(before: Fields, after: Fields | undefined, connection: readonly Setting[]): Replacement {
  const parts = (role: Fields): readonly Setting[] => [
    ...settingsOf(role, { ...DESCRIPTION, "--policy": "policies" }),
    ...identityFlags(role),
  ];
  const words = ["role", "set", text(before["name"])];
  return {
    label: `role ${text(before["name"])}`,
    before: [...parts(before), ...templateScopes(before)],
    after: after && [...parts(after), ...templateScopes(after)],
    restore:
      templateScopes(before).length === 0
        ? command(words, [...parts(before), ...connection])
        : command(words, connection, before),
  };
}

export function describeToken(before: Fields, after: Fields | undefined, connection: readonly Setting[]): Replacement {
  const links = (token: Fields): readonly Setting[] => settingsOf(token, { "--policy": "policies", "--role": "roles" });
  const parts = (token: Fields): readonly Setting[] => [
    ...settingsOf(token, DESCRIPTION),
    ...links(token),
    ...identityFlags(token),
    ...templateScopes(token),
  ];
  const isAdded = (flag: string): boolean =>
    !parts(before).some(([name]) => name === flag) &&
    (after === undefined || parts(after).some(([name]) => name === flag));
  const clearsIdentities = ["--service-identity", "--node-identity", "--templated-policy"].some(isAdded);
  const identities = identityFlags(before);
  const update = (settings: readonly Setting[]): string =>
    command(["token", "update", text(before["accessor_id"])], [...settings, ...connection]);
  const first: readonly Setting[] = [
    ["--description", text(before["description"] ?? "")],
    ...links(before),
    ...(isAdded("--policy") ? [["--no-policies"] as const] : []),
    ...(isAdded("--role") ? [["--no-roles"] as const] : []),
    ...(clearsIdentities ? [["--no-identities"] as const] : identities),
  ];
  return {
    label: `token ${text(before["accessor_id"])}`,
    before: parts(before),
    after: after && parts(after),
    // One command cannot both clear and set identities.
    restore: [update(first), ...(clearsIdentities && identities.length > 0 ? [update(identities)] : [])].join(" && "),
    caveat: templateScopes(before).length === 0 ? undefined : UNSCOPED_TEMPLATES,
  };
}

export const UNSCOPED_TEMPLATES =
  "That command grants the templated policies in all datacenters: only the API can limit them";

function identityFlags(grants: Fields): readonly Setting[] {
  return [
    ...entryFlags("--service-identity", grants["service_identities"], "name", "datacenters"),
    ...entryFlags("--node-identity", grants["node_identities"], "name", "datacenter"),
    ...entryFlags("--templated-policy", grants["templated_policies"], "template", "name"),
  ];
}

/** The datacenters of templated policies, for which there is no flag. */
function templateScopes(grants: Fields): readonly Setting[] {
  return listIn(grants, "templated_policies").flatMap((one) =>
    valuesOf(`${text(one["template"])}.datacenters`, one["datacenters"]),
  );
}

export async function describeMethod(
  before: Fields,
  after: Fields | undefined,
  connection: readonly Setting[],
): Promise<Replacement> {
  const parts = async (method: Fields): Promise<readonly Setting[]> => [
    ...settingsOf(method, METHOD_FLAGS),
    ...valuesOf("config", (await withoutSecrets(method["config"])).config),
  ];
  const { config, caveat } = await withoutSecrets(before["config"]);
  const { name, create_index: _created, modify_index: _modified, ...fields } = before;
  return {
    label: `auth method ${text(name)}`,
    before: await parts(before),
    after: after && (await parts(after)),
    restore: command(["auth-method", "set", text(name)], connection, { ...fields, config }),
    caveat,
  };
}

export function describeRule(before: Fields, after: Fields | undefined, connection: readonly Setting[]): Replacement {
  const changed = Object.entries(RULE_FLAGS)
    .filter(([, field]) => before[field] !== after?.[field])
    .map(([flag, field]): Setting => [flag, text(before[field] ?? "")]);
  return {
    label: `binding rule ${text(before["id"])}`,
    before: settingsOf(before, RULE_FLAGS),
    after: after && settingsOf(after, RULE_FLAGS),
    restore: command(["binding-rule", "update", text(before["id"])], [...changed, ...connection]),
  };
}

function command(
  [kind = "", verb = "", name = ""]: readonly string[],
  settings: readonly Setting[],
  document?: Fields,
): string {
  const all: readonly Setting[] = document === undefined ? settings : [["--file", "-"], ...settings];
  const [words, input] = [["konsul", "acl", kind, verb], document && JSON.stringify(document)];
  return name.startsWith("-")
    ? commandLine(words, [...all, ["--"], [name]], input)
    : commandLine([...words, name], all, input);
}
