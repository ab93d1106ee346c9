// Changes of access control that meet: a right that was taken away never comes back with another change.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { CONSUL_ROUTES } from "../../../src/api/consul/index.ts";
import { startAgent, stopAgents } from "../agent.ts";

let agent: Awaited<ReturnType<typeof startAgent>>;
let root = "";

const as = async (request: string, body?: unknown) => agent.call(request, body, { "x-konsul-token": root });

async function policy(Rules = "") {
  const { body } = await as("PUT /v1/acl/policy", { Name: `p-${crypto.randomUUID()}`, Rules });
  return { id: String(body.ID), name: String(body.Name) };
}

/** A token with three policies, of which `lost` is about to be taken away. */
async function tokenOfThree() {
  const [lost, kept, other] = [await policy(), await policy(), await policy()];
  const Policies = [lost, kept, other].map(({ id: ID }) => ({ ID }));
  const { body } = await as("PUT /v1/acl/token", { Policies });
  return { accessor: String(body.AccessorID), lost, kept, other };
}

type Three = Awaited<ReturnType<typeof tokenOfThree>>;

/** Every route of Consul's API that writes tokens or policies, and what it does to the token meanwhile, if anything. */
const WRITES: Readonly<Record<string, ((given: Three) => readonly [string, unknown?]) | "does not touch it">> = {
  "PUT acl/bootstrap": "does not touch it",
  "PUT acl/token": "does not touch it",
  "PUT acl/token/{accessor}/clone": "does not touch it",
  // They say themselves which policies the token has from now on.
  "PUT acl/token/{accessor}": "does not touch it",
  "DELETE acl/token/{accessor}": "does not touch it",
  "PUT acl/policy": "does not touch it",
  "PUT acl/policy/{id}": ({ other }) => [`PUT /v1/acl/policy/${other.id}`, { Name: `${other.name}-new` }],
  "DELETE acl/policy/{id}": ({ other }) => [`DELETE /v1/acl/policy/${other.id}`],
  ...Object.fromEntries(
    `PUT acl/role, PUT acl/role/{id}, DELETE acl/role/{id}, POST acl/templated-policy/preview/{name}, PUT acl/auth-method,
    PUT acl/auth-method/{name}, DELETE acl/auth-method/{name}, PUT acl/binding-rule, PUT acl/binding-rule/{id},
    DELETE acl/binding-rule/{id}, POST acl/login, POST acl/logout, POST acl/oidc/auth-url, POST acl/oidc/callback`
      .split(/,\s+/)
      .map((route) => [route, "does not touch it"]),
  ),
  "PUT native description": ({ accessor }) => [`PUT /acl/tokens/${accessor}`, { description: "new" }],
};

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  root = (await as("PUT /v1/acl/bootstrap")).body.SecretID;
});

afterAll(stopAgents);

test("every route that writes access control is in the list", () => {
  const found = CONSUL_ROUTES.filter(({ method, path }) => path.startsWith("acl/") && method !== "GET").map(
    ({ method, path }) => `${method} ${path}`,
  );
  expect(
    found.filter((name) => !(name in WRITES)),
    "Add these to WRITES in test/api/acl/acl-at-once.test.ts",
  ).toEqual([]);
});

for (const [name, write] of Object.entries(WRITES)) {
  if (write === "does not touch it") continue;
  test(`${name} gives no right back that is taken away at the same time`, async () => {
    for (let round = 0; round < 8; round += 1) {
      const given = await tokenOfThree();
      const take = async () => as(`PUT /acl/tokens/${given.accessor}`, { policies: [given.kept.name] });
      const meanwhile = async () => as(...write(given));
      const done = await Promise.all(round % 2 === 0 ? [take(), meanwhile()] : [meanwhile(), take()]);
      expect(done.map(({ status }) => status)).toEqual([200, 200]);
      expect((await as(`GET /acl/tokens/${given.accessor}`)).body.policies).toEqual([given.kept.name]);
    }
  });
}

test("of several new policies with one name, one is made", async () => {
  const answers = await Promise.all(
    Array.from({ length: 4 }, async (_, at) =>
      as("PUT /v1/acl/policy", { Name: "same", Rules: `key "${at}" { policy = "read" }` }),
    ),
  );
  expect(answers.filter(({ status }) => status === 500)).toHaveLength(3);
  const made = answers.find(({ status }) => status === 200)?.body;
  expect((await as("GET /v1/acl/policy/name/same")).body).toEqual(made);
});

test("many tokens are made at once", async () => {
  const { id: ID } = await policy();
  const answers = await Promise.all(
    Array.from({ length: 200 }, async () => as("PUT /v1/acl/token", { Policies: [{ ID }] })),
  );
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
});

test("changes of different settings of autopilot that meet all count", async () => {
  const changes = [{ min_quorum: 3 }, { cleanup_dead_servers: false }, { max_trailing_logs: 77 }];
  const answers = await Promise.all(changes.map(async (body) => as("PUT /cluster/autopilot", body)));
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
  expect((await as("GET /cluster/autopilot")).body).toMatchObject(Object.assign({}, ...changes));
});
