import { afterAll, beforeAll, expect, test } from "bun:test";
import { declaredRoutes } from "../../src/api/native/testing/declared-routes.ts";
import { PATHS } from "../../src/api/native/testing/paths.ts";
import { startAgent, stopAgents } from "./agent.ts";

const ROUTES = declaredRoutes()
  .filter(({ modes }) => modes !== undefined)
  .map((route) => ({ ...route, title: `${route.method} ${route.path}` }));

let agent;

beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

const parametersOf = ({ when, requires, query }) => [...when, ...requires, ...query];
const pairOf = ({ name, schema }) => (schema.type === "boolean" ? name : `${name}=1`);

async function send({ method, path }, pairs) {
  const query = [...(path === "/kv" ? ["key=a"] : []), ...pairs].join("&");
  const { status, body } = await agent.call(`${method} ${path.replace("{key}", "a")}?${query}`);
  return { query, status, field: body?.field, message: body?.message };
}

/** The smallest requests of each mode. */
function requestsOf({ modes }) {
  return modes.flatMap(({ when, requires }) =>
    when.length === 0 ? [requires] : when.map((one) => [one, ...requires]),
  );
}

test("the routes of keys and of changes have modes", () => {
  expect(ROUTES.map(({ title }) => title)).toEqual(
    expect.arrayContaining(["GET /kv/", "GET /kv/{key}", "PUT /kv", "DELETE /kv/txn", "GET /changes"]),
  );
});

test.each(ROUTES)("$title rejects each parameter that the resulting mode does not declare", async (route) => {
  const all = [...new Set(route.modes.flatMap(parametersOf))];
  const index = (await agent.call("PUT /kv/a", "1")).body.modify_index;
  let rejectedCount = 0;
  for (const given of requestsOf(route).flatMap((request) => all.map((one) => [...new Set([...request, one])]))) {
    const resulting = route.modes.find(({ when }) => when.length === 0 || when.some((one) => given.includes(one)));
    const foreign = given.filter((one) => !parametersOf(resulting).includes(one)).map(({ name }) => name);
    if (foreign.length === 0) continue;
    const response = await send(route, given.map(pairOf));
    expect(response).toMatchObject({ status: 400, message: expect.stringMatching(/ (requires|does not go with) \w/) });
    expect(foreign).toContain(response.field);
    rejectedCount += 1;
  }
  expect(rejectedCount).toBeGreaterThan(0);
  expect((await agent.call("GET /kv/a")).body.modify_index).toBe(index);
});

test.each(ROUTES)("$title rejects a request that lacks a required parameter", async (route) => {
  for (const { when, requires } of route.modes)
    for (const missing of requires) {
      const response = await send(route, [...when, ...requires.filter((one) => one !== missing)].map(pairOf));
      expect(response).toMatchObject({
        status: 400,
        field: missing.name,
        message: expect.stringContaining("required"),
      });
    }
});

test.each(ROUTES)("the OpenAPI document names the modes of $title", ({ method, path, modes }) => {
  const lines = PATHS[path][method.toLowerCase()].description.split("\n- ").slice(1);
  const named = lines.map((line) => [...line.matchAll(/`(\w+)`/g)].map(([, name]) => name));
  expect(named).toEqual(modes.map((one) => parametersOf(one).map(({ name }) => name)));
});

test("a flag with false neither selects its mode nor is rejected by another", async () => {
  await agent.call("PUT /kv/f/1?keep_lease=false&dry_run=false", "1");
  expect((await agent.call("GET /kv/f/1?versions=false&brief=false")).body.value).toBe("1");
  expect((await agent.call("GET /kv/?prefix=f/&rows=false&readable=false&keys")).body).toEqual({ keys: ["f/1"] });
  expect((await agent.call("GET /kv/f/1?versions=false&limit=1")).body.message).toBe("limit requires versions");
  expect((await agent.call("DELETE /kv/?recurse=false")).body.field).toBe("recurse");
  expect((await agent.call("DELETE /kv/f/1?recurse=maybe")).body.field).toBe("recurse");
});

test.each([
  ["GET /kv/a?versions&at=1", "at does not go with versions"],
  ["GET /kv/?keys&offset=2", "offset does not go with keys"],
  ["PUT /kv/a?preserve=all", "preserve requires acquire or release"],
  ["GET /changes?since=1h&with_changes", "with_changes requires outages"],
  ["GET /changes?since=1h&differences&readable", "readable requires brief"],
  ["GET /changes?since=0&differences&kind=services&prefix=a", "prefix applies only to the differences of keys"],
  ["GET /changes?since=0&differences&kind=services&brief", "brief applies only to the differences of keys"],
  ["GET /changes?counts&until=1h", "until must be an index with counts, not a time"],
])("%s is rejected with its reason", async (request, message) => {
  expect(await agent.call(request)).toMatchObject({ status: 400, body: { message } });
});
