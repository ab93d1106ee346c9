// The warm standby of docs/reference/recovery.md, with a slow link between the sites. The cases build on each other.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { KONSUL } from "../agent-process.ts";
import { readPages } from "../runbooks/pages.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import {
  apiOf,
  EXPOSED,
  exposedApiOf,
  init,
  leaderOf,
  request,
  untilJson,
  untilWhole,
  untilWritten,
  type Credentials,
} from "./operator.ts";
import { SiteLink } from "./site-link.ts";
import { Writers } from "./writers.ts";

const DELAY_MS = 50;
const DEAD_AFTER_MS = 1000;
/** Autopilot promotes and removes as early as it may. Every step tolerates elections. */
const HASTY = {
  KONSUL_AUTOPILOT_SERVER_STABILIZATION_TIME: "0s",
  KONSUL_AUTOPILOT_DEAD_SERVER_AFTER: `${DEAD_AFTER_MS}ms`,
  KONSUL_RAFT_HEARTBEAT_TIMEOUT: "1500ms",
  KONSUL_RAFT_ELECTION_TIMEOUT: "1500ms",
  KONSUL_RAFT_LEADER_LEASE_TIMEOUT: "1500ms",
};

let hosts: Hosts;
let link: SiteLink;
let credentials: Credentials;
let first: readonly Host[];
let second: readonly Host[];
let standby: Host;
let client: Host;
/** The keys of the recovered cluster. */
let recovered: readonly Entry[];

interface Entry {
  readonly Key: string;
  readonly ModifyIndex: number;
}

const start = (server: Host) => server.start(hosts.path("prod/server.yaml"), HASTY);
const startStandby = () => standby.start(hosts.path("prod/server.yaml"), { ...HASTY, KONSUL_RAFT_NON_VOTER: "true" });
const write = async (server: Host, key: string) => untilWritten(apiOf(server, credentials), credentials, key);
const entriesAt = async (server: Host, mode: "stale" | "consistent"): Promise<readonly Entry[]> =>
  untilJson(server, credentials, `/v1/kv/?recurse&${mode}`, Boolean);
const recordOf = ({ nodes }) => nodes.find(({ name }) => name === standby.name);

/** Runs a block of the page with these hosts' addresses. */
async function runStep(step: string): Promise<void> {
  const { text } = readPages().find(({ place, tags }) => place.includes("recovery.md") && tags.get("step") === step);
  await hosts.shell("[ -e set-servers.sh ] || konsul scripts");
  const line = text.replaceAll(/10\.0\.1\.3(\d)/g, (_, at) => second[at].address);
  const run = async () => hosts.shell(`. prod/admin.env && ${line}`).then(() => "done", String);
  await until(`the step ${step} succeeds`, run, { equals: "done" });
}

/** Writes a key at a voter, and waits until the standby has it. */
async function expectReplicated(voter: Host, key: string): Promise<void> {
  await write(voter, key);
  await untilJson(standby, credentials, `/v1/kv/${key}?stale`, Boolean);
  const status = await untilJson(voter, credentials, "/cluster/status", ({ leader }) => leader);
  expect({ voters: status.voters, standby: recordOf(status) }).toMatchObject({ voters: 3, standby: { voter: false } });
}

/** The files of `konsul init`, without TLS and ACLs. */
function writePlainFiles(): Credentials {
  const addresses = JSON.stringify(first.map(({ address }) => `${address}:7000`));
  const raft = `insecure: true\nraft:\n  join_addresses: ${addresses}\n  join_tokens: [secret]\n`;
  const server = "  bind_addr: 0.0.0.0:7000\n  advertise_addr: auto\n  bootstrap_expect: 3\nhost: 0.0.0.0\n";
  mkdirSync(hosts.path("prod"));
  writeFileSync(hosts.path("prod/server.yaml"), `${raft}${server}autopilot:\n  min_quorum: 3\n`);
  writeFileSync(hosts.path("prod/client.yaml"), `client: true\n${raft}`);
  writeFileSync(hosts.path("prod/admin.env"), `export KONSUL_HTTP_ADDR=${apiOf(first[0], {})}\n`);
  return {};
}

describe.if(requires(...HOST_NEEDS))("the standby of a cluster from konsul init", () => {
  cases(async () => init(hosts, first, "prod"));
});

describe.if(requires(...HOST_NEEDS, "--long"))("the standby of a cluster without TLS and ACLs", () => {
  cases(async () => writePlainFiles());
});

