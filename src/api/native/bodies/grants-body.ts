// The bodies of tokens and roles. Only their shape is checked here: `app/roles.ts` validates the names.
import { badRequest, durationOf, type ValueOf, type ApiRequest } from "../../../app/index.ts";
import { READ_ONLY_POLICY, type AclGrants } from "../../../fsm/index.ts";
import { checkAclName, readStrictly } from "./acl-body.ts";
import { ROLE_BODY, TOKEN_BODY, TOKEN_CHANGE_BODY } from "./grant-schemas.ts";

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
  const ttlMs = durationOf("ttl", body.ttl);
  if (ttlMs === 0) throw badRequest("ttl", "must be greater than 0; without it the token never expires");
  const grants = grantsOf(body, datacenter);
  if (Object.keys(grants).length === 0) throw noGrants();
  return { description: body.description ?? "", grants, ttlMs };
}

/** What is undefined or missing stays unchanged. @throws ApiError that names the field */
export async function readTokenChange(
  request: ApiRequest,
  datacenter: string,
): Promise<{ readonly description: string | undefined; readonly grants: GivenGrants }> {
  const body = await readStrictly(request, TOKEN_CHANGE_BODY);
  const grants = grantsOf(body, datacenter);
  if (Object.keys(body).length === 0) throw noGrants();
  return { description: body.description, grants };
}

/** @throws ApiError that names the field */
export async function readRole(request: ApiRequest, datacenter: string): Promise<Granting> {
  const body = await readStrictly(request, ROLE_BODY);
  return { description: body.description ?? "", grants: grantsOf(body, datacenter) };
}

function noGrants(): Error {
  return badRequest("policies", "must be a list of names, unless the body has roles, identities or templated policies");
}

function grantsOf(body: ValueOf<typeof TOKEN_CHANGE_BODY>, datacenter: string): GivenGrants {
  const { policies, roles, service_identities: services, node_identities: nodes, templated_policies: templates } = body;
  return {
    ...(policies !== undefined && {
      policies: distinct(policies).map((name) => (name === READ_ONLY_POLICY ? name : checkAclName("policies", name))),
    }),
    ...(roles !== undefined && { roles: distinct(roles) }),
    ...(services !== undefined && {
      serviceIdentities: services.map(({ name, datacenters }) => ({ name, datacenters: distinct(datacenters ?? []) })),
    }),
    ...(nodes !== undefined && {
      nodeIdentities: nodes.map((one) => ({ name: one.name, datacenter: one.datacenter ?? datacenter })),
    }),
    ...(templates !== undefined && {
      templatedPolicies: templates.map(({ template, name, datacenters }) => ({
        template,
        name: name ?? "",
        datacenters: distinct(datacenters ?? []),
      })),
    }),
  };
}

function distinct(names: readonly string[]): readonly string[] {
  return [...new Set(names)];
}
