// `konsul migrate` with prepared queries. Another Konsul is the source.
import { afterEach, expect, test } from "bun:test";
import { konsul } from "../command.ts";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { startTarget } from "./target.ts";

afterEach(stopAgents);

const Service = { Service: "db" };

async function startBoth() {
  const old = await startAgent({ datacenter: "east", "acl.enabled": true, "acl.initial_management_token": "old" });
  const { ask, migrate } = await startTarget(old);
  const apiOf = (send) => async (request, body?) => {
    const response = await send(request.replace(" ", " /v1/"), body);
    if (response.status !== 200) throw new Error(`${request}: ${response.text}`);
    return response.body;
  };
  const source = apiOf(async (request, body) => old.call(request, body, { "x-consul-token": "old" }));
  const create = async (query) => (await source("POST query", { Service, ...query })).ID;
  const run = async (...more) => migrate("--from-token", "old", ...more);
  return { source, target: apiOf(ask), create, migrate, run };
}

const contentOf = async (api) => (await api("GET query")).map((one) => ({ ...one, CreateIndex: 0, ModifyIndex: 0 }));
const about = (sentences) => sentences.filter((sentence) => /prepared quer/i.test(sentence));

test("queries are copied with their IDs and tokens, and a repeated run follows the source", async () => {
  const { source, target, create, run } = await startBoth();
  const { SecretID: Token } = await source("PUT acl/token", {});
  const [a, b, gone] = [await create({ Name: "a", Token }), await create({ Name: "b" }), await create({ Name: "c" })];
  const all = { Service: "${name.full}", NodeMeta: { zone: "" }, Failover: { NearestN: 2 } };
  const template = await create({ Template: { Type: "name_prefix_match" }, Service: all, DNS: { TTL: "5s" } });
  const first = await run();
  expect([first.code, first.queries, about(first.differences)]).toEqual([0, 4, []]);
  expect(await contentOf(target)).toEqual(await contentOf(source));
  expect(await run()).toMatchObject({ code: 0, queries: 0 });

  // Two queries trade their names, one is created again, and one loses a condition whose value is empty.
  await source(`PUT query/${a}`, { Name: "spare", Service });
  await source(`PUT query/${b}`, { Name: "a", Service });
  await source(`PUT query/${a}`, { Name: "B", Service });
  await source(`DELETE query/${gone}`);
  await create({ Name: "c" });
  const [old] = await source(`GET query/${template}`);
  await source(`PUT query/${template}`, { ...old, Service: { ...all, NodeMeta: null } });
  const { code, queries, differences } = await run();
  expect([code, queries, about(differences)]).toEqual([0, 4, [expect.stringMatching(/deleted in Konsul: "c"$/)]]);
  expect(await contentOf(target)).toEqual(await contentOf(source));
  expect(await run()).toMatchObject({ code: 0, queries: 0 });
});

test("what was changed, deleted or created in Konsul stays so", async () => {
  const { source, target, create, run } = await startBoth();
  const ids = [await create({ Name: "changed" }), await create({ Name: "deleted" }), await create({ Name: "kept" })];
  await run();
  await target(`PUT query/${ids[0]}`, { Name: "changed", Service: { Service: "other" } });
  await target(`DELETE query/${ids[1]}`);
  await target(`PUT query/${ids[2]}`, { Name: "kept", Service: { Service: "other" } });
  await source(`DELETE query/${ids[2]}`);
  await target("POST query", { Name: "own", Service });
  await create({ Name: "own" });
  const before = await target("GET query");
  const { code, differences, failures } = await run();
  expect([code, about(differences), about(failures)]).toEqual([
    0,
    [
      expect.stringMatching(/changed in Konsul.*"changed"/),
      expect.stringMatching(/deleted in Konsul.*"deleted"/),
      expect.stringMatching(/was not copied.*aliases an existing query name.*"own"$/),
    ],
    [],
  ]);
  expect(await target("GET query")).toEqual(before);
});

test("a query is never copied without its token or its session, nor deleted for being hidden", async () => {
  const { source, target, create, migrate, run } = await startBoth();
  const Rules = ["key", "node", "service", "agent"].map((kind) => `${kind}_prefix "" { policy = "read" }`).join("\n");
  await source("PUT acl/policy", { Name: "few", Rules: `${Rules}\nquery_prefix "seen-" { policy = "read" }` });
  const { SecretID: few } = await source("PUT acl/token", { Policies: [{ Name: "few" }] });
  await source("PUT catalog/register", { Node: "n", Address: "127.10.0.1" });
  const { ID: Session } = await source("PUT session/create", { Node: "n", NodeChecks: [] });
  await create({ Name: "unseen", Token: few });
  const full = await run("--skip-acls");
  expect(about(full.differences)).toEqual([expect.stringMatching(/fails, because Konsul lacks its Token: "unseen"/)]);

  await create({ Name: "seen-token", Token: few });
  await create({ Name: "seen-session", Session });
  const { code, differences, failures } = await migrate("--from-token", few, "--skip-acls");
  expect([code, about(differences), about(failures)]).toEqual([
    0,
    [
      expect.stringContaining("could not be listed completely"),
      expect.stringMatching(/a session: "seen-session"/),
      expect.stringMatching(/hides its Token.*"seen-token"/),
    ],
    [],
  ]);
  expect((await target("GET query")).map(({ Name }) => Name)).toEqual(["unseen"]);
});

test.each([
  ["PUT", 400, "Connect is not supported"],
  ["PUT", 403, "Permission denied"],
  ["PUT", 404, "404 page not found"],
  ["GET", 403, "Permission denied"],
])("a query is named as left behind, with exit code 0, after %s gets %d: %s", async (method, status, text) => {
  const [old, target] = [await startAgent({ datacenter: "east" }), await startAgent({ datacenter: "east" })];
  await old.call("POST /v1/query", { Name: "q", Service });
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      const { pathname, search } = new URL(request.url);
      if (request.method === method && pathname.startsWith("/v1/query")) return new Response(text, { status });
      const body = request.method === "GET" ? undefined : await request.bytes();
      return fetch(`${target.url}${pathname}${search}`, { method: request.method, body, decompress: false });
    },
  });
  const { code, out } = await konsul(["migrate", "--from", old.url, "--json"], { url: proxy.url.origin });
  expect([code, about(JSON.parse(out).differences)]).toEqual([0, [expect.stringMatching(new RegExp(`${text}.*"q"$`))]]);
});