function cases(writeFiles: () => Promise<Credentials>): void {
  beforeAll(async () => {
    hosts = new Hosts(["a-1", "a-2", "a-3", "standby", "b-2", "b-3", "app"]);
    [first, second, standby, client] = [hosts.all.slice(0, 3), hosts.all.slice(3, 6), hosts.all[3], hosts.all[6]];
    link = new SiteLink(DELAY_MS);
    await link.connect(first, [...second, client]);
    credentials = await writeFiles();
    await runStep("addresses");
    for (const server of first) start(server);
    await untilWhole(credentials, first);
    await runStep("keep");
    startStandby();
    client.start(hosts.path("prod/client.yaml"), EXPOSED);
    await untilWhole(credentials, first, [client]);
  }, 300_000);
  afterAll(async () => {
    link.close();
    await hosts.remove();
  });

  test("stays a non-voter across a failover of the leader and its own restart", staysNonVoter);
  test("is not needed for writes, and stays a member during a link outage", survivesOutage);
  test("recovers with all that it had replicated, and with higher indexes", recovers);
  test("is not changed by the old servers, which stop when they reach it", rejectsOldServers);
  test("grows to three voters, and keeps its client agent", growsToThree);
}

async function staysNonVoter(): Promise<void> {
  await expectReplicated(first[0], "joined");
  const leader = await leaderOf(credentials, first);
  const [other] = first.filter((server) => server !== leader);
  await leader.stop("SIGKILL");
  await expectReplicated(other, "failed-over");
  await standby.stop("SIGKILL");
  start(leader);
  startStandby();
  await expectReplicated(other, "restarted");
  await untilWhole(credentials, first);
}

async function survivesOutage(): Promise<void> {
  link.cut();
  await write(first[0], "during-outage");
  const isLongDead = (status) => (recordOf(status)?.last_contact_ms ?? 0) > 3 * DEAD_AFTER_MS;
  const status = await untilJson(first[0], credentials, "/cluster/status", (one) => !recordOf(one) || isLongDead(one));
  expect(recordOf(status)).toMatchObject({ voter: false });
  await untilJson(
    first[0],
    credentials,
    "/cluster/status",
    (one) => one.state === "healthy" && recordOf(one).lag_entries,
  );
  const metrics = async () => (await request(`${apiOf(standby, credentials)}/metrics`, credentials)).text;
  await until("the standby reports the outage", async () => /^konsul_raft_has_leader 0$/m.test(await metrics()));
  expect((await entriesAt(standby, "stale")).map(({ Key }) => Key)).not.toContain("during-outage");
  link.heal();
  await expectReplicated(first[0], "healed");
}

async function recovers(): Promise<void> {
  const writers = new Writers([{ api: "native", url: apiOf(first[0], credentials) }], () => credentials, 2);
  await untilJson(standby, credentials, "/v1/kv/w/?keys&stale", (keys) => keys.length >= 100);
  link.cut();
  const acknowledgedCount = writers.acknowledged.length;
  await writers.stop();
  await write(first[0], "lost");
  const [old, replicated] = [await entriesAt(first[0], "consistent"), await entriesAt(standby, "stale")];
  await Promise.all([...first, standby].map(async (server) => server.stop("SIGKILL")));

  expect(await standby.run([KONSUL, "recover", "--from", "data"])).toMatchObject({ code: 0 });
  renameSync(join(standby.directory, "data"), join(standby.directory, "data.lost"));
  renameSync(join(standby.directory, "data.recovered"), join(standby.directory, "data"));
  start(standby);
  await write(standby, "new");
  recovered = await entriesAt(standby, "consistent");

  expect(recovered).toEqual(expect.arrayContaining(replicated));
  const keys = new Set(recovered.map(({ Key }) => Key));
  expect(keys).not.toContain("lost");
  // Only the newest writes are missing.
  const keptCount = writers.acknowledged.filter((key) => keys.has(key)).length;
  expect(writers.acknowledged.slice(0, keptCount).filter((key) => !keys.has(key))).toEqual([]);
  const oldIndexMax = Math.max(...old.map(({ ModifyIndex }) => ModifyIndex));
  expect(recovered.find(({ Key }) => Key === "new").ModifyIndex).toBeGreaterThan(oldIndexMax);
  const figure = `${keptCount} of ${acknowledgedCount} writes that were acknowledged before the cut`;
  process.stderr.write(`    figure: with a delay of ${DELAY_MS} ms, the standby had ${figure}\n`);
}

async function rejectsOldServers(): Promise<void> {
  for (const server of first) start(server);
  // This is why the runbook fences them.
  await write(first[0], "unfenced");
  link.heal();
  for (const server of first) {
    await until(`${server.name} says why it stops`, () => server.log().includes("recovered without this node"));
    const live = async () => (await request(`${apiOf(server, credentials)}/health/live`, credentials)).status;
    await until(`${server.name} has stopped`, live, { equals: 0 });
  }
  expect(await entriesAt(standby, "consistent")).toEqual(recovered);
  expect((await untilJson(standby, credentials, "/cluster/status", Boolean)).nodes).toHaveLength(1);
}

async function growsToThree(): Promise<void> {
  await runStep("second-site");
  for (const server of second.slice(1)) start(server);
  await untilWhole(credentials, second, [client]);
  for (const server of second) expect(await entriesAt(server, "consistent")).toEqual(recovered);
  await untilWritten(exposedApiOf(client), credentials, "through-client");
}
