// A repeated `konsul migrate` follows deletions in Consul. Where none is installed, another agent stands in.
import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { cleanUp } from "../../e2e/agent-process.ts";
import { CONSUL, MANAGEMENT, startConsul } from "../../e2e/terraform/programs.ts";
import { konsul } from "../command.ts";

afterEach(async () => {
  await stopAgents();
  await cleanUp();
});

const ACLS = { "acl.enabled": true, "acl.initial_management_token": MANAGEMENT };

function clientOf(url: string) {
  const ask = async (method: string, path: string, body?: string) => {
    const response = await fetch(`${url}/v1/${path}`, { method, body, headers: { "x-consul-token": MANAGEMENT } });
    if (![200, 404].includes(response.status)) throw new Error(`${path}: ${await response.text()}`);
    return response.ok ? response.json() : [];
  };
  return {
    url,
    ask,
    put: async (value: string, ...keys: string[]) =>
      ask("PUT", "txn", JSON.stringify(keys.map((Key) => ({ KV: { Verb: "set", Key, Value: btoa(value) } })))),
    delete: async (...keys: string[]) =>
      ask("PUT", "txn", JSON.stringify(keys.map((Key) => ({ KV: { Verb: "delete", Key } })))),
    keys: async () => (await ask("GET", "kv/?keys")).filter((key) => !key.startsWith("konsul/")),
  };
}

const startSource = async () => clientOf(CONSUL[1] ? await startConsul() : (await startAgent(ACLS)).url);

async function startTarget() {
  const next = clientOf((await startAgent(ACLS)).url);
  const migrate = async (from: string, token = MANAGEMENT) => {
    const words = ["migrate", "--from", from, "--from-token", token, "--token", MANAGEMENT, "--skip-acls", "--json"];
    const { code, out, problems } = await konsul(words, { url: next.url });
    expect([code, problems]).toEqual([0, expect.any(String)]);
    return JSON.parse(out);
  };
  return { ...next, migrate };
}

test("only an unchanged copy follows its original", async () => {
  const [old, next] = await Promise.all([startSource(), startTarget()]);
  await old.put("1", "gone", "odd name%", "changed", "changed alike", "written alike", "kept", "secret/a");
  await next.put("1", "own", "written alike");
  await next.migrate(old.url);
  await next.put("2", "changed", "changed alike");
  await old.put("2", "changed alike");
  await next.migrate(old.url);
  await old.delete("gone", "odd name%", "changed", "changed alike", "written alike");

  const Rules = 'key_prefix "" { policy = "read" } key_prefix "secret/" { policy = "deny" }';
  await old.ask("PUT", "acl/policy", JSON.stringify({ Name: "few", Rules }));
  const { SecretID: few } = await old.ask("PUT", "acl/token", '{"Policies":[{"Name":"few"}]}');
  expect(await next.migrate(old.url, few)).toMatchObject({ deleted: 2 });
  expect(await next.keys()).toEqual(["changed", "changed alike", "kept", "own", "secret/a", "written alike"]);

  await old.put("again", "gone");
  expect(await next.migrate(old.url)).toMatchObject({ written: 1, deleted: 0 });
});

test("of two sources with one datacenter name, each deletes only its own copies", async () => {
  const [first, second, next] = await Promise.all([startSource(), startSource(), startTarget()]);
  await first.put("1", "a", "both");
  await second.put("2", "b", "both");
  await next.migrate(first.url);
  await next.migrate(second.url);
  await first.delete("both");
  await next.migrate(first.url);
  expect(await next.keys()).toEqual(["a", "b", "both"]);
  await second.delete("b", "both");
  await next.migrate(second.url);
  expect(await next.keys()).toEqual(["a"]);
});

test("a source that has lost its data deletes nothing", async () => {
  const [old, empty, next] = await Promise.all([startSource(), startSource(), startTarget()]);
  for (let value = 0; value < 30; value += 1) await old.put(String(value), "a");
  let behind = old;
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const { url } = pathname === "/v1/status/peers" ? old : behind;
      const headers = { "x-consul-token": MANAGEMENT, "accept-encoding": "identity" };
      return fetch(url + pathname + search, { method: request.method, headers, body: (await request.text()) || null });
    },
  });
  await next.migrate(proxy.url.origin);
  behind = empty;
  expect((await next.migrate(proxy.url.origin)).differences).toContainEqual(expect.stringContaining("lost data"));
  expect(await next.keys()).toEqual(["a"]);
});
