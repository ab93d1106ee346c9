import { afterEach, expect, test } from "bun:test";
import { konsul } from "../cli/command.ts";
import { createCompany } from "../company/company.ts";
import { loadCompany, register, send } from "../company/load.ts";
import { startAgent, stopAgents } from "./agent.ts";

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

  const related = [...named, ...(hasAcls ? ["payments/apiary/database"] : [])].toSorted();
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
