import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { registrationProblem } from "../../../src/agent/index.ts";
import { startAgent, stopAgents } from "../agent.ts";

let agent: Awaited<ReturnType<typeof startAgent>>;
beforeAll(async () => {
  agent = await startAgent({ "checks.allow": ["127.0.0.0/8"], "checks.scripts": "true" });
});
afterAll(stopAgents);

const put = async (path: string, body: unknown) => agent.call(`PUT /v1/${path}`, body);
const node = { Node: "n9", Address: "127.10.0.9" };

/** How a check of a server gets in; each way answers with the refusal. */
const agentWays = {
  "agent/check/register": async (check) => (await put("agent/check/register", { Name: "c", ...check })).text,
  "agent/service/register, Check": async (Check) => (await put("agent/service/register", { Name: "s", Check })).text,
  "agent/service/register, Checks": async (check) =>
    (await put("agent/service/register", { Name: "s", Checks: [{ TTL: "30s" }, check] })).text,
  "the sidecar of a service": async (Check) =>
    (await put("agent/service/register", { Name: "s", Connect: { SidecarService: { Check } } })).text,
  "a service of a file": async (check) => registrationProblem("service", { name: "s", checks: [check] }) ?? "",
  "a check of a file": async (check) => registrationProblem("check", { name: "c", ...check }) ?? "",
};
const catalogWays = {
  "catalog/register, Check": async (check) =>
    (await put("catalog/register", { ...node, Check: { Name: "c", ...check } })).text,
  "catalog/register, Checks": async (check) =>
    (await put("catalog/register", { ...node, Checks: [{ Name: "c", ...check }] })).text,
  txn: async (check) =>
    (await put("txn", [{ Check: { Verb: "set", Check: { Node: "n9", Name: "c", ...check } } }])).text,
};

describe("no way in passes over what a check asks for", () => {
  test.each(Object.entries(agentWays))("%s", async (_, refusalOf) => {
    // Without the container, the command would run on the server.
    expect(await refusalOf({ DockerContainerID: "none", Args: ["/bin/true"], Interval: "1s" })).toContain(
      "DockerContainerID is not supported",
    );
    expect(await refusalOf({ TTL: "30s", Timout: "5s" })).toContain('unknown field "Timout"');
    expect(await refusalOf({ TTL: "30s", Namespace: "team" })).toContain("Namespace");
    expect(await refusalOf({ TTL: 30 })).toContain('"30s"');
    expect(await refusalOf({ TTL: "30s", Timeout: null, Method: "", DockerContainerID: "", Args: [] })).toBe("");
  });

  test.each(Object.entries(catalogWays))("%s", async (_, refusalOf) => {
    // No server runs the checks of the catalog: what it would do stands in the definition.
    for (const field of ["HTTP", "Timout"])
      expect(await refusalOf({ Status: "passing", [field]: "http://127.0.0.1/" })).toMatch(
        new RegExp(`unknown field \\\\?"${field}`),
      );
    expect(await refusalOf({ Status: "passing", Partition: "team" })).toContain("Partition");
    expect((await put("catalog/register", { ...node, Chek: { Name: "c" } })).text).toContain("Chek");
    const definition = { HTTP: "http://127.0.0.1/", Interval: "10s" };
    await put("catalog/register", node);
    expect(await refusalOf({ Status: "passing", Definition: definition })).not.toMatch(/unknown|Invalid|"Errors":\[/);
    const { body } = await agent.call("GET /v1/health/node/n9");
    expect(body[0].Definition).toEqual(definition);
  });
});

test("a value that is too long for the registry is rejected with its limit, as a fault of the request", async () => {
  const { status, text } = await put("agent/check/register", { Name: "long", TTL: "30s", Notes: "x".repeat(70_000) });
  expect([status, text]).toEqual([400, expect.stringContaining("4096")]);
});

test("a report is kept up to the size that its check names, with whole characters", async () => {
  await put("agent/check/register", { Name: "noisy", TTL: "30s", OutputMaxSize: 10 });
  expect((await put("agent/check/update/noisy", { Status: "warning", Output: "é".repeat(100_000) })).status).toBe(200);
  await put("agent/check/register", { Name: "noisy2", TTL: "30s", OutputMaxSize: 11 });
  await put("agent/check/update/noisy2", { Status: "warning", Output: "é".repeat(6) });
  const { body } = await agent.call("GET /v1/agent/checks");
  expect(body.noisy.Output).toBe("ééééé ... (captured 10 of 200000 bytes)");
  expect(body.noisy2.Output).toBe("ééééé ... (captured 11 of 12 bytes)");
});

test("old clients report by GET, and pages of other origins do not", async () => {
  await put("agent/check/register", { Name: "job", TTL: "1h" });
  const status = async (word: string, site?: string) =>
    (
      await agent.call(
        `GET /v1/agent/check/${word}/job`,
        undefined,
        site === undefined ? {} : { "sec-fetch-site": site },
      )
    ).status;
  expect(await status("pass")).toBe(200);
  expect([await status("fail", "cross-site"), await status("fail", "same-site")]).toEqual([403, 403]);
  expect((await agent.call("GET /v1/agent/checks")).body.job.Status).toBe("passing");
});
