import { afterEach, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { createCompany } from "../../company/company.ts";
import { loadCompany, register, send } from "../../company/load.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents, untilBody } from "../agent.ts";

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
      const edits = outage.before.filter(({ was }) => was !== null);
      expect([...new Set(suspects({ before: edits }))]).toEqual(at === 0 ? related : []);
      expect(suspects(outage).filter((key) => !service.startsWith(key.split("/")[0]))).toEqual([]);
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
  const imported = [11, 10, 9, 8, 7, 6, 5, 4, 3].map((at) => `shop/flags/${at}`);
  const suspected = new Set(before.filter((one) => one.is_suspect).map(({ key }) => key));
  expect([...suspected]).toEqual([...keys.slice(0, 2), ...imported]);
  expect(incidents).toMatchObject([{ cause: { name: "shop-1" }, before: [] }]);

  const { out, problems, code } = await konsul(["service", "get", "shop-web"], { url });
  expect([code, out.includes("shop/")]).toEqual([0, false]);
  expect(problems.match(/\S+(?= was changed at)/g)).toEqual(keys.slice(0, 2));
  expect((await konsul(["service", "get", "shop-web", "--json"], { url })).problems).toBe("");
  await konsul(/Undo: konsul (kv revert shop\/prod.*)/.exec(problems)[1].split(" "), { url });
  expect((await konsul(["kv", "get", "shop/prod/port"], { url })).out.trim()).toBe("80");
});

test.each([
  ["shop/web/level", "shop/web/new", 1, 0],
  ["shop/web/level", "shop/web/new", 2, 2],
  ["shop/web/level", "shop/web/new", 0, 30],
  ["shop/web/level", "shop/prod/new", 4, 3],
  ["shop/prod/level", "shop/web/new", 1, 30],
])("an edit of %s precedes new keys in %s: %d before it, %d after it", async (edited, prefix, earlier, later) => {
  const token = crypto.randomUUID();
  const { url } = await startAgent({ "acl.enabled": true, "acl.initial_management_token": token });
  const call = async (request, body) => send({ url, token }, request, body);
  await until("the history has times", async () => (await call("GET /cluster/times")).times.length > 0);
  await call("PUT /register", { name: "shop-web", port: 80 });
  const created = Array.from({ length: earlier + later }, (_, at) => `${prefix}/${at}`);
  for (const key of [edited, ...created.toSpliced(earlier, 0, edited), "mail/port"])
    await call(`PUT /kv/${key}`, { value: crypto.randomUUID() });
  await Bun.sleep(3);
  await call("PUT /health/check/service:shop-web", { status: "critical" });
  for (const words of ["service get shop-web", "cluster status"]) {
    const { out, problems } = await konsul(words.split(" "), { url, environment: { KONSUL_TOKEN: token } });
    const shown = out + problems;
    expect(shown.match(/\S+(?= was \w+ at)/g)).toEqual([edited, ...created.toReversed().slice(0, 4)]);
    expect(shown.includes("Not shown")).toBe(created.length > 4);
  }
});

test("the same token's edits for another service do not hide a new key", async () => {
  const token = crypto.randomUUID();
  const { url } = await startAgent({ "acl.enabled": true, "acl.initial_management_token": token });
  const call = async (request, body) => send({ url, token }, request, body);
  await until("the history has times", async () => (await call("GET /cluster/times")).times.length > 0);
  for (const name of ["shop", "mail"]) await call("PUT /register", { name, port: 80 });
  const edited = ["shop/a", "shop/b", "mail/a", "mail/b", "mail/c"];
  for (const key of [...edited, "shop/new", ...edited]) await call(`PUT /kv/${key}`, { value: crypto.randomUUID() });
  await Bun.sleep(3);
  await call("PUT /health/check/service:shop", { status: "critical" });
  const { out } = await konsul(["cluster", "status"], { url, environment: { KONSUL_TOKEN: token } });
  expect(out.match(/\S+(?= was \w+ at)/g).slice(0, 3)).toEqual(["shop/b", "shop/a", "shop/new"]);
});

