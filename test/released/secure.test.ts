import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { uncorrected } from "./corrections.ts";
import { describeFolders } from "./folder-tests.ts";
import { holdAddresses } from "./old-folders.ts";
import { isAtLeast, recorded, RELEASES } from "./releases.ts";
import { SERVERS, unpackSecureCluster } from "./secure-cluster.ts";
import { readerOf, restoredDifferences, storedAt, storedDifferences, withoutExpired } from "./stored.ts";

const PATIENT = "--timeout=2m";

let addresses: Bun.TCPSocketListener;

beforeAll(async () => {
  addresses = await holdAddresses("secure");
}, 300_000);

afterAll(() => addresses.stop());

afterEach(cleanUp);

describeFolders("secure");

const SECURE = RELEASES.filter(({ secureHost }) => secureHost !== undefined);

describe.each(SECURE)("konsul init of $version", (release) => {
  const { secure: was, "secure-points": points } = recorded(release, "stored.json");
  // Its recording has no history, leases or machines.
  const asRecorded = { ...release, recordedOn: undefined };

  test("wrote files that validate and rotate", async () => {
    const { run } = unpackSecureCluster(release);
    await run("tls", "rotate", ".", "--out=rotated");
    for (const file of ["server.yaml", "client.yaml", "rotated/server-transition.yaml"])
      expect(JSON.parse(await run("config", "validate", file, "--json"))).toMatchObject({ valid: true });
  });

  test("left a continuous backup that verifies, and exports each point", async () => {
    const { run, recordedStore } = unpackSecureCluster(release);
    expect(JSON.parse(await run("backup", "verify", ...recordedStore, "--json"))).toMatchObject({ valid: true });
    for (const { step, index, keys } of points) {
      const exported = await run("backup", "export", step, `--at=${index}`, ...recordedStore, "--json");
      expect([step, JSON.parse(exported).keys]).toEqual([step, keys]);
    }
  });

  test("left agents that start with their data, admit a new client agent and continue the backup", async () => {
    const { run, startServers, startClient, liveStore } = unpackSecureCluster(release);
    const servers = await startServers();
    await startClient("app-1");
    await run("cluster", "wait", "--machine=app-1", PATIENT);
    const lasting = withoutExpired(release, was);
    for (const server of servers)
      expect(uncorrected(release, storedDifferences(lasting, await storedAt(server, asRecorded)))).toEqual([]);
    const [{ url, ca }] = servers;
    expect((await fetch(`${url}/kv/step`, { tls: { ca } })).status).toBe(401);

    await run("kv", "put", "step", "continued", `--http-addr=${(await startClient("app-2")).url}`, PATIENT);
    const { modify_index: index } = JSON.parse(await run("kv", "get", "step", "--consistent", "--json", PATIENT));
    await run("cluster", "wait", "--backup", PATIENT);
    for (const server of servers) await server.end("SIGKILL");
    expect(JSON.parse(await run("backup", "verify", ...liveStore, "--json"))).toMatchObject({ valid: true });
    const exported = await run("backup", "export", "continued", `--at=${index}`, ...liveStore, "--json");
    expect(JSON.parse(exported).keys).toBe(points.at(-1).keys);
  });

  test("left a backup that brings back servers with empty disks, and restores a point by its time", async () => {
    const { cwd, run, startServers, recordedStore } = unpackSecureCluster(release);
    for (const name of SERVERS) rmSync(join(cwd, name), { recursive: true });
    const [server] = await startServers();
    const is = await storedAt(server, asRecorded);
    expectNewCluster(was, is);
    if (!isAtLeast(release, "0.6.0")) expect(uncorrected(release, restoredDifferences(was, is))).toEqual([]);
    expect(is['key "step"'].modify_index).toBeGreaterThan(points.at(-1).index);
    await run("backup", "restore", `--at=${points[0].time}`, "--yes", ...recordedStore, PATIENT);
    expect(await run("kv", "get", "step", "--consistent", PATIENT)).toBe(points[0].step);
  });
});

