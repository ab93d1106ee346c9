// What the `update` commands print about the things that they remove. It goes to standard error, unlike Consul's output.
import { isObject } from "../../base/index.ts";
import {
  commandLine,
  connectionSettings,
  describePolicy,
  entryFlags,
  reportRemoved,
  settingsOf,
  UNSCOPED_TEMPLATES,
  valuesOf,
  withoutSecrets,
  type ConsulClient,
  type Setting,
} from "../index.ts";
import type { Fields } from "./acl-format.ts";
import type { Args } from "./args.ts";

const CONNECTION_FLAGS = [
  "http-addr",
  "token-file",
  "ca-file",
  "ca-path",
  "client-cert",
  "client-key",
  "tls-server-name",
  "datacenter",
];
const DESCRIPTION = { "-description": "Description" };
const NAMED = { "-name": "Name", ...DESCRIPTION };
const NO_MERGE: Setting = ["-no-merge"];

interface Restoration {
  readonly settings: readonly Setting[];
  readonly input?: string | undefined;
  readonly caveat?: string | undefined;
}

function report(
  args: Args,
  kind: string,
  [flag, id = ""]: Setting,
  change: Restoration & Readonly<Record<"before" | "after", readonly Setting[]>>,
): void {
  const { before, after, settings, input, caveat } = change;
  const connection = connectionSettings("-", (name) => args.peek(name), CONNECTION_FLAGS);
  const restore = commandLine(["consul", "acl", kind, "update"], [[flag, id], ...settings, ...connection], input);
  reportRemoved({ label: `${kind.replace("-", " ")} ${id}`, before, after, restore, caveat });
}

/** Runs the update of a policy. Consul's API does not show native rules, so only `konsul` can restore those. */
export async function replacingPolicy(
  client: ConsulClient,
  args: Args,
  before: Fields,
  write: () => Promise<Fields>,
): Promise<Fields> {
  const readNative = async ({ Name }: Fields): Promise<Fields | undefined> =>
    client.readNative(`/acl/policies/${encodeURIComponent(String(Name))}`);
  const native = before["Rules"] === "" ? await readNative(before) : undefined;
  const after = await write();
  if (native !== undefined && !("consul_rules" in native)) {
    const given: Readonly<Record<string, string | undefined>> = {
      "http-addr": client.base,
      "ca-cert": args.peek("ca-file"),
    };
    const flags = [...CONNECTION_FLAGS.filter((flag) => !flag.startsWith("ca-")), "ca-cert"];
    const connection = connectionSettings("--", (flag) => given[flag] ?? args.peek(flag), flags);
    reportRemoved(describePolicy({ ...native, name: after["Name"] }, await readNative(after), connection));
    return after;
  }
  report(args, "policy", ["-id", String(before["ID"])], {
    before: [...policyFlags(before), ...ruleBlocks(rulesOf(before))],
    after: [...policyFlags(after), ...ruleBlocks(rulesOf(after))],
    settings: [NO_MERGE, ...policyFlags(before), ["-rules", "-"]],
    input: rulesOf(before),
  });
  return after;
}

/** Each begins with a line that is not indented. */
function ruleBlocks(rules: string): readonly Setting[] {
  return valuesOf(
    "-rules",
    rules.split(/\n(?=[^\s}])/).map((block) => block.trim().replaceAll(/\s*\n\s*/g, " ")),
  );
}

export function reportRole(args: Args, before: Fields, after: Fields): void {
  const templates = templateRestoration(before);
  report(args, "role", ["-id", String(before["ID"])], {
    ...templates,
    before: [...grantFlags(before), ...templateParts(before)],
    after: [...grantFlags(after), ...templateParts(after)],
    settings: [NO_MERGE, ...grantFlags(before), ...templates.settings],
  });
}

