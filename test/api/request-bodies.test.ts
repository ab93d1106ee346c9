import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { PATHS } from "../../src/api/native/testing/paths.ts";
import { expectListed } from "../listed.ts";
import { startAgent, stopAgents, type TestAgent } from "./agent.ts";

/** A schema as the document shows it. */
interface Shown {
  readonly type: string;
  readonly example?: unknown;
  readonly items?: Shown | { readonly oneOf: readonly Shown[] };
  readonly properties?: Readonly<Record<string, Shown>>;
  readonly required?: readonly string[];
  readonly description?: string;
}
interface Operation {
  readonly requestBody?: { readonly required: boolean; readonly content: Readonly<Record<string, { schema: Shown }>> };
}

const OPERATIONS = Object.entries(PATHS).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, shown]) => {
    const { requestBody }: Operation = Object(shown);
    return { name: `${method.toUpperCase()} ${path}`, method: method.toUpperCase(), path, requestBody };
  }),
);

/** Operations without a body. */
const BODILESS = new Set([
  "PUT /heartbeat/{name}",
  "PUT /services/{name}/maintenance",
  "PUT /sessions/{id}/renew",
  "POST /acl/logout",
  "POST /leave",
  "POST /cluster/snapshot",
  "POST /cluster/promote/{id}",
  "POST /cluster/demote/{id}",
  "POST /cluster/upgrade/finalize",
  "POST /cluster/accept-size",
  "POST /cluster/advance-index",
  "POST /backup/skip-restore",
]);

/** The translation of the example of `consul_rules`, which may stand beside it. */
const RULES = { rules: [{ resource: "kv", prefix: "web/", capabilities: ["read", "list"] }] };

/** A token needs any one of its lists, and a policy its rules in either format. */
const ALWAYS = { "/acl/tokens": { policies: [] }, "/acl/policies/{name}": RULES, "/acl/preview": RULES };

const PLACES = {
  "/kv": "/kv?key=a",
  "PUT /kv/": "/kv/?revert=now&dry_run",
  "DELETE /kv/": "/kv/?recurse",
  "/health/check/{id}": "/health/check/service:web",
};

let agent: TestAgent;
let token = "";

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true, "checks.allow": ["127.0.0.0/8"] });
  const { body: first } = await agent.call("POST /acl/bootstrap");
  token = first.secret ?? "";
  await agent.call("PUT /acl/policies/example", { rules: [] }, { "x-konsul-token": token });
});
afterAll(stopAgents);

/** The fields of which an object needs exactly one. */
function choicesOf({ description = "" }: Shown) {
  return /^requires exactly one of `(.*)`$/.exec(description)?.[1].split("`, `") ?? [];
}

/** The required fields, and the one that stands for a choice. */
function least(schema: Shown, chosen?) {
  const { properties = {}, required = [] } = schema;
  const choices = choicesOf(schema);
  const names = [...required, ...(choices.includes(chosen) ? [chosen] : choices.slice(0, 1))];
  return Object.fromEntries(names.map((name) => [name, properties[name]?.example]));
}

function without(fields, name) {
  return Object.fromEntries(Object.entries(fields).filter(([one]) => one !== name));
}

/** The body itself, and the objects in its lists. */
function objectsOf(body: Shown) {
  const inner = Object.entries(body.properties ?? {}).flatMap(([name, { items }]) => {
    const kinds = items === undefined ? [] : "type" in items ? [items] : items.oneOf;
    return kinds
      .filter(({ properties }) => properties !== undefined)
      .map((schema) => ({ schema, wrap: (fields) => ({ ...least(body), [name]: [fields] }) }));
  });
  return [{ schema: body, wrap: (fields) => fields }, ...inner];
}

/** A value just beyond each limit that a field declares. */
function beyondLimits({ minimum, maximum, minLength, maxItems, maxProperties, example, ...more }) {
  const many = (count, item) => Array.from({ length: count + 1 }, item);
  return [
    minimum !== undefined && minimum - 1,
    maximum !== undefined && maximum + 1,
    minLength !== undefined && "",
    more.enum !== undefined && "nonsense",
    more["x-max-bytes"] !== undefined && "é".repeat(more["x-max-bytes"] / 2 + 1),
    maxItems !== undefined && more.items.oneOf === undefined && many(maxItems, () => example[0] ?? "a"),
    maxProperties !== undefined && Object.fromEntries(many(maxProperties, (_, at) => [`k${at}`, "a"])),
  ].filter((value) => value !== false);
}

