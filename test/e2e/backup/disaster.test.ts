// All servers are killed and lose their disks. New ones start with the same configuration.
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { cleanUp, konsul, startAgent, stopAtCleanUp } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { ask, must, Site, TOKEN } from "./site.ts";

afterEach(cleanUp);

/** Runs each step again and again. Returns the function that ends this. */
function keepDoing(steps: readonly (() => Promise<unknown>)[], pauseMs: number) {
  let isOver = false;
  stopAtCleanUp(() => (isOver = true));
  const loops = steps.map(async (step) => {
    while (!isOver) await step().then(async () => Bun.sleep(pauseMs));
  });
  return async () => {
    isOver = true;
    await Promise.all(loops);
  };
}

/** Reads what exists all the time, and notes each response that lacks it, or has a lower index than an earlier one. */
function reader(url: string, path: string, token: string, violations: string[]) {
  let highest = 0;
  return async () => {
    const { status = 503, text = "", index = 0 } = (await ask(url, `GET ${path}`, undefined, token)) ?? {};
    if (status >= 500) return;
    if (status !== 200 || !text.includes("canary") || index < highest)
      violations.push(`${url}${path}: ${status} at index ${index} after ${highest}: ${text.slice(0, 200)}`);
    highest = Math.max(highest, index);
  };
}

async function lock(url: string, key = "lock") {
  const { id } = await must(url, "POST /sessions", { ttl: "1h", lock_delay: "0s" });
  return { session: id, fencingToken: (await must(url, `PUT /kv/${key}?acquire=${id}`, "held")).modify_index };
}

/** Returns the age of the oldest write that was lost. The load goes on for at least `loadMs` after an upload. */
async function loseUnderLoad(site: Site, loadMs: number): Promise<number> {
  const [url] = site.urls;
  const rules = ["kv", "service", "health"].map((resource) => ({ resource, prefix: "", capabilities: ["read"] }));
  await must(url, "PUT /acl/policies/reader", { rules });
  const { secret } = await must(url, "POST /acl/tokens", { policies: ["reader"] });
  const [etcd] = freePorts(1);
  const client = await startAgent([
    "--client",
    "--node-name=app-1",
    `--data-dir=${join(site.folder, "client")}`,
    ...site.peers.map((peer) => `--join=${peer}`),
    "--join-token=secret",
    "--dns-port=0",
    `--etcd-port=${etcd}`,
  ]);
  const etcdUrl = `http://127.0.0.1:${etcd}`;
  const register = async (name) => must(client.url, "PUT /v1/agent/service/register", { Name: name, Port: 80 });
  await register("canary");
  await must(url, "PUT /kv/canary", "canary");
  await must(url, "PUT /kv/expiring?ttl=1h", "1");
  const { ID: lease } = await must(etcdUrl, "POST /v3/lease/grant", { TTL: 3600 });
  await must(etcdUrl, "POST /v3/kv/put", { key: btoa("leased"), value: btoa("1"), lease });
  const before = await lock(url);
  for (const one of [...site.urls, client.url])
    await until(`${one} has the service`, async () => ask(one, "GET /v1/catalog/service/canary?stale"), {
      is: (response) => response?.text.includes("app-1"),
    });
  for (const one of site.urls) await must(one, "GET /kv/canary?consistent");

  const violations: string[] = [];
  const paths = ["/kv/canary", "/kv/canary?consistent", "/v1/kv/canary?stale", "/v1/catalog/service/canary?stale"];
  const readers = [...site.urls, client.url].flatMap((one) =>
    paths.map((path) => reader(one, path, path.includes("catalog") ? TOKEN : secret, violations)),
  );
  const stopReading = keepDoing(readers, 200);
  const acknowledged: { key: string; index: number; at: number }[] = [];
  let count = 0;
  const writers = [...site.urls, client.url].map((one) => async () => {
    const key = `load/${count++}`;
    const response = await ask(one, `PUT /kv/${key}`, key);
    if (response?.status === 200) acknowledged.push({ key, index: response.body.modify_index, at: Date.now() });
  });
  const stopWriting = keepDoing(writers, 40);
  await until("there is load", () => acknowledged.length >= 100);
  const shipped = await site.untilShipped(acknowledged[99].index);
  const shippedCount = acknowledged.length;
  const endsAt = Date.now() + loadMs;
  await until("there are further writes", () => acknowledged.length >= shippedCount + 20 && Date.now() >= endsAt);
  const lostAt = Date.now();
  await site.destroy();
  const earlier = [...acknowledged];
  await register("during-the-outage");

  await site.start();
  await site.untilReady();
  await until("writes succeed again", () => acknowledged.length >= earlier.length + 20);
  await stopWriting();
  for (const name of ["canary", "during-the-outage"])
    await until(`${name} is passing`, async () => must(url, `GET /v1/health/service/${name}?passing`), {
      is: (found) => found.length === 1 && found[0].Checks.some(({ CheckID }) => CheckID === "serfHealth"),
    });
  await stopReading();
  expect(violations).toEqual([]);

  const present = new Set(await must(url, "GET /v1/kv/load/?keys&consistent"));
  const lost = acknowledged.filter(({ key }) => !present.has(key));
  const highest = Math.max(...earlier.map(({ index }) => index));
  expect(lost.filter(({ index }) => index <= shipped || index > highest + 2 ** 20)).toEqual([]);

  expect((await must(url, "GET /kv/expiring")).expires).toBeString();
  await must(etcdUrl, "POST /v3/lease/revoke", { ID: lease });
  expect((await ask(url, "GET /kv/leased?consistent")).status).toBe(404);
  expect((await ask(url, `PUT /sessions/${before.session}/renew`)).status).toBe(404);
  const next = await lock(url, "other");
  expect((await ask(url, `PUT /kv/lock?acquire=${next.session}`, "")).status).toBe(409);
  expect(next.fencingToken).toBeGreaterThan(highest);
  expect((await ask(url, `GET /kv/canary?at=${shipped}`)).body.error).toBe("forgotten");
  const old = await ask(etcdUrl, "POST /v3/kv/range", { key: btoa("canary"), revision: shipped });
  expect(old.text).toContain("compacted");
  return lostAt - (lost[0]?.at ?? lostAt);
}