export function reportToken(args: Args, before: Fields, after: Fields): void {
  const [had, has] = [before, after].map((token) => [...grantFlags(token), ...templateParts(token)]);
  const templates = templateRestoration(before);
  const hasNewKind = has?.some(([flag]) => had?.some(([name]) => name === flag) !== true) === true;
  report(args, "token", ["-accessor-id", String(before["AccessorID"])], {
    ...templates,
    before: had ?? [],
    after: has ?? [],
    settings: [...grantFlags(before), ...templates.settings],
    caveat:
      templates.caveat ??
      (hasNewKind ? "That command cannot empty a field again: konsul acl token update can" : undefined),
  });
}

function entries(holder: Fields, field: string): readonly Fields[] {
  return [holder[field]].flat().filter((one) => isObject(one));
}

/** Of a role or a token, without its templated policies. */
function grantFlags(holder: Fields): readonly Setting[] {
  return [
    ...settingsOf(holder, NAMED),
    ...entryFlags("-policy-name", holder["Policies"], "Name"),
    ...entryFlags("-role-name", holder["Roles"], "Name"),
    ...entryFlags("-service-identity", holder["ServiceIdentities"], "ServiceName", "Datacenters"),
    ...entryFlags("-node-identity", holder["NodeIdentities"], "NodeName", "Datacenter"),
  ];
}

function templateParts(holder: Fields): readonly Setting[] {
  return entries(holder, "TemplatedPolicies").map(({ TemplateName, TemplateVariables, Datacenters }) => [
    "-templated-policy",
    [TemplateName, ...valuesOf("", [TemplateVariables, Datacenters]).map(([, value]) => value)].join(":"),
  ]);
}

/** Only a file can have several templated policies. */
function templateRestoration(holder: Fields): Restoration {
  const templates = entries(holder, "TemplatedPolicies");
  if (templates.length === 0) return { settings: [] };
  const blocks = templates.map(({ TemplateName, TemplateVariables }) => {
    const variables = Object.entries(isObject(TemplateVariables) ? TemplateVariables : {});
    const body = variables.map(([name, value]) => `${name} = ${JSON.stringify(value)}`).join(" ");
    return `TemplatedPolicy ${JSON.stringify(TemplateName)} { ${body} }`;
  });
  const isScoped = templates.some(({ Datacenters }) => valuesOf("", Datacenters).length > 0);
  return {
    settings: [["-replace-templated-policy-file", "/dev/stdin"]],
    input: blocks.join("\n"),
    caveat: isScoped ? UNSCOPED_TEMPLATES : undefined,
  };
}

export async function reportMethod(args: Args, before: Fields, after: Fields): Promise<void> {
  const flags = {
    ...DESCRIPTION,
    "-display-name": "DisplayName",
    "-max-token-ttl": "MaxTokenTTL",
    "-token-locality": "TokenLocality",
  };
  const [had, has] = [await withoutSecrets(before["Config"]), await withoutSecrets(after["Config"])];
  report(args, "auth-method", ["-name", String(before["Name"])], {
    before: [...settingsOf(before, flags), ...valuesOf("Config", had.config)],
    after: [...settingsOf(after, flags), ...valuesOf("Config", has.config)],
    settings: [NO_MERGE, ...settingsOf(before, flags), ["-config", "-"]],
    input: JSON.stringify(had.config),
    caveat: had.caveat,
  });
}

export function reportRule(args: Args, before: Fields, after: Fields): void {
  report(args, "binding-rule", ["-id", String(before["ID"])], {
    before: ruleFlags(before),
    after: ruleFlags(after),
    settings: [NO_MERGE, ...ruleFlags(before)],
  });
}

function policyFlags(policy: Fields): readonly Setting[] {
  return settingsOf(policy, { ...NAMED, "-valid-datacenter": "Datacenters" });
}

function rulesOf({ Rules }: Fields): string {
  return typeof Rules === "string" ? Rules : "";
}

function ruleFlags(rule: Fields): readonly Setting[] {
  return [
    ...settingsOf(rule, {
      ...DESCRIPTION,
      "-selector": "Selector",
      "-bind-type": "BindType",
      "-bind-name": "BindName",
    }),
    ...entries(rule, "BindVars")
      .flatMap(Object.entries)
      .map(([name, value]): Setting => ["-bind-vars", `${name}=${String(value)}`]),
  ];
}
