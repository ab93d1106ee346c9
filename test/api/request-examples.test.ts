// Sends what "Try it out" in /swagger prefills.
import { afterEach, expect, test } from "bun:test";
import { openApiDocument } from "../../scripts/openapi.ts";
import { REQUEST_EXAMPLES } from "../../src/api/native/request-examples.ts";
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";
import { expectListed } from "../listed.ts";
import { startProvider } from "../oidc-provider.ts";
import { startAgent, startCluster, stopAgents } from "./agent.ts";
import { asAdmin, startDatacenter, type Site } from "./linked.ts";
import { addMethod, addRoles, CLIENT_NONCE } from "./sso.ts";

afterEach(stopAgents);

const OPERATIONS = new Map<string, any>(
  Object.entries<object>(JSON.parse(openApiDocument("0.0.0")).paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, operation] as const),
  ),
);

/** A restore takes a file and replaces all data, so it has no harmless example. */
const RESTORES = new Set(["PUT /snapshot", "PUT /v1/snapshot"]);
const DEFINITION = "<the new definition, with the fields of the schema>";
const ACLS = { "acl.enabled": true };

const prefilled = ({ example, schema }) => example ?? schema.example ?? schema.default;

/** `typed` has what the user enters: placeholders and empty required parameters, by name. */
async function execute({ url, token = "" }: Site, name: string, typed = {}) {
  const { parameters, requestBody } = OPERATIONS.get(name);
  let [method, path] = name.split(" ");
  const query = new URLSearchParams();
  for (const parameter of parameters) {
    const value = prefilled(parameter) ?? (parameter.required ? typed[parameter.name] : undefined);
    if (value === undefined) expect(parameter.required, `${name} needs ${parameter.name}`).toBeFalsy();
    else if (parameter.in === "path") path = path.replace(/\{\w+\}/, encodeURIComponent(value));
    else query.set(parameter.name, value);
  }
  const [type, media] = Object.entries<any>(requestBody?.content ?? {})[0] ?? [];
  if (media !== undefined) expect(media.example, `${name} needs an example of its body`).toBeDefined();
  const filled = (_, value) => (typeof value === "string" && value.startsWith("<") ? (typed[value] ?? value) : value);
  return fetch(`${url}${path}?${query.toString()}`, {
    method,
    headers: { ...(token && { authorization: `Bearer ${token}` }), ...(type && { "content-type": type }) },
    body: type === "application/json" ? JSON.stringify(media.example, filled) : media?.example,
  });
}

test("every request body has an example, which names no management policy", () => {
  const needed = [...OPERATIONS]
    .filter(([name, { requestBody, parameters }]) => (requestBody && !RESTORES.has(name)) || parameters.some(prefilled))
    .map(([name]) => name);
  expectListed("REQUEST_EXAMPLES in src/api/native/request-examples.ts", Object.keys(REQUEST_EXAMPLES), needed);
  expect(needed.filter((name) => name.startsWith("DELETE"))).toEqual([]);
  expect(needed.filter((name) => JSON.stringify(OPERATIONS.get(name)).includes('"global-management"'))).toEqual([]);
});

test("every example succeeds, in the order of their list", async () => {
  const { leader, token, peers } = await startCluster(ACLS, 1);
  const site = { url: leader.url, token };
  const provider = await startProvider();
  await addRoles({ agent: leader, token });
  await addMethod({ agent: leader, token }, "company", provider);
  const key = createKey("RS256");
  const iat = Math.floor(Date.now() / 1000);
  const known = {
    "<node ID>": "node-0",
    "<duration>": "10m",
    "<index>": 1,
    "<size>": 1000,
    "<peer address>": peers[0],
    "<public key>": pemOf(key),
    "<JWT>": signJwt(key, { sub: "example", aud: "konsul", iat, exp: iat + 3600 }),
    "<OIDC method>": "company",
    "<nonce>": CLIENT_NONCE,
    "<the configuration, as GET returns it>": (await asAdmin(site, "GET /v1/operator/autopilot/configuration")).body,
  };
  const elsewhere = {
    "POST /datacenters": await startDatacenter("west", ACLS),
    "POST /acl/bootstrap": await startAgent(ACLS),
    "PUT /v1/acl/bootstrap": await startAgent(ACLS),
  };
  /** What the user enters, given the previous response. By default it is the ID in that response. */
  const entries = {
    "POST /datacenters/{name}/invitation": () => ({ name: "west" }),
    "POST /datacenters": ({ invitation }) => ({ "<invitation>": invitation }),
    "POST /acl/oidc/callback": async ({ auth_url }) => ({
      "<query of the redirect>": (await provider.signIn(auth_url, "operator")).search,
    }),
    "POST /acl/oidc/device/token": async ({ verification_uri_complete, device_code }) => {
      await provider.confirmDevice(verification_uri_complete, "operator");
      return { "<device code>": device_code };
    },
    "POST /v1/acl/oidc/callback": async ({ AuthURL }) => {
      const { searchParams } = await provider.signIn(AuthURL, "operator");
      return { "<state>": searchParams.get("state"), "<code>": searchParams.get("code") };
    },
  };
  // A replacement follows the request that has created its object.
  let created;
  const idsOf = (body) => ({
    id: body?.id ?? body?.accessor_id ?? body?.ID,
    accessor: body?.AccessorID,
    [DEFINITION]: created,
  });

  let previous;
  for (const name of Object.keys(REQUEST_EXAMPLES)) {
    const typed = { ...known, ...(await (entries[name] ?? idsOf)(previous)) };
    if (/^PUT .*\}$/.test(name) && REQUEST_EXAMPLES[name].parameters === undefined) {
      const unedited = await execute(site, name, { ...typed, [DEFINITION]: undefined });
      expect(unedited.ok, `${name} overwrites whichever object the user names`).toBe(false);
    }
    const response = await execute(elsewhere[name] ?? site, name, typed);
    const text = await response.text();
    expect([name, response.status, text]).toEqual([name, 200, text]);
    // The lifetime of a token cannot change.
    created = { ...Object(REQUEST_EXAMPLES[name].body), ttl: undefined, ExpirationTTL: undefined };
    previous = text === "" ? undefined : JSON.parse(text);
  }
  expect((await asAdmin(site, "GET /kv/example/greeting?raw")).text).toBe("hello");
});

test("an example is rejected until its placeholders are replaced", async () => {
  const site = await startDatacenter("east", ACLS);
  for (const [name, example] of Object.entries(REQUEST_EXAMPLES)) {
    if (example.body !== DEFINITION && JSON.stringify(example).includes('"<'))
      expect([name, (await execute(site, name)).ok]).toEqual([name, false]);
  }
});

test("a read that asks for no input is a valid request", async () => {
  const site = await startDatacenter("east", ACLS);
  const invalid: string[] = [];
  for (const [name, { parameters }] of OPERATIONS) {
    if (!name.startsWith("GET") || parameters.some((one) => one.required && prefilled(one) === undefined)) continue;
    const response = await execute(site, name);
    if (response.status === 400) invalid.push(`${name}: ${await response.text()}`);
    else await response.body?.cancel();
  }
  expect(invalid).toEqual([]);
});