test("under load, the data comes back, and no client sees an empty store or a lower index", async () => {
  await loseUnderLoad(await Site.create(), 0);
});

// It depends on the clock, so it needs a machine on which no process stalls for seconds.
test.if(requires("--long"))("with the default interval, no write older than ten seconds is lost", async () => {
  // Shortly before the next upload is the worst moment.
  const ageMs = await loseUnderLoad(await Site.create(3, []), 19_500);
  console.log(`figure: the oldest lost write was acknowledged ${ageMs} ms before the loss of all servers`);
  expect(ageMs).toBeLessThan(10_000);
});

test("a restore cannot end before its indexes are reserved, and a successor begins it again", async () => {
  const site = await Site.create();
  await site.untilShipped(await site.fill(2000));
  await site.destroy();
  // A file in the place of the directory makes each attempt fail before it stages rows.
  const obstacle = join(site.store, "indexes");
  writeFileSync(obstacle, "");
  await site.start();
  const statusOf = async () => (await ask(site.urls[0], "GET /cluster/status"))?.body;
  const { leader } = await until("an attempt has failed", statusOf, {
    is: (status) => status?.leader && /indexes.*keeps trying/.test(status.restore_pending),
  });
  const killed = Number(leader.id.at(-1));
  await site.servers[killed].end("SIGKILL");
  rmSync(obstacle);

  await must(site.urls[(killed + 1) % 3], "PUT /kv/filled", "again");
  await site.startOne(killed);
  for (const at of [0, 1, 2]) expect(await site.keyCount(at)).toBe(2001);
  expect(await must(site.urls[killed], "GET /kv/filled?raw&consistent")).toBe("again");
});

test("a store that is down is waited for, and indexes rise after each of several disasters", async () => {
  const site = await Site.create(1);
  const [url] = site.urls;
  await site.untilShipped(await site.fill(10));
  await site.destroy();
  const first = site.timelines();
  renameSync(site.store, `${site.store}.away`);
  await site.start();
  await untilLogged(site.servers[0], "keeps trying");
  for (const token of [TOKEN, "another"]) {
    const { out, problems } = await konsul(["cluster", "status"], { url, environment: { KONSUL_TOKEN: token } });
    expect(out + problems).toMatch(new RegExp(`waits for its backup: .*${site.store}`));
  }
  renameSync(`${site.store}.away`, site.store);
  const second = (await must(url, "PUT /kv/filled", "second")).modify_index;
  expect(await site.keyCount()).toBe(11);

  // As if this cluster had been lost before its first upload.
  await site.destroy();
  for (const name of site.timelines()) if (!first.includes(name)) rmSync(join(site.store, name), { recursive: true });
  await site.start();
  const third = (await must(url, "PUT /kv/filled", "third")).modify_index;
  // By more than the random part of a restore's indexes could explain.
  expect(third).toBeGreaterThan(second + 2 ** 29);

  await site.untilShipped(third);
  await site.destroy();
  await site.start();
  const { modify_index: fourth } = await must(url, "GET /kv/filled");
  expect([fourth > third, await must(url, "GET /kv/filled?raw")]).toEqual([true, "third"]);
});