async function send({ method, path }: (typeof OPERATIONS)[number], body) {
  const sent = JSON.stringify({ ...ALWAYS[path], ...body });
  const answer = await fetch(
    `${agent.url}${PLACES[`${method} ${path}`] ?? PLACES[path] ?? path.replace(/\{\w+\}/, "a")}`,
    {
      method,
      headers: { "Content-Type": "application/json", "X-Konsul-Token": token },
      body: sent,
    },
  );
  const { message } = await answer.json();
  return { sent, status: answer.status, message: String(message) };
}

/** The body is valid. The operation may still fail for other reasons. */
function expectTaken(said: Said) {
  expect([said, said.status === 400]).toEqual([said, false]);
}

function expectRefused(said: Said, field) {
  expect(said).toEqual({ sent: said.sent, status: 400, message: expect.stringContaining(field) });
}

test("every writing operation documents its body, or takes none", () => {
  const writing = OPERATIONS.filter(({ method }) => method === "PUT" || method === "POST");
  const shown = writing.filter(({ requestBody }) => requestBody !== undefined).map(({ name }) => name);
  const rest = writing.map(({ name }) => name).filter((name) => !shown.includes(name));
  expectListed("BODILESS in test/api/request-bodies.test.ts, unless its route lacks `body`", BODILESS, rest);
  for (const name of ["PUT /kv/{key}", "PUT /kv", "PUT /snapshot"]) {
    const content = OPERATIONS.find((one) => one.name === name)?.requestBody?.content ?? {};
    expect([name, Object.values(content)]).toEqual([
      name,
      expect.arrayContaining([{ schema: { type: "string", format: "binary" } }]),
    ]);
  }
});

describe("the body of", () => {
  for (const operation of OPERATIONS) {
    const schema = operation.requestBody?.content["application/json"]?.schema;
    if (schema === undefined) continue;
    test(`${operation.name} takes each field of the document, and no other`, async () => {
      for (const { schema: part, wrap } of objectsOf(schema)) {
        const { properties = {}, required = [] } = part;
        for (const [field, { type, example }] of Object.entries(properties)) {
          const body = least(part, field);
          expectTaken(await send(operation, wrap({ ...body, [field]: example })));
          // An object is a wrong value for every type but one, which gets a list.
          expectRefused(await send(operation, wrap({ ...body, [field]: type === "object" ? [] : {} })), "must");
        }
        for (const [field, declared] of Object.entries(properties))
          for (const value of beyondLimits(declared))
            expectRefused(await send(operation, wrap({ ...least(part, field), [field]: value })), field);
        expectRefused(await send(operation, wrap({ ...least(part), nonsense: 1 })), "nonsense");
        for (const field of [...required, ...choicesOf(part).slice(0, 1)]) {
          expectRefused(await send(operation, wrap(without(least(part), field))), "must");
        }
      }
    });
  }
});

test("a policy without rules in either format is rejected", async () => {
  const { body } = await agent.call("PUT /acl/policies/example", { description: "a" }, { "x-konsul-token": token });
  expect(body).toMatchObject({ error: "bad_request", field: "rules" });
});

describe("an operation that changes data", () => {
  const changing = OPERATIONS.filter(({ method }) => method !== "GET");
  const request = async ({ method, path }, query, body) => {
    const place = PLACES[`${method} ${path}`] ?? PLACES[path] ?? path.replace(/\{\w+\}/, "a");
    const url = `${agent.url}${place}${place.includes("?") ? "&" : "?"}${query}`;
    const response = await fetch(url, { method, headers: { "X-Konsul-Token": token }, body });
    return { status: response.status, field: (await response.json()).field };
  };
  const chunked = (text) => new Blob([text]).stream().pipeThrough(new TransformStream());

  test.each(changing)("$name rejects an unknown parameter", async (operation) => {
    expect(await request(operation, "nonsense=1")).toEqual({ status: 400, field: "nonsense" });
  });

  test.each(changing.filter(({ requestBody }) => requestBody === undefined))(
    "$name rejects a body",
    async (operation) => {
      for (const body of ['{"id":"a"}', "a", chunked('{"cas":1}'), "a".repeat(5000)])
        expect(await request(operation, "", body)).toEqual({ status: 400, field: "body" });
    },
  );

  test("rejects a value beside revert", async () => {
    expect(await request({ method: "PUT", path: "/kv/a" }, "revert=1", "new")).toEqual({ status: 400, field: "body" });
  });

  test.each(["", "{}", " { }\n", "null"])("takes %j for no body", async (body) => {
    await agent.call("PUT /kv/a", "1", { "x-konsul-token": token });
    expect(await request({ method: "DELETE", path: "/kv/a" }, "", body)).toEqual({ status: 200, field: undefined });
  });
});