describe.each(SECURE.filter((release) => isAtLeast(release, "0.6.0")))("konsul init of $version", (release) => {
  const { secure: was, "secure-west": wasInWest } = recorded(release, "stored.json");
  const asRecorded = { ...release, recordedOn: undefined };

  test("left a link that comes up on both sides, and serves reads and the failover of a query", async () => {
    const { run, startServers, startClient, startWest } = unpackSecureCluster(release);
    const [[east], west] = await Promise.all([startServers(), startWest()]);
    const client = await startClient("app-1");
    await run("cluster", "wait", "--machine=app-1", PATIENT);
    for (const server of [east, west]) {
      const state = async () => (await readerOf(server)("/datacenters")).datacenters[0]?.state;
      await until("the link is up", state, { equals: "up" });
    }
    expect(uncorrected(release, storedDifferences(wasInWest, await storedAt(west, asRecorded)))).toEqual([]);
    expect(await readerOf(client)("/v1/query/stock/execute")).toMatchObject({ Datacenter: "west" });
    expect((await readerOf(west)("/services/web?dc=east")).instances).toMatchObject([{ address: "10.0.0.7" }]);
    expect(await readerOf({ ...east, token: west.token })("/kv/overwritten/000?dc=west")).toMatchObject({
      value: "19",
    });
  });

  test("wrote files for a read-only copy, which has the data and leaves the store as it is", async () => {
    const { cwd, startCopy } = unpackSecureCluster(release);
    const before = filesIn(join(cwd, "live-store"));
    const copy = await startCopy();
    // A single server has another `min_quorum`.
    const { autopilot: _, ...rows } = was;
    expectNewCluster(rows, await storedAt(copy, asRecorded));
    const { url, token, ca } = copy;
    const write = { method: "PUT", body: "copy", headers: { "x-konsul-token": token }, tls: { ca } };
    expect((await fetch(`${url}/kv/step`, write)).status).toBe(200);
    // A server that ships its log would do so five times meanwhile.
    await Bun.sleep(1000);
    expect(await readerOf(copy)("/backup/status")).toMatchObject({ state: "off", read_only: true });
    await copy.end("SIGTERM");
    expect(filesIn(join(cwd, "live-store"))).toEqual(before);
  });
});

// This promise does not depend on the recorded data, so later releases do not repeat it.
describe.each(SECURE.filter(({ version }) => version === "0.7.0"))("konsul init of $version", (release) => {
  test("left a server that reports the age of its state without a quorum, and applies max_stale", async () => {
    const { run, startServers } = unpackSecureCluster(release);
    const [server, ...others] = await startServers();
    await run("cluster", "wait", PATIENT);
    await readerOf(server)("/kv/step?consistent");
    for (const other of others) await other.end("SIGKILL");
    const { url, token, ca } = server;
    const get = async (path: string) => fetch(url + path, { headers: { "x-konsul-token": token }, tls: { ca } });
    const quorumLost = /^konsul_problems\{(?=.*kind="quorum_lost")(?=.*level="critical")(?=.*server="").*\} 1$/m;
    await until("the metrics have the age and the lost quorum", async () => (await get("/metrics")).text(), {
      is: (text) => Number(/^konsul_replica_age_seconds (.+)/m.exec(text)?.[1]) > 4 && quorumLost.test(text),
      everyMs: 500,
    });
    expect(Number((await get("/kv/step")).headers.get("x-konsul-last-contact"))).toBeGreaterThanOrEqual(4000);
    expect(Number((await get("/v1/kv/step?stale")).headers.get("x-consul-lastcontact"))).toBeGreaterThanOrEqual(4000);
    expect(await (await get("/kv/step?max_stale=2s")).json()).toMatchObject({ error: "stale" });
    expect((await get("/kv/step?max_stale=1h")).status).toBe(200);
  });
});

/** A cluster that began with the backup has its data and the owners of its leases, but no link, nor the token of one. */
function expectNewCluster(was: Record<string, any>, is: Record<string, any>) {
  const linkToken = Object.values(was).find((row) => row.accessor_id && /west/.test(row.description))?.accessor_id;
  const isOfLink = (name: string) => name.startsWith("link ") || (linkToken !== undefined && name.includes(linkToken));
  expect(Object.keys(is).filter(isOfLink)).toEqual([]);
  const only = (rows: Record<string, any>, isWanted: (name: string) => boolean) =>
    Object.fromEntries(Object.entries(rows).filter(([name]) => isWanted(name)));
  const isOwner = (name: string) => name.startsWith("etcd leases of ");
  expect(only(is, isOwner)).toEqual(only(was, isOwner));
  // The client agent that runs it has not connected to the new cluster.
  const { checks, ...cache } = is["instance cache cache"];
  expect(cache.status).toBe("critical");
  expect(checks).toMatchObject([{ status: "critical", output: expect.stringContaining("Agent not live") }]);
  const own = { ...cache, status: "passing", checks: [{ ...checks[0], status: "passing", output: "" }] };
  const lasting = only(was, (name) => !isOfLink(name));
  expect(restoredDifferences(lasting, { ...is, "instance cache cache": own })).toEqual([]);
}

/** Each file and directory, with the time of its last change. */
function filesIn(top: string) {
  const names = readdirSync(top, { recursive: true });
  return Object.fromEntries(names.map((name) => [name, statSync(join(top, name)).mtimeMs]));
}
