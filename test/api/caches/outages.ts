// The end of a run: each row with an age is taken to that age, and each fallback into its outage.
import type { Prng } from "../../../src/base/index.ts";
import { startJwtProvider } from "../../jwt-provider.ts";
import { until } from "../../until.ts";
import { asAdmin } from "../linked.ts";
import { register } from "./changes.ts";
import { compare, expectAnswer, plainAnswers } from "./compare.ts";
import { readsOf } from "./reads.ts";
import { DNS_STALE_MS, type World } from "./world.ts";

const [SECOND_MS, MINUTE_MS, HOUR_MS] = [1000, 60_000, 3_600_000];
const SERVFAIL = '["SERVFAIL"]';
const CATALOG = ["GET /v1/health/service/web", "GET /v1/catalog/nodes", "GET /services/db"];

export async function runOutages(world: World, random: Prng) {
  await outdateLookup(world, random);
  await ageViews(world);
  await loseProvider(world);
  await loseServers(world, random);
}

/** A step may take longer than the second for which a lookup is cached. */
async function outdateLookup(world: World, random: Prng) {
  await world.ask("POST /v1/query", { Name: "quick", Token: world.tokens[0], Service: { Service: "quick" } });
  for (let count = 0; count < 3; count += 1) {
    await register(world, random, { service: "quick", Status: "passing" });
    await compare(world, readsOf(world, ["DNS quick.query SRV"]));
  }
}

async function ageViews({ ask, servers, settle }: World) {
  const keyCount = async () => (await ask("GET /cluster/servers?max_age=1m")).facts.keys;
  const skip = () => servers.forEach(({ clock }) => clock.skip(2 * SECOND_MS));
  skip();
  const [before] = await Promise.all([keyCount(), keyCount()]);
  await ask("PUT /kv/zoo/new", "");
  await settle();
  skip();
  expectAnswer("The count of keys, 2 s after a write", String(await keyCount()), String(before + 1));
}

/** In `east`, whose one server survives a jump of its clock. */
async function loseProvider({ ask, east }: World) {
  const provider = await startJwtProvider({ alg: "ES256" });
  const config = { jwks_url: provider.jwksUrl, jwt_supported_algs: ["ES256"], bound_audiences: ["konsul"] };
  await ask("PUT /acl/auth-methods/ci", { type: "jwt", config }, east);
  await ask("PUT /acl/policies/ci", { rules: [{ resource: "kv", prefix: "", capabilities: ["read"] }] }, east);
  await ask("POST /acl/binding-rules", { auth_method: "ci", bind_type: "policy", bind_name: "ci" }, east);
  const sign = () => provider.sign({ exp: Math.floor(Date.now() / 1000) + 86_400 });
  const expectLogin = async (what, jwt, isAccepted) => {
    const { status } = await asAdmin({ url: east.url }, "POST /acl/login", { auth_method: "ci", bearer_token: jwt });
    expectAnswer(`A login with ${what} is accepted`, String(status === 200), String(isAccepted));
  };
  const revoked = sign();
  for (const which of ["a new key", "a known key"]) await expectLogin(which, revoked, true);
  provider.rotate({ revokes: true });
  east.clock.skip(5 * MINUTE_MS);
  await expectLogin("a key that was revoked 5 minutes ago", revoked, false);
  provider.intercept = () => new Response("down", { status: 503 });
  east.clock.skip(55 * MINUTE_MS);
  await expectLogin("a key of 55 minutes ago, in an outage", sign(), true);
  east.clock.skip(5 * MINUTE_MS);
  await expectLogin("a key of an hour ago, in an outage", sign(), false);
}

async function loseServers(world: World, random: Prng) {
  const { ask, client } = world;
  const all = (lines) => readsOf(world, lines);
  const [query, names] = [all(["DNS last.query SRV"]), all(["GET /v1/catalog/datacenters"])];
  const [http, dns] = [all(CATALOG), all(["DNS web.service SRV", "DNS n1.node A"])];
  await ask("POST /v1/query", { Name: "last", Token: world.tokens[0], Service: { Service: "last", Tags: ["!old"] } });
  const nodes = ["same", "gone", "critical", "retagged"];
  for (const node of nodes) await register(world, random, { service: "last", node, Status: "passing" });
  await compare(world, [...query, ...names]);

  // The client agent hears of these changes, but does not execute the query again.
  const failing = { CheckID: "last", Name: "up", ServiceID: "last", Status: "critical" };
  const [{ Service }] = await ask('GET /v1/health/service/last?filter=Node.Node=="retagged"');
  const retagged = { Service: "last", Port: Service.Port, Tags: ["old"] };
  await ask("PUT /v1/catalog/deregister", { Node: "gone" });
  await ask("PUT /v1/catalog/register", { Node: "critical", SkipNodeUpdate: true, Check: failing });
  await ask("PUT /v1/catalog/register", { Node: "retagged", SkipNodeUpdate: true, Service: retagged });
  await ask("DELETE /datacenters/east");
  await compare(world, [...http, ...dns, ...names]);
  const reads = [...http, ...dns, ...names, ...query];
  const answers = await plainAnswers(world, reads);
  const expectAll = async (when, asked, wanted?) => {
    for (const read of asked)
      expectAnswer(`${read.name} ${when}`, await read.send(client), wanted ?? answers[reads.indexOf(read)]);
  };

  // A server that stops gracefully would change the catalog.
  await Promise.all(world.servers.map(async (server) => server.stop()));
  client.clock.skip(DNS_STALE_MS - 5 * MINUTE_MS);
  await expectAll("without servers", [...reads, ...query]);
  client.clock.skip(5 * MINUTE_MS);
  await expectAll("after dns.max_stale", [...dns, ...query], SERVFAIL);

  await restartAlone(world);
  await expectAll("from the stored catalog", http);
  await client.stop();
  client.clock.skip(24 * HOUR_MS);
  await restartAlone(world);
  expectAnswer("The status after machine.catalog_max_age", (await http[0].send(client)).slice(1, 2), "5");
}

async function restartAlone({ restart, client }: World) {
  await restart(client);
  client.clock.skip(5 * SECOND_MS);
  await until("the stored catalog is read", () => /stored (?:one|catalog)/.test(client.log()));
}
