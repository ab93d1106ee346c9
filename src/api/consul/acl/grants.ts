import { ApiError, linkedRole, type AclEditView, type Context } from "../../../app/index.ts";
import type { AclGrants } from "../../../fsm/index.ts";
import { badRequest, serverError, type ConsulError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { policyNamed, policyWithId, type Policy } from "./objects.ts";

/** The fields that give permissions to a token or role. */
export const GRANT_FIELDS = "Policies ServiceIdentities NodeIdentities TemplatedPolicies";
/** The same, for the OpenAPI document. */
export const GRANTS = GRANT_FIELDS.replaceAll(" ", ", ");

/** Each list of a token's grants, by its field. */
export const GRANT_LISTS = {
  Policies: "policies",
  Roles: "roles",
  ServiceIdentities: "serviceIdentities",
  NodeIdentities: "nodeIdentities",
  TemplatedPolicies: "templatedPolicies",
} as const;

/** Reads the `GRANT_FIELDS` of a body. `roleChange` and `tokenChanges` validate them. @throws ConsulError */
export function readGrants({ replica, datacenter }: Context, fields: Fields, look: AclEditView): AclGrants {
  const entries = (list: string, known: string): readonly Fields[] => {
    const all = fields.objects(list);
    for (const one of all) one.rejectUnknown(known);
    return all;
  };
  return {
    policies: fields.objects("Policies").map((link) => {
      link.rejectUnknown("ID Name Description Rules Datacenters Hash Meta");
      const { id, name } = readLink(link);
      // The ID takes precedence, because the policy may have been renamed.
      const policy = id === "" ? policyNamed(look, name) : policyWithId(replica.fsm.acl, id, look);
      if (policy === undefined) throw noSuch("policy", link);
      checkWholePolicy(link, policy, datacenter);
      return policy.name;
    }),
    serviceIdentities: entries("ServiceIdentities", "ServiceName Datacenters").map((one) => ({
      name: one.text("ServiceName"),
      datacenters: one.strings("Datacenters"),
    })),
    nodeIdentities: entries("NodeIdentities", "NodeName Datacenter").map((one) => ({
      name: one.text("NodeName"),
      datacenter: one.isSet("Datacenter") ? one.text("Datacenter") : datacenter,
    })),
    // Consul adds `TemplateID` to its responses.
    templatedPolicies: entries("TemplatedPolicies", "TemplateName TemplateID TemplateVariables Datacenters").map(
      (one) => ({
        template: one.text("TemplateName"),
        name: variableIn(one.object("TemplateVariables")),
        datacenters: one.strings("Datacenters"),
      }),
    ),
  };
}

/** The IDs of the roles that a token's body links to. @throws ConsulError */
export function readRoles(fields: Fields, look: AclEditView): readonly string[] {
  return fields.objects("Roles").map((link) => {
    link.rejectUnknown("ID Name");
    const role = linkedRole(look, readLink(link));
    if (role === undefined) throw noSuch("role", link);
    return role.id;
  });
}

/** The only variable of a templated policy; empty: it is missing. @throws ConsulError */
export function variableIn(variables: Fields | undefined): string {
  variables?.rejectUnknown("Name");
  return variables?.text("Name") ?? "";
}

/** A link may be the whole policy, but cannot narrow it. @throws ConsulError */
function checkWholePolicy(link: Fields, { name, fields }: Policy, datacenter: string): void {
  const differs = (field: string): boolean => link.isSet(field) && !Bun.deepEquals(link.value(field), fields[field]);
  const other = differs("Rules")
    ? "Rules"
    : differs("Datacenters") && !link.strings("Datacenters").includes(datacenter)
      ? "Datacenters"
      : undefined;
  if (other !== undefined) throw badRequest(`The link to the policy "${name}" has other ${other} than the policy`);
}

function readLink(link: Fields): { readonly id: string; readonly name: string } {
  return { id: link.text("ID"), name: link.text("Name") };
}

function noSuch(kind: string, link: Fields): ConsulError {
  const { id, name } = readLink(link);
  return serverError(`No such ACL ${kind} with ${id === "" ? `name "${name}"` : `ID "${id}"`}`);
}

/** Consul's names for the fields that the shared validation names. */
const FIELD_NAMES: ReadonlyMap<unknown, string> = new Map([
  ["name", "Name"],
  ["policies", "Policies"],
  ["roles", "Roles"],
  ["service_identities", "ServiceIdentities"],
  ["service_identities.name", "ServiceIdentities.ServiceName"],
  ["service_identities.datacenters", "ServiceIdentities.Datacenters"],
  ["node_identities", "NodeIdentities"],
  ["node_identities.name", "NodeIdentities.NodeName"],
  ["node_identities.datacenter", "NodeIdentities.Datacenter"],
  ["templated_policies", "TemplatedPolicies"],
  ["templated_policies.template", "TemplatedPolicies.TemplateName"],
  ["templated_policies.name", "TemplatedPolicies.TemplateVariables.Name"],
  ["templated_policies.datacenters", "TemplatedPolicies.Datacenters"],
]);

/** Runs the shared validation, and reports its problem as Consul does. @throws ConsulError */
export function validated<T>(kind: "Token" | "Role", validate: () => T): T {
  try {
    return validate();
  } catch (cause) {
    if (!(cause instanceof ApiError)) throw cause;
    const { field } = cause.fields;
    const message = cause.message.replace(/^\S+/, (word) => (word === field ? (FIELD_NAMES.get(word) ?? word) : word));
    throw serverError(`Invalid ${kind}: ${message}`);
  }
}
