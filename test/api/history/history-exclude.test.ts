import { afterEach, expect, test } from "bun:test";
import { AGENT_COMMAND } from "../../../src/cli/consul/agent.ts";
import { planOf } from "../../../src/cli/consul/agent/plan.ts";
import { parseCommandLine } from "../../../src/cli/consul/declaration.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, startAgent, stopAgents } from "../agent.ts";
import { sendHttp } from "../leaks/send.ts";

afterEach(stopAgents);

const base64 = (text) => Buffer.from(text).toString("base64");
const VAULT = { key: base64("vault/"), range_end: base64("vault0") };

/** `before`: the index at which `vault/keyring` had the value `secret`, and `app/a` the value `old`. */
async function given(settings = {}) {
  const agent = await startAgent({ "history.exclude": ["vault/"], "etcd.port": freePorts(1)[0], ...settings });
  const put = async (key, value) => (await agent.call(`PUT /kv/${key}`, value)).body.modify_index;
  await put("app/a", "old");
  await put("vault/same", "same");
  const before = await put("vault/keyring", "secret");
  for (const key of ["vault/keyring", "vault/new", "app/a"]) await put(key, "new");
  return { agent, put, before };
}

test("no read of the past returns an excluded value, or takes its key for missing", async () => {
  const { agent, before } = await given();
  const get = async (path) => (await agent.call(`GET ${path}`)).body;
  expect(await get(`/kv/vault/keyring?at=${before}`)).toMatchObject({
    error: "forgotten",
    message: expect.stringContaining("history.exclude"),
  });
  expect(await get("/kv/vault/keyring?versions")).toMatchObject({
    excluded: true,
    versions: [{ value: "new" }, { erased: true }],
  });
  expect((await get(`/kv/?at=${before}`)).entries).toMatchObject([
    { value: "old" },
    { key: "vault/keyring", erased: true },
    { value: "same" },
  ]);
  expect((await get(`/changes?prefix=vault/k&since=${before}&differences`)).differences).toMatchObject([
    { before: { erased: true }, after: { value: "new" } },
  ]);
  expect(JSON.stringify([await get("/changes"), await get("/changes?prefix=vault/")])).not.toContain("secret");
  expect((await call(agent.etcd, "POST /v3/kv/range", { ...VAULT, revision: before })).text).toContain(
    "has been compacted",
  );
});

test("a revert leaves all excluded keys alone, also those that did not exist then", async () => {
  const { agent, before } = await given();
  const skipped = ["vault/keyring", "vault/new"].map((key) => ({ key, reason: "excluded" }));
  expect((await agent.call(`PUT /kv/?revert=${before}`)).body).toMatchObject({ changed: 1, deleted: 0, skipped });
  for (const { key } of skipped) {
    expect((await agent.call(`PUT /kv/${key}?revert=${before}`)).body).toMatchObject({
      error: "conflict",
      reason: "excluded",
    });
    expect((await agent.call(`GET /kv/${key}`)).body.value).toBe("new");
  }
});

test.each(["168h", "0s"])("watches get live values, but replay no past one, with history.keep %s", async (keep) => {
  const { agent, put, before } = await given({ "history.keep": keep });
  const watchFrom = (index) => [
    sendHttp(agent.url, "GET", { path: `/watch?prefix=vault/&last_event_id=${index - 1}` }, ""),
    sendHttp(
      agent.etcd,
      "POST",
      { path: "/v3/watch", body: JSON.stringify({ create_request: { ...VAULT, start_revision: index } }) },
      "",
    ),
  ];
  const has = (text, value) => text.includes(`"${value}"`) || text.includes(`"${base64(value)}"`);
  const [old, recent] = [watchFrom(before), watchFrom(before + 1)];
  for (const watch of old) {
    await until("it must start again", () => watch.text, {
      is: (text) => /event: reset|compact_revision|"value"/.test(text),
    });
    expect(has(watch.text, "secret")).toBe(false);
  }
  for (const watch of recent) await until("it has the current values", () => has(watch.text, "new"));
  await Promise.all(["first", "second", "third"].map(async (value) => put("vault/live", value)));
  for (const watch of recent)
    await until("it has every live value", () => ["first", "second", "third"].every((value) => has(watch.text, value)));
  for (const { abort } of [...old, ...recent]) abort();
});

test("consul agent takes the prefixes from the environment", () => {
  process.env["KONSUL_HISTORY_EXCLUDE"] = "vault/, other/";
  try {
    const { config } = planOf(parseCommandLine(AGENT_COMMAND, ["-dev"]), { problemOf: () => undefined });
    expect(config.history.exclude).toEqual(["vault/", "other/"]);
  } finally {
    delete process.env["KONSUL_HISTORY_EXCLUDE"];
  }
});
