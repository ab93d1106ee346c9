// The bodies of tokens and roles. Only their shape is checked here: `app/roles.ts` validates the names.
import {
  badRequest,
  durationOf,
  unknownField,
  namesOf,
  type ApiRequest,
  type ObjectSchema,
} from "../../../app/index.ts";
import { isObject } from "../../../base/index.ts";
import { ACL_LIMITS, READ_ONLY_POLICY, type AclGrants } from "../../../fsm/index.ts";
import { checkAclName, checkEchoedFields, descriptionOf, readStrictly } from "./acl-body.ts";
import { IDENTITY_BODIES, ROLE_BODY, TOKEN_BODY, TOKEN_CHANGE_BODY } from "./grant-schemas.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The lists that a body has. Roles are given by name. */
export type GivenGrants = Partial<AclGrants & { readonly roles: readonly string[] }>;

export interface Granting {
  readonly description: string;
  readonly grants: GivenGrants;
}

/** `datacenter`: that of a node identity which names none. `ttlMs` undefined: never expires. @throws ApiError */
export async function readToken(
  request: ApiRequest,
  datacenter: string,
): Promise<Granting & { readonly ttlMs: number | undefined }> {
  const body = await readStrictly(request, TOKEN_BODY);
  const ttlMs = durationOf("ttl", body["ttl"]);
  if (ttlMs === 0) throw badRequest("ttl", "must be greater than 0; without it the token never expires");
  const description = descriptionOf(body);
  const grants = grantsOf(body, datacenter);
  if (Object.keys(grants).length === 0) throw noGrants();
  return { description, grants, ttlMs };
}

/** What is undefined or missing stays unchanged. @throws ApiError that names the field */
export async function readTokenChange(
  request: ApiRequest,
  datacenter: string,
): Promise<{ readonly description: string | undefined; readonly grants: GivenGrants }> {
  const body = await readStrictly(request, TOKEN_CHANGE_BODY);
  const description = descriptionOf(body);
  const grants = grantsOf(body, datacenter);
  if (Object.keys(body).length === 0) throw noGrants();
  return { description: "description" in body ? description : undefined, grants };
}

/** @throws ApiError that names the field */
export async function readRole(request: ApiRequest, datacenter: string): Promise<Granting> {
  const body = await readStrictly(request, ROLE_BODY);
  checkEchoedFields(body, ["id", "name"]);
  return { description: descriptionOf(body), grants: grantsOf(body, datacenter) };
}

function noGrants(): Error {
  return badRequest("policies", "must be a list of names, unless the body has roles, identities or templated policies");
}

function grantsOf(body: Fields, datacenter: string): GivenGrants {
  const { policies, roles, service_identities: services, node_identities: nodes, templated_policies: templates } = body;
  return {
    ...(policies !== undefined && {
      policies: textsOf("policies", policies, ACL_LIMITS.policiesMax).map((name) =>
        name === READ_ONLY_POLICY ? name : checkAclName("policies", name),
      ),
    }),
    ...(roles !== undefined && { roles: textsOf("roles", roles, ACL_LIMITS.rolesMax) }),
    ...(services !== undefined && {
      serviceIdentities: entriesOf("service_identities", services).map((one) => ({
        name: one.text("name"),
        datacenters: one.datacenters(),
      })),
    }),
    ...(nodes !== undefined && {
      nodeIdentities: entriesOf("node_identities", nodes).map((one) => ({
        name: one.text("name"),
        datacenter: one.text("datacenter", datacenter),
      })),
    }),
    ...(templates !== undefined && {
      templatedPolicies: entriesOf("templated_policies", templates).map((one) => ({
        template: one.text("template"),
        name: one.text("name", ""),
        datacenters: one.datacenters(),
      })),
    }),
  };
}

function textsOf(field: string, list: unknown, countMax: number): readonly string[] {
  if (Array.isArray(list) && list.length <= countMax && list.every((one) => typeof one === "string"))
    return [...new Set(list)];
  throw badRequest(field, `must be a list of at most ${countMax} names`);
}

function entriesOf(field: keyof typeof IDENTITY_BODIES, list: unknown): readonly Entry[] {
  if (!Array.isArray(list) || list.length > ACL_LIMITS.identitiesMax)
    throw badRequest(field, `must be a list of at most ${ACL_LIMITS.identitiesMax} objects`);
  return list.map((entry: unknown, at) => entryOf(`${field}[${at}]`, entry, IDENTITY_BODIES[field]));
}

interface Entry {
  /** Without a `fallback`, the field is required. */
  readonly text: (name: string, fallback?: string) => string;
  readonly datacenters: () => readonly string[];
}

function entryOf(where: string, entry: unknown, schema: ObjectSchema): Entry {
  if (!isObject(entry)) throw badRequest(where, `must be an object with fields out of ${namesOf(schema)}`);
  const unknown = unknownField(entry, schema);
  if (unknown !== undefined) throw badRequest(where, `takes ${namesOf(schema)}: ${unknown} is none of these`);
  return {
    text: (name, fallback) => {
      const value = entry[name] ?? fallback;
      if (typeof value !== "string") throw badRequest(`${where}.${name}`, "must be text");
      return value;
    },
    datacenters: () => textsOf(`${where}.datacenters`, entry["datacenters"] ?? [], ACL_LIMITS.identitiesMax),
  };
}
