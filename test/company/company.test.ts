import { afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { parse } from "yaml";
import { startAgent, startCluster, startMachine, stopAgents } from "../api/agent.ts";
import { SEED } from "../fuzz.ts";
import { createCompany } from "./company.ts";
import { VALUE_KINDS } from "./keys.ts";
import { loadCompany } from "./load.ts";

afterEach(stopAgents);

const SMALL = createCompany({ scale: 0.02, seed: SEED });
const distinct = (items, nameOf) => new Set(items.map(nameOf)).size;

test(`the seed decides the company (seed ${SEED})`, () => {
  expect(createCompany({ scale: 0.02, seed: SEED })).toEqual(SMALL);
  expect(createCompany({ scale: 0.02, seed: SEED + 1 })).not.toEqual(SMALL);
});

test("an invalid scale or seed is rejected", () => {
  for (const scale of [0.01, Number.NaN]) expect(() => createCompany({ scale })).toThrow("The scale must");
  expect(() => createCompany({ seed: Number.NaN })).toThrow("The seed must");
});

test("scale 1 has 300 services, 2,000 instances and 30,000 keys", () => {
  const { teams } = createCompany({ seed: SEED });
  const instances = teams.flatMap((team) => team.instances);
  const keys = teams.flatMap((team) => team.keys);
  expect(distinct(instances, ({ service }) => service)).toBe(300);
  expect(distinct(instances, ({ id, host }) => `${id}@${host.name}`)).toBe(2000);
  expect(instances.filter(({ id }) => id === "payments-api").length).toBeGreaterThan(50);
  expect(distinct(keys, ({ key }) => key)).toBe(30_000);
});

test("at the smallest scale, each team has every kind of value, and an ID on several hosts", () => {
  for (const { keys, instances } of SMALL.teams) {
    expect(new Set(keys.map(({ kind }) => kind))).toEqual(new Set(VALUE_KINDS));
    const { yaml, url, large } = Object.fromEntries(keys.map(({ kind, value }) => [kind, String(value)]));
    expect(yaml.split("\n").length).toBeGreaterThan(50);
    expect(parse(yaml).database.url).toBe(url);
    expect(url.length).toBeGreaterThan(200);
    expect(large.length).toBe(100_000);
    expect(distinct(instances, ({ id }) => id)).toBeLessThan(instances.length);
  }
});

test("loaded through a follower, a team's data is complete, and closed to the other teams", async () => {
  const { followers, token } = await startCluster({ "acl.enabled": true });
  const [agent] = followers;
  const tokens = await loadCompany({ url: agent.url, token }, SMALL);
  for (const { name, keys, services, instances } of SMALL.teams) {
    const read = (path, team = name) => agent.call(`GET ${path}`, undefined, { "x-konsul-token": tokens[team]! });
    const stored = (await read(`/v1/kv/${name}/?recurse`)).body.map(({ Key, Value }) => [Key, Value ?? ""]);
    expect(new Map(stored)).toEqual(new Map(keys.map(({ key, value }) => [key, Buffer.from(value).toBase64()])));
    const found = await Promise.all(services.map((service) => read(`/services/${service}?passing`)));
    expect(found.flatMap(({ body }) => body.instances)).toHaveLength(instances.length);
    expect(
      (await agent.call(`GET /changes?prefix=${name}/&limit=1`, undefined, { "x-konsul-token": token })).text,
    ).toContain(`team-${name}`);
    for (const other of SMALL.teams.filter((team) => team.name !== name)) {
      for (const path of [`/kv/${keys[0].key}`, `/kv/?prefix=${name}/`, `/services/${services[0]}`])
        expect([path, (await read(path, other.name)).status]).toEqual([path, 403]);
    }
  }
});

test("it loads through a client agent, and without ACLs", async () => {
  const { leader, peers } = await startCluster({}, 1);
  const { url } = await startMachine(peers, { "raft.node_name": "app-1", "dns.port": 0 });
  expect(await loadCompany({ url }, SMALL)).toEqual({});
  expect((await leader.call("GET /v1/kv/?keys")).body).toHaveLength(600);
  const checks = (await leader.call("GET /v1/health/state/passing")).body.filter(({ ServiceID }) => ServiceID !== "");
  // A check without a type contacts nothing.
  expect(checks.map(({ Type }) => Type)).toEqual(Array.from({ length: 40 }, () => ""));
});

test("the command prints the teams' tokens", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const env = { KONSUL_HTTP_ADDR: agent.url, KONSUL_TOKEN: (await agent.call("POST /acl/bootstrap")).body.secret };
  const printed = await Bun.$`${process.execPath} ${join(import.meta.dir, "main.ts")} --scale 0.02`.env(env).text();
  const headers = { "x-konsul-token": /^export SHOP_TOKEN=(.+)$/m.exec(printed)![1] };
  expect((await agent.call("GET /kv/shop/web/prod/db/url", undefined, headers)).status).toBe(200);
});
