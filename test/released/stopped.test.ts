// What agents of 2.2.0 have left when they were killed or stopped.
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { holdAddresses, HTTP_PORT, PEER_PORT, unpack, untilReady } from "./old-folders.ts";
import { succeeded } from "./record-archive.ts";
import { hasHistory, recorded, RELEASES } from "./releases.ts";
import { konsul, launchAgent } from "./shifted-clock.ts";
import { readerOf, storedAtClientAgent, storedDifferences } from "./stored.ts";

const RELEASE = RELEASES.find(({ version }) => version === "2.2.0");
const { "stopped-east": VERSIONS, "stopped-client": SERVICES } = recorded(RELEASE, "stored.json");
const [EAST, WEST, OTHER] = [134, 135, 136].map((number) => `127.0.26.${number}`);
const urlOf = (host: string) => `http://${host}:${HTTP_PORT}`;

let addresses: Bun.TCPSocketListener;

beforeAll(async () => {
  // Both recordings have the same addresses.
  addresses = await holdAddresses("unattended");
}, 300_000);
afterEach(cleanUp);
afterAll(() => addresses.stop());

const flagsOf = (host: string, directory: string) => [
  `--host=${host}`,
  `--port=${HTTP_PORT}`,
  "--dns-port=0",
  `--data-dir=${directory}`,
];

async function start(host: string, directory: string, name: string) {
  const own = [`--node-name=${name}`, `--datacenter=${name}`, "--history-keep=8784h"];
  const agent = launchAgent([...flagsOf(host, directory), ...own]);
  await untilReady(urlOf(host), agent);
  return { ...agent, get: readerOf({ url: urlOf(host) }) };
}

async function versionsAt({ get }) {
  const all = {};
  for (const key of ["a", "b", "Zürich"])
    for (const { value, modify_index: index, time, kind } of (await get(`/kv/past/${key}?versions&limit=100`)).versions)
      all[`history of ${key} at ${index}`] = {
        kind,
        time,
        value: createHash("sha256").update(value).digest("hex").slice(0, 16),
      };
  return all;
}

test.if(hasHistory(RELEASE))("a history that was killed in a commit is whole, also after a recovery", async () => {
  const cwd = unpack(RELEASE, "stopped.tar.gz");
  succeeded(await konsul(["recover", "--from=east", "--to=recovered"], { cwd }));
  for (const name of ["recovered", "east"]) {
    const agent = await start(EAST, join(cwd, name), "east");
    expect([name, storedDifferences(VERSIONS, await versionsAt(agent))]).toEqual([name, []]);
    await agent.end("SIGKILL");
  }
});

test("the records of mirrors keep their exclusions, and keep a stopped mirror stopped", async () => {
  const cwd = unpack(RELEASE, "stopped.tar.gz");
  const [, west] = await Promise.all([start(EAST, join(cwd, "east"), "east"), start(WEST, join(cwd, "west"), "west")]);
  await until("the link is up", async () => (await west.get("/datacenters")).datacenters[0]?.state, { equals: "up" });
  const mirror = async (...words) =>
    (await konsul(["kv", "mirror", ...words, "--from=east", "--once", "--timeout=2m"], { url: urlOf(WEST) })).code;
  const copy = async (prefix) =>
    (await west.get(`/kv/?prefix=${prefix}`)).entries.map(({ key, value }) => `${key}=${value}`);
  await fetch(`${urlOf(EAST)}/kv/app/goes`, { method: "DELETE" });
  expect([await mirror("app/"), await mirror("app/", "--exclude=*.Zürich", "--exclude=site/")]).toEqual([1, 0]);
  expect(await copy("app/")).toEqual(["app/changes=of east", "app/only.Zürich=of west", "app/site/name=of west"]);
  expect([await mirror("moved/"), await mirror("moved/", "--yes")]).toEqual([1, 0]);
  expect(await copy("moved/")).toEqual(["moved/locked=of east"]);
});

test("an emptied service file declares what it last did", async () => {
  const cwd = unpack(RELEASE, "stopped.tar.gz");
  mkdirSync(join(cwd, "service-files"));
  for (const name of ["web.yaml", "db.hcl"]) writeFileSync(join(cwd, "service-files", name), "");
  // The record names the files by these paths.
  const own = [
    "--client",
    "--node-name=client",
    "--machine-services=/proc/self/cwd/service-files",
    "--machine-leave=no",
  ];
  const flags = [
    ...flagsOf(OTHER, join(cwd, "client")),
    ...own,
    `--join=${EAST}:${PEER_PORT}`,
    "--join-token=released",
  ];
  const url = urlOf(OTHER);
  for (const when of ["at first", "after a deregistration"]) {
    const agent = launchAgent(flags, ["--chdir", cwd]);
    await until(
      "the client agent responds",
      async () => (await fetch(`${url}/health/live`).catch(() => undefined))?.ok,
    );
    expect([when, storedDifferences(SERVICES, await storedAtClientAgent(url, undefined))]).toEqual([when, []]);
    expect((await fetch(`${url}/v1/agent/service/deregister/db`, { method: "PUT" })).status).toBe(200);
    await agent.end("SIGTERM");
  }
});

test("a server that has exited with different data does not start, and a recovery gives its data", async () => {
  const cwd = unpack(RELEASE, "stopped.tar.gz");
  const peer = ["--node-id=differs", "--raft", `--raft-bind-addr=${OTHER}:${PEER_PORT}`, "--join-token=released"];
  const { child, log } = launchAgent([...flagsOf(OTHER, join(cwd, "differs")), ...peer]);
  expect(await child.exited).toBe(1);
  const reason = readFileSync(join(cwd, "differs/raft/diverged"), "utf8").trim();
  await until("the log has the reason", log, { is: (text) => text.includes(reason) });
  succeeded(await konsul(["recover", "--from=differs", "--to=recovered"], { cwd }));
  const { get } = await start(OTHER, join(cwd, "recovered"), "dc1");
  expect((await get("/kv/planted")).value).toBe("wrong");
});
