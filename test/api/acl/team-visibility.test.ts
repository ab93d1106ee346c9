// What the metrics and the history reveal to tokens that may read only some services and keys.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { checkInput, instanceInput, nodeInput, registration } from "../../../src/fsm/registry/registry-input.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents, type TestAgent } from "../agent.ts";

const SECRET = crypto.randomUUID();
const ROOT = { "x-konsul-token": SECRET };
const ODD = 'shop-"a\\b"\n} 1';

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent({
    "acl.enabled": true,
    "acl.initial_management_token": SECRET,
    "http.metrics_public": true,
  });
});
afterAll(stopAgents);

async function asRoot(request: string, body?: unknown) {
  const response = await agent.call(request, body, ROOT);
  expect(response.status, response.text).toBe(200);
  return response.body;
}

async function tokenWith(Name: string, Rules: string, more = {}) {
  await asRoot("PUT /v1/acl/policy", { Name, Rules });
  const { secret } = await asRoot("POST /acl/tokens", { policies: [Name], ...more });
  return { "x-konsul-token": secret };
}

async function register(Service: string, Status: string, Node = "n1", Type = "") {
  const Check = { CheckID: Service + Type, Type, Name: "alive", ServiceID: Service, Status };
  await asRoot("PUT /v1/catalog/register", { Node, Address: "10.0.0.1", Service: { Service }, Check });
}

async function unhealthy(headers = {}, path = "/metrics"): Promise<string[]> {
  const { status, text } = await agent.call(`GET ${path}`, undefined, headers);
  expect(status).toBe(200);
  return text.match(/(?<=^konsul_services?_unhealthy)\S*\{.*/gm) ?? [];
}

function unnamed(down: number, degraded: number): string[] {
  return [`_unnamed{state="down"} ${down}`, `_unnamed{state="degraded"} ${degraded}`];
}

test("metrics name the services that are down or degraded, and only those that the scraper may read", async () => {
  // Only an earlier release has accepted a line end.
  const odd = { service: instanceInput(ODD), checks: [checkInput("odd", { serviceId: ODD, status: "critical" })] };
  await agent.replica().write(registration(nodeInput("n1", { address: "10.0.0.1" }), odd));
  await register("pay-api", "critical");
  await register("shop-web", "critical");
  await register("shop-web", "passing", "n2");
  await register("shop-slow", "warning");
  await register("shop-drained", "critical");
  await register("shop-drained", "critical", "n1", "maintenance");
  const pay = '{service_name="pay-api",state="down"} 1';
  const shop = [
    String.raw`{service_name="shop-\"a\\b\"\n} 1",state="down"} 1`,
    '{service_name="shop-web",state="degraded"} 1',
  ];
  const rules = 'agent_prefix "" { policy = "read" } service_prefix "shop-" { policy = "read" }';
  const team = await tokenWith("shop", rules);
  const operator = await tokenWith("cluster", 'operator = "read"');
  const all = await Promise.all(
    [ROOT, team, operator, {}, { "x-konsul-token": "wrong" }].map(async (one) => unhealthy(one)),
  );
  expect(all).toEqual([
    [pay, ...shop, ...unnamed(0, 0)],
    [...shop, ...unnamed(1, 0)],
    unnamed(2, 1),
    unnamed(2, 1),
    unnamed(2, 1),
  ]);
  expect(await unhealthy(team, "/v1/agent/metrics?format=prometheus")).toEqual([...shop, ...unnamed(1, 0)]);

  const expiring = await tokenWith("brief", rules, { ttl: "1s" });
  await until("an expired token gets no name", async () => unhealthy(expiring), { equals: unnamed(2, 1) });
  await asRoot("PUT /v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "shop" }] });
  expect(await unhealthy()).toEqual([...shop, ...unnamed(1, 0)]);

  await Promise.all(Array.from({ length: 500 }, async (_, at) => register(`many-${at}`, "critical")));
  const bounded = await unhealthy(ROOT);
  expect([bounded.length, ...bounded.slice(-2)]).toEqual([502, ...unnamed(2, 1)]);
});

test("with readable, the history has exactly the readable keys, at any page size", async () => {
  const team = await tokenWith(
    "keys",
    `key_prefix "b/" { policy = "list" } key_prefix "b/hidden/" { policy = "deny" } key_prefix "d/" { policy = "list" }`,
  );
  const since = (await asRoot("PUT /kv/start", "v")).modify_index;
  const readable = ["b/1", "b/2", "b/z", "d/1", "d/2"];
  for (const key of [...readable, "a", "b/hidden/1", "b/hidden/2", "c/1", "e"]) await asRoot(`PUT /kv/${key}`, "v");
  const get = async (query: string) => agent.call(`GET /changes?since=${since}&${query}`, undefined, team);
  for (const prefix of ["", "b", "b/z", "c/", "d/"]) {
    for (const limit of [1, 2, 100]) {
      const keys = [];
      for (let from = prefix; from !== undefined;) {
        const { body } = await get(`differences&brief&readable&prefix=${prefix}&limit=${limit}&from=${from}`);
        keys.push(...body.differences.map(({ key }) => key));
        from = body.next;
        expect([undefined, ...readable]).toContain(from);
      }
      expect(keys).toEqual(readable.filter((key) => key.startsWith(prefix)));
    }
  }
  expect((await get("readable")).body.changes.map(({ name }) => name)).toEqual(readable.toReversed());
  const others = await Promise.all(["differences&brief", "kind=keys", "differences&readable"].map(get));
  expect(others.map(({ status }) => status)).toEqual([403, 403, 400]);
});
