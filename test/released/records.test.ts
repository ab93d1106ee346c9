// What commands of 2.1.0 have stored for their next run: a mirror's record, saved logins, and autopilot's settings.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { holdAddresses, HTTP_PORT, unpack, untilReady } from "./old-folders.ts";
import { succeeded } from "./record-archive.ts";
import { recorded, RELEASES } from "./releases.ts";
import { konsul, launchAgent } from "./shifted-clock.ts";
import { readerOf, storedAt, storedDifferences } from "./stored.ts";

const RELEASE = RELEASES.find(({ version }) => version === "2.1.0");
const { records: WAS, "records-logins": LOGINS } = recorded(RELEASE, "stored.json");
const [EAST, WEST] = ["east", "west"].map((name, at) => ({
  name,
  host: `127.0.26.${124 + at}`,
  url: `http://127.0.26.${124 + at}:${HTTP_PORT}`,
  token: `21000000-0000-4000-8000-00000000000${at + 1}`,
  hasEtcd: true,
}));

let addresses: Bun.TCPSocketListener;
let directory: string;

async function start({ name, host, url }, flags: readonly string[] = []) {
  const ports = [`--host=${host}`, `--port=${HTTP_PORT}`, "--dns-port=0", "--etcd-port=26972"];
  const own = [`--data-dir=${join(directory, name)}`, `--datacenter=${name}`, `--node-name=${name}-1`];
  const agent = launchAgent([...ports, ...own, "--acl-enabled", "--history-keep=8784h", ...flags]);
  await untilReady(url, agent);
  return agent;
}

async function run(words: readonly string[], variables = {}) {
  const environment = { XDG_STATE_HOME: join(directory, "state"), ...variables };
  return succeeded(await konsul([...words, "--timeout=2m"], { url: WEST.url, cwd: directory, environment }));
}

const statusOf = async ({ url, token }, path: string, request = {}) =>
  (await fetch(`${url}${path}`, { ...request, headers: { "x-konsul-token": token } })).status;

let west: Awaited<ReturnType<typeof start>>;

beforeAll(async () => {
  addresses = await holdAddresses("records");
  directory = unpack(RELEASE, "records.tar.gz");
  [west] = await Promise.all([start(WEST), start(EAST)]);
  await until("the link is up", async () => (await readerOf(WEST)("/datacenters")).datacenters[0]?.state, {
    equals: "up",
  });
}, 300_000);

afterAll(async () => {
  await cleanUp();
  addresses.stop();
});

test("a cluster that 2.1.0 has migrated from etcd is whole, with its users' passwords", async () => {
  expect(storedDifferences(WAS, await storedAt(WEST, { ...RELEASE, recordedOn: undefined }))).toEqual([]);
});

test("a mirror continues from the record of 2.1.0 without a confirmation", async () => {
  await statusOf(EAST, "/kv/app/changes", { method: "PUT", body: "second" });
  await statusOf(EAST, "/kv/app/goes", { method: "DELETE" });
  await run(["kv", "mirror", "app/", "copy/", "--from=east", "--from-token-file=east.token", "--once"], {
    KONSUL_TOKEN: WEST.token,
  });
  const { entries } = await readerOf(WEST)("/kv/?prefix=copy/");
  expect(entries.map(({ key, value }) => `${key}=${value}`)).toEqual(["copy/changes=second", "copy/stays=first"]);
});

test("a logout ends a saved login of 2.1.0, and the one that it has replaced", async () => {
  const statuses = async () => Promise.all(LOGINS.map(async (token) => statusOf({ ...WEST, token }, "/kv/shop/a")));
  expect([await run(["kv", "get", "shop/a"]), await statuses()]).toEqual(["from etcd", [200, 200]]);
  await run(["logout"]);
  expect(await statuses()).toEqual([401, 401]);
});

test("only the settings of autopilot that were stored win over the flags", async () => {
  await west.end("SIGTERM");
  await start(WEST, ["--autopilot-max-trailing-logs=777", "--autopilot-dead-server-after=20m"]);
  expect(await readerOf(WEST)("/cluster/autopilot")).toMatchObject({
    max_trailing_logs: 777,
    dead_server_after: WAS.autopilot.dead_server_after,
  });
});
