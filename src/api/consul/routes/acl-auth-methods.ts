import { loadLogin, visibleConfig, writtenLocality } from "../../../app/index.ts";
import { formatGoDuration, NANOSECONDS_PER_MS } from "../../../base/index.ts";
import type { AclAuthMethodRow } from "../../../fsm/index.ts";
import { written } from "../acl/login-errors.ts";
import type { Json } from "../acl/objects.ts";
import { descriptionIn, readAclFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import { readAcl, readAclObject } from "../lists.ts";
import { READ } from "../parameters.ts";
import { json, type Reply } from "../reply.ts";
import type { Route, ServerCall } from "../route.ts";

const METHOD = "Name, Type and Config, and optionally DisplayName, Description, MaxTokenTTL and TokenLocality";
const MISSING = "Missing auth method name";

export const METHOD_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "acl/auth-methods",
    needs: ["acl", "read"],
    summary: "All auth methods without their Config",
    query: READ,
    handle: async (call) =>
      readAcl(call, function* (acl) {
        for (const [name, row] of acl.authMethods()) yield listedFields(name, row);
      }),
  },
  {
    method: "PUT",
    path: "acl/auth-method",
    needs: ["acl", "write"],
    summary: "Creates an auth method, or replaces the one with this name",
    body: { json: METHOD },
    handle: putMethod,
  },
  {
    method: "GET",
    path: "acl/auth-method/{name}",
    needs: ["acl", "read"],
    missingNameError: MISSING,
    summary: "An auth method; the secrets in its Config only with acl:write",
    query: READ,
    handle: (call) =>
      readAclObject(call, "auth method", (acl) => {
        const row = acl.authMethod(call.name);
        return row && methodFields(call.name, row, call.access.allows({ resource: "acl", level: "write", name: "" }));
      }),
  },
  {
    method: "PUT",
    path: "acl/auth-method/{name}",
    needs: ["acl", "write"],
    summary: "Updates an auth method",
    body: { json: METHOD },
    handle: putMethod,
  },
  {
    method: "DELETE",
    path: "acl/auth-method/{name}",
    needs: ["acl", "write"],
    missingNameError: MISSING,
    summary: "Deletes an auth method, with its binding rules and tokens",
    handle: deleteMethod,
  },
];

function listedFields(name: string, row: AclAuthMethodRow): Json {
  return {
    Name: name,
    Type: row.type,
    ...(row.displayName === "" ? {} : { DisplayName: row.displayName }),
    ...(row.description === "" ? {} : { Description: row.description }),
    ...(row.maxTokenTtlMs === 0 ? {} : { MaxTokenTTL: formatGoDuration(row.maxTokenTtlMs * NANOSECONDS_PER_MS) }),
    TokenLocality: writtenLocality(row),
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}

function methodFields(name: string, row: AclAuthMethodRow, mayWrite: boolean): Json {
  return { ...listedFields(name, row), Config: visibleConfig(row, { mayWrite, casing: "consul" }) };
}

async function putMethod(call: ServerCall): Promise<Reply> {
  const fields = await readAclFields(call.request);
  fields.rejectUnknown("Name Type DisplayName Description MaxTokenTTL TokenLocality Config");
  const name = fields.text("Name") || call.name;
  if (call.name !== "" && name !== call.name) throw badRequest("AuthMethod Name in URL and payload do not match");
  const locality = fields.text("TokenLocality");
  if (!["", "local", "global"].includes(locality))
    throw serverError("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'");
  const { putAuthMethod } = await loadLogin();
  const write = putAuthMethod(call.context, call, {
    name,
    type: fields.text("Type"),
    displayName: fields.text("DisplayName"),
    description: descriptionIn(fields),
    maxTokenTtlMs: wholeMs(fields.duration("MaxTokenTTL") ?? 0),
    isGlobal: locality === "" ? undefined : locality === "global",
    config: fields.value("Config") ?? {},
    casing: "consul",
  });
  return json(methodFields(name, await written("Auth Method", write), true));
}

/** Rounds away from 0, which would mean that tokens never expire. */
function wholeMs(nanoseconds: number): number {
  return Math.sign(nanoseconds) * Math.ceil(Math.abs(nanoseconds) / NANOSECONDS_PER_MS);
}

async function deleteMethod(call: ServerCall): Promise<Reply> {
  const { deleteAuthMethod } = await loadLogin();
  if (await deleteAuthMethod(call.context, call, call.name)) return json(true);
  throw new ConsulError(404, "Cannot find auth method to delete: ACL not found");
}