test("`service get` names each key once, before the service's own failure, also if that joins an incident", async () => {
  const agent = await startAgent();
  const { url } = agent;
  await untilBody(agent, "GET /cluster/times", ({ times }) => times.length > 0);
  const put = async (key, ...values) => {
    for (const value of values) await agent.call(`PUT /kv/${key}`, value);
  };
  const fail = async (name) => {
    await Bun.sleep(3);
    await agent.call(`PUT /health/check/service:${name}`, { status: "critical", output: "HTTP 500 Oops: " });
    await Bun.sleep(3);
  };
  const changesOf = async (name) => (await konsul(["service", "get", name], { url })).problems;
  const early = ["shop-web", "shop-cart", "pay-web"];
  for (const name of [...early, "crm-web"]) await agent.call("PUT /register", { name, port: 80 });
  for (const key of ["shop/cart/port", "shop/prod/port", "crm/a", "crm/b", "crm/c"]) await put(key, "1", "2");
  await put("crm/db", "1");
  for (const name of early) await fail(name);
  expect((await changesOf("shop-web")).match(/\S+(?= was \w+ at)/g)).toEqual(["shop/prod/port"]);

  await put("crm/web/port", "80", "8o");
  await agent.call("DELETE /kv/crm/db");
  for (const key of ["crm/pool", "crm/size"]) await put(key, "1", "2", "3", "4", "5", "6");
  await fail("crm-web");
  await put("crm/web/port", "81");
  await put("crm/later", "1", "2");
  expect((await agent.call("GET /cluster/attention")).body.incidents).toMatchObject([{ all: 4 }]);
  const lines = (await changesOf("crm-web")).replaceAll(/ at .* UTC| --(to|http|addr).*/g, "").split("\n");
  expect(lines.map((line) => line.trim()).filter(Boolean)).toEqual([
    "Changes before the failure:",
    "crm/web/port was changed, and has changed since",
    "History: konsul kv history crm/web/port",
    ...["crm/size", "crm/pool"].flatMap((key) => [
      `${key} was changed (the last of at least 5 changes)`,
      `History: konsul kv history ${key}`,
    ]),
    "crm/db was deleted (the last of at least 2 changes)",
    "History: konsul kv history crm/db",
    "crm/c was changed",
    "Undo: konsul kv revert crm/c",
    "Not shown: at least 2 more keys",
  ]);
  const { changes } = (await agent.call("GET /changes?service=crm-web")).body;
  expect(changes.find(({ key }) => key === "crm/db").is_suspect).toBe(true);
  expect((await konsul(["cluster", "status"], { url })).out).toContain("Checks fail with HTTP 500 Oops since");
});

test.each([
  ["an edit", 6, ["1", "2"]],
  ["an edit", 30, ["1", "2"]],
  ["a new key", 30, ["2"]],
])("%s in one environment is shown after %d edits in another", async (_, count, values) => {
  const agent = await startAgent();
  await untilBody(agent, "GET /cluster/times", ({ times }) => times.length > 0);
  await agent.call("PUT /register", { name: "pay", port: 80 });
  for (const value of values) await agent.call("PUT /kv/pay/prod/port", value);
  const others = Array.from({ length: count }, (_key, at) => `pay/dev/${at}`);
  for (const value of ["1", "2"]) for (const key of others) await agent.call(`PUT /kv/${key}`, value);
  await Bun.sleep(3);
  await agent.call("PUT /health/check/service:pay", { status: "critical" });
  const [first, ...rest] = others.toReversed().slice(0, 4);
  for (const words of ["service get pay", "cluster status"]) {
    const { out, problems } = await konsul(words.split(" "), { url: agent.url });
    expect((out + problems).match(/\S+(?= was \w+ at)/g)).toEqual([first, "pay/prod/port", ...rest]);
  }
});
