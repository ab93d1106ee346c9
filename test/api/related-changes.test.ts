import { afterEach, expect, test } from "bun:test";
import { konsul } from "../cli/command.ts";
import { createCompany } from "../company/company.ts";
import { loadCompany, register, send } from "../company/load.ts";
import { startAgent, stopAgents, untilBody } from "./agent.ts";

afterEach(stopAgents);

const suspects = ({ before }) =>
  before
    .filter((one) => one.is_suspect)
    .map(({ key }) => key)
    .toSorted();

test.each([true, false])("an outage is shown only with related changes (ACLs: %p)", async (hasAcls) => {
  const token = hasAcls ? crypto.randomUUID() : undefined;
  const { url } = await startAgent(hasAcls ? { "acl.enabled": true, "acl.initial_management_token": token } : {});
  const company = createCompany({ scale: 0.02 });
  const tokens = await loadCompany({ url, token }, company);
  const change = async (key) =>
    send({ url, token: tokens[key.split("/")[0]] }, `PUT /kv/${key}`, { value: crypto.randomUUID() });
  const named = ["payments/api/prod/application.yaml", "payments/payments_api.json"];
  const others = Array.from({ length: 20 }, (_, at) => `search/flags/feature-${at}`);
  const keys = [...named, "payments/apiary/database", ...others];
  for (const key of [...keys, ...keys]) await change(key);
  await Bun.sleep(3);
  // The same output does not make one team's key the cause of another team's outage.
  const failing = company.teams.filter(({ name }) => name !== "search").map(({ instances }) => instances[0]);
  for (const instance of failing)
    await register({ url, token }, instance, { status: "critical", output: "no database" });
  expect(failing[0].service).toBe("payments-api");

  const related = [...named, "payments/apiary/database"].toSorted();
  const { items } = await send({ url, token }, "GET /cluster/attention");
  for (const [at, { service }] of failing.entries()) {
    const item = items.find(({ subject }) => subject.service === service);
    const { incidents } = await send({ url, token }, `GET /changes?outages&with_changes&since=1h&service=${service}`);
    for (const outage of [item, incidents[0]]) {
      expect([...new Set(suspects(outage))]).toEqual(at === 0 ? related : []);
      expect(outage.before.map(({ key }) => key)).toContain(others.at(-1));
    }
  }
  const { out } = await konsul(["cluster", "status"], { url, environment: { KONSUL_TOKEN: token ?? "" } });
  expect(out).toContain(`${named[0]} was changed at`);
  expect(out).not.toContain("search/");
});

test("a team's keys follow those that name the service, and `service get` gives their undo", async () => {
  const agent = await startAgent();
  const { url } = agent;
  await untilBody(agent, "GET /cluster/times", ({ times }) => times.length > 0);
  for (const name of ["shop-web", "shop-basket"]) await agent.call("PUT /register", { name, port: 80 });
  const keys = ["shop/web/port", "shop/prod/port", "shop/basket/port", "payments/prod/port"];
  for (const value of ["80", "8o"]) for (const key of keys) await konsul(["kv", "put", key, value], { url });
  // An import must not push out the edit before it.
  for (let at = 0; at < 12; at += 1) await agent.call(`PUT /kv/shop/flags/${at}`, "on");
  expect((await konsul(["service", "get", "shop-web"], { url })).problems).toBe("");
  await Bun.sleep(3);
  await agent.call("PUT /health/check/service:shop-web", { status: "critical" });
  const health = { CheckID: "serfHealth", Name: "Serf", Status: "critical" };
  const node = { Node: "shop-1", Address: "10.0.0.1", Service: { Service: "mail" }, Check: health };
  await agent.call("PUT /v1/catalog/register", node);

  const { items, incidents } = (await agent.call("GET /cluster/attention")).body;
  const { before } = items.find(({ subject }) => subject.service === "shop-web");
  expect(before.filter((one) => one.is_suspect).map(({ key }) => key)).toEqual(keys.slice(0, 2));
  expect(incidents).toMatchObject([{ cause: { name: "shop-1" }, before: [] }]);

  const { out, problems, code } = await konsul(["service", "get", "shop-web"], { url });
  expect([code, out.includes("shop/")]).toEqual([0, false]);
  expect(problems.match(/\S+(?= was changed at)/g)).toEqual(keys.slice(0, 2));
  expect((await konsul(["service", "get", "shop-web", "--json"], { url })).problems).toBe("");
  await konsul(/Undo: konsul (kv revert shop\/prod.*)/.exec(problems)[1].split(" "), { url });
  expect((await konsul(["kv", "get", "shop/prod/port"], { url })).out.trim()).toBe("80");
});
