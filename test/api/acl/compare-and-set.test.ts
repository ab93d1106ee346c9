// `?cas=` on every route that replaces or deletes an ACL object, at a follower.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { declaredRoutes } from "../../../src/api/native/testing/declared-routes.ts";
import { startCluster, stopAgents } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

let cluster;
const send = async (request, body?) => cluster.followers[0].call(request, body, { "x-konsul-token": cluster.token });
const admin = async (request, body?) => (await send(request, body)).body;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  await admin("PUT /acl/roles/web", {});
});
afterAll(stopAgents);

const addMethod = async () => (await addLoginMethod(admin, { bind_type: "role", bind_name: "web" })).login.auth_method;

/** Each creates an object, and returns its name. */
const KINDS = {
  policies: async () => (await admin("PUT /acl/policies/p?cas=0", { rules: [] })).name,
  roles: async () => (await admin("PUT /acl/roles/r?cas=0", {})).name,
  tokens: async () => (await admin("POST /acl/tokens", { policies: [] })).accessor_id,
  "auth-methods": addMethod,
  "binding-rules": async () =>
    (await admin(`GET /acl/binding-rules?auth_method=${await addMethod()}`)).binding_rules[0].id,
};

test("every kind of ACL object is tested", () => {
  const kinds = declaredRoutes().flatMap(({ path }) => /^\/acl\/([\w-]+)\/[:{]/.exec(path)?.[1] ?? []);
  expect(new Set(kinds)).toEqual(new Set(Object.keys(KINDS)));
});

test.each(Object.entries(KINDS))("of several edits of one version of %s, one is stored", async (kind, create) => {
  const path = `/acl/${kind}/${await create()}`;
  const seen = await admin(`GET ${path}`);
  const fields = kind === "tokens" ? { policies: [] } : { ...seen, warning: undefined };
  const edit = async (description, cas = seen.modify_index) =>
    send(`PUT ${path}?cas=${cas}`, { ...fields, description });
  const edits = await Promise.all(["a", "b", "c"].map(async (description) => edit(description)));
  expect(edits.map(({ body }) => body.error ?? "stored").toSorted((a, b) => a.localeCompare(b))).toEqual([
    "cas_conflict",
    "cas_conflict",
    "stored",
  ]);
  const stored = await admin(`GET ${path}`);
  expect(stored.description).toBe("abc"[edits.findIndex(({ status }) => status === 200)]);

  const conflict = { status: 409, body: { error: "cas_conflict", modify_index: stored.modify_index } };
  expect(await edit("new", 0)).toMatchObject(conflict);
  expect(await send(`DELETE ${path}?cas=${seen.modify_index}`)).toMatchObject(conflict);
  expect((await send(`DELETE ${path}?cas=${stored.modify_index}`)).status).toBe(200);
  expect((await edit("revived", stored.modify_index)).status).toBe(409);
  expect((await send(`GET ${path}`)).status).toBe(404);
});
