import { serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";

const READ_CATALOG = [rule("service_prefix", "", "read"), rule("node_prefix", "", "read")];
const OF_NOMAD = [
  rule("agent_prefix", "", "read"),
  rule("node_prefix", "", "read"),
  rule("service_prefix", "", "write"),
];

/** The rules of Consul's templated policies, by the name of the template. */
const TEMPLATES: ReadonlyMap<string, (name: string) => readonly string[]> = new Map([
  ["builtin/service", ofService],
  ["builtin/node", ofNode],
  ["builtin/dns", () => READ_CATALOG],
  ["builtin/api-gateway", (name) => [rule("service", name, "write"), ...READ_CATALOG]],
  ["builtin/nomad-client", () => [...OF_NOMAD, rule("key_prefix", "", "read")]],
  ["builtin/nomad-server", () => [...OF_NOMAD, 'acl = "write"']],
]);

export type IdentityList = "ServiceIdentities" | "NodeIdentities" | "TemplatedPolicies";

/** A pattern for names, and its description. */
type NameRule = readonly [RegExp, string];

/** Wider than Consul's rule: a node is named after its host by default, and services may have such names too. */
const NAME: NameRule = [/^[a-z0-9](?:[\w.-]{0,254}[a-z0-9])?$/i, "letters and digits, with . - and _ between them"];
const DATACENTER: NameRule = [/^[\w-]{1,64}$/, "letters, digits, - and _"];

/** The templates that have the variable `Name`. */
const TEMPLATE_NAMES: ReadonlyMap<string, NameRule> = new Map([
  ["builtin/service", NAME],
  ["builtin/api-gateway", NAME],
  ["builtin/node", NAME],
]);

/** Validates an entry of one of the lists. @throws ConsulError that names the field */
export function checkIdentity(list: IdentityList, identity: Fields): void {
  const check = (field: string, name: string, [pattern, wanted]: NameRule): void => {
    if (name === "") throw serverError(`Invalid ${list}: ${field} is missing`);
    if (!pattern.test(name))
      throw serverError(`Invalid ${list}: ${field} ${JSON.stringify(name)} is an invalid name: use ${wanted}`);
  };
  if (list === "NodeIdentities") {
    identity.rejectUnknown("NodeName Datacenter");
    check("NodeName", identity.text("NodeName"), NAME);
    return check("Datacenter", identity.text("Datacenter"), DATACENTER);
  }
  for (const name of identity.strings("Datacenters")) check("an entry of Datacenters", name, DATACENTER);
  if (list === "ServiceIdentities") {
    identity.rejectUnknown("ServiceName Datacenters");
    return check("ServiceName", identity.text("ServiceName"), NAME);
  }
  // Consul adds `TemplateID` to its responses.
  identity.rejectUnknown("TemplateName TemplateID TemplateVariables Datacenters");
  if (!identity.isSet("TemplateName")) throw serverError(`Invalid ${list}: TemplateName is missing`);
  const [variables, nameRule] = [
    identity.object("TemplateVariables"),
    TEMPLATE_NAMES.get(identity.text("TemplateName")),
  ];
  templateOf(identity);
  variables?.rejectUnknown(nameRule === undefined ? "" : "Name");
  if (nameRule !== undefined) check("TemplateVariables.Name", variables?.text("Name") ?? "", nameRule);
}

/**
 * The rules implied by a token's identities and templated policies. Those scoped to other datacenters grant nothing.
 * @throws ConsulError
 */
export function identityRules(fields: Fields, datacenter: string): readonly string[] {
  const countsHere = (one: Fields): boolean => {
    const wanted = [...one.strings("Datacenters"), one.text("Datacenter")].filter((name) => name !== "");
    return wanted.length === 0 || wanted.includes(datacenter);
  };
  const each = (list: string, toRules: (one: Fields) => readonly string[]): readonly string[] =>
    fields.objects(list).filter(countsHere).flatMap(toRules);
  return [
    ...each("ServiceIdentities", (one) => ofService(one.text("ServiceName"))),
    ...each("NodeIdentities", (one) => ofNode(one.text("NodeName"))),
    ...each("TemplatedPolicies", (one) => templateOf(one)(one.object("TemplateVariables")?.text("Name") ?? "")),
  ];
}

function templateOf(policy: Fields): (name: string) => readonly string[] {
  const name = policy.text("TemplateName");
  const found = TEMPLATES.get(name);
  if (found === undefined) throw serverError(`No such ACL templated policy with name "${name}"`);
  return found;
}

function ofService(name: string): readonly string[] {
  return [rule("service", name, "write"), rule("service", `${name}-sidecar-proxy`, "write"), ...READ_CATALOG];
}

function ofNode(name: string): readonly string[] {
  return [rule("node", name, "write"), rule("service_prefix", "", "read")];
}

function rule(resource: string, name: string, level: "read" | "write"): string {
  return `${resource} ${JSON.stringify(name)} { policy = "${level}" }`;
}
