import { ApiError, formatDuration, loadLogin, visibleConfig, type Context, type ValueOf } from "../../../app/index.ts";
import type { AclAuthMethodRow } from "../../../fsm/index.ts";
import { ACLS_DISABLED, CAS_OR_DISABLED, LOGIN_WRITE_FAILURES, requireEnabled } from "../acl-writes.ts";
import { readMethod } from "../bodies/login-body.ts";
import { METHOD_BODY } from "../bodies/login-schemas.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { ACL_CAS, NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { AUTH_METHOD, AUTH_METHOD_DELETED, AUTH_METHOD_LIST, AUTH_METHOD_STORED } from "../schemas/login.ts";

const NAME = "the name of the auth method";
export const NO_METHOD = "the auth method does not exist";

export function authMethodRoutes(router: Router): void {
  router
    .get("/acl/auth-methods", listMethods, {
      needs: ACL_ADMIN,
      summary: "Lists auth methods, without their secrets",
      query: NON_BLOCKING_READ,
      responses: { 200: AUTH_METHOD_LIST, 409: ACLS_DISABLED },
    })
    .get("/acl/auth-methods/:name", getMethod, {
      needs: ACL_ADMIN,
      summary: "Reads an auth method, without its secrets",
      name: NAME,
      query: NON_BLOCKING_READ,
      responses: { 200: AUTH_METHOD, 404: NO_METHOD, 409: ACLS_DISABLED },
    })
    .put("/acl/auth-methods/:name", putMethod, {
      needs: ACL_ADMIN,
      summary: "Creates or replaces an auth method, after fetching its provider's keys",
      query: [ACL_CAS],
      name: NAME,
      body: jsonBody(METHOD_BODY),
      responses: { 200: AUTH_METHOD_STORED, ...LOGIN_WRITE_FAILURES, 409: CAS_OR_DISABLED },
    })
    .delete("/acl/auth-methods/:name", deleteMethod, {
      needs: ACL_ADMIN,
      summary: "Deletes an auth method with its binding rules and tokens",
      query: [ACL_CAS],
      name: NAME,
      responses: { 200: AUTH_METHOD_DELETED, ...LOGIN_WRITE_FAILURES, 404: NO_METHOD, 409: CAS_OR_DISABLED },
    });
}

async function listMethods(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const { acl } = context.replica.fsm;
  return listResponse(context, call, {
    scopes: [{ all: "acl" }],
    fields: () => [["auth_methods", Iterator.from(acl.moment().authMethods()).map((one) => methodFields(...one))]],
  });
}

async function getMethod(context: Context, call: Call<typeof AUTH_METHOD>, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const name = decodeName(call.rawName);
  const row = context.replica.fsm.acl.authMethod(name);
  if (row === undefined) throw noMethod(name);
  return call.respond.json(methodFields(name, row));
}

async function putMethod(context: Context, call: Call<typeof AUTH_METHOD_STORED>, query: Query): Promise<Response> {
  requireEnabled(context);
  const name = decodeName(call.rawName);
  const input = await readMethod(call.request);
  const { modifyIndex } = await (
    await loadLogin()
  ).putAuthMethod(context, call, { ...input, name, cas: query.index("cas") });
  return call.respond.json({ message: "Stored", name, modify_index: modifyIndex });
}

async function deleteMethod(context: Context, call: Call<typeof AUTH_METHOD_DELETED>, query: Query): Promise<Response> {
  requireEnabled(context);
  const name = decodeName(call.rawName);
  if (!(await (await loadLogin()).deleteAuthMethod(context, call, name, query.index("cas")))) throw noMethod(name);
  return call.respond.json({ message: "Deleted", name });
}

function noMethod(name: string): ApiError {
  return new ApiError("not_found", `There is no auth method ${name}`);
}

function methodFields(name: string, row: AclAuthMethodRow): ValueOf<typeof AUTH_METHOD> {
  return {
    name,
    type: row.type,
    display_name: row.displayName,
    description: row.description,
    max_token_ttl: row.maxTokenTtlMs === 0 ? null : formatDuration(row.maxTokenTtlMs),
    token_locality: row.isGlobal ? "global" : "local",
    // This API returns no stored secret, as for tokens.
    config: visibleConfig(row, { mayWrite: false, casing: "native" }),
    create_index: row.createIndex,
    modify_index: row.modifyIndex,
  };
}
