// The manual's sizing rule: servers under a memory limit survive the state that they accept by default.
// MEMORY_CASES=512:100,2048:8000:6000 chooses the cases: the limit in MiB, the size of a value, and its random bytes.
import { afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { generateKey } from "../../../src/backup/index.ts";
import { S3_SERVER, startS3Server } from "../../contracts/s3-server.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, PATIENT, startAgent, temporaryFolder } from "../agent-process.ts";
import { createMemoryCap, type MemoryCap } from "../overload/memory-cap.ts";
import { CappedCluster, ON_DISK, PATIENCE, SERVERS } from "./capped-cluster.ts";
import { keyOf, Keys } from "./keys.ts";
import { startStallingProxy } from "./stalling-proxy.ts";

const MIB = 2 ** 20;
const IS_LONG = process.env["KONSUL_LONG"] === "1";
const SHORT = "512:8000";
/** Values of 1,000 bytes take the most memory for their size. Random values make snapshots and backups as large as the state. */
const LONG = "512:100,512:1000,512:8000:6000,1024:1000,2048:100,2048:8000";
const TRAILING_LOGS = 1000;
const RAISED_LIMIT = "--limit-max-state-bytes=2GiB";
const JSON_TYPE = { "Content-Type": "application/json" };
const CASES = process.env["MEMORY_CASES"] ?? (IS_LONG ? LONG : SHORT);

let cap: MemoryCap | undefined;

afterEach(async () => {
  await cleanUp();
  cap?.remove();
});

function canCap(): boolean {
  const trial = process.platform === "linux" ? createMemoryCap(512 * MIB, 1) : undefined;
  trial?.remove();
  return trial !== undefined;
}

for (const [limitMib, valueBytes, random = 24] of CASES.split(",").map((one) => one.split(":").map(Number)))
  test.if(requires(S3_SERVER, ["a writable control group", canCap()]))(
    `three secured servers with ${limitMib} MiB survive a full state with values of ${valueBytes} bytes`,
    async () => survive(limitMib, valueBytes, random),
    7_200_000,
  );

test.if(requires("--long", ["a writable control group", canCap()]))(
  "with a state limit above its memory, the leader rejects writes, until data is deleted",
  async () => {
    cap = createMemoryCap(512 * MIB, 3);
    const cluster = await CappedCluster.start(cap, [RAISED_LIMIT]);
    const [leader, value] = [await cluster.leader(), JSON.stringify({ value: "v".repeat(400_000) })];
    let count = 0;
    const put = async () => (await cluster.call(leader, "PUT", `/kv/k${count++}`, value))?.text();
    expect(await put()).toContain("modify_index");
    await until("it is short of memory", put, {
      is: (text) => text?.includes("short of memory"),
      ...PATIENCE,
      everyMs: 0,
    });
    console.log(
      `figure: short of memory after ${count} values, with peaks of ${cluster.takePeaksMib().join(", ")} MiB`,
    );
    expect((await cluster.call(leader, "DELETE", "/kv/k?recurse"))?.status).toBe(200);
    await until("it accepts writes again", put, { is: (text) => text?.includes("modify_index") });
    cluster.requireAlive();
  },
  1_200_000,
);

test.if(requires("--long", ["a writable control group", canCap()]))(
  "a backup that does not fit into memory is not restored, and the servers say why",
  async () => {
    const store = temporaryFolder("konsul-memory", ON_DISK);
    const flags = [RAISED_LIMIT, `--backup-url=file://${store}`, "--backup-encrypt=false"];
    cap = createMemoryCap(512 * MIB, 3);
    const large = await startAgent([`--data-dir=${temporaryFolder()}`, "--port=0", "--dns-port=0", ...flags], PATIENT);
    const body = JSON.stringify({ value: "v".repeat(400_000) });
    for (let at = 0; at < 1500; at++)
      expect((await fetch(`${large.url}/kv/k${at}`, { method: "PUT", body, headers: JSON_TYPE })).status).toBe(200);
    const file = Bun.file(join(temporaryFolder(), "backup"));
    await Bun.write(file, await fetch(`${large.url}/snapshot`));
    await large.end("SIGTERM");

    const cluster = await CappedCluster.start(cap, [...flags, "--backup-restore-on-bootstrap"], false);
    const reason = async () => (await cluster.json(0, "/health/ready"))?.reason;
    await until("the replay is abandoned", reason, { is: (text) => text?.includes("too little memory"), ...PATIENCE });
    const response = await cluster.call(await cluster.leader(), "PUT", "/snapshot", file);
    expect(await response?.text()).toContain("too little memory");
    expect((await cluster.call(await cluster.leader(), "POST", "/backup/skip-restore"))?.status).toBe(200);
    await cluster.untilReady();
    console.log(`figure: a backup that is too large, with peaks of ${cluster.takePeaksMib().join(", ")} MiB`);
  },
  1_200_000,
);

test.if(requires("--long", ["a writable control group", canCap()]))(
  "servers survive a full reserve, and restore their own backup over it",
  async () => {
    cap = createMemoryCap(512 * MIB, 3);
    const cluster = await CappedCluster.start(cap, []);
    const send = async (method: string, path: string, body: object, token?: string) =>
      (await cluster.call(await cluster.leader(), method, path, JSON.stringify(body), token))?.json();
    const keys = new Keys(cluster, 8000, 6000);
    const tokens: string[] = [];
    for (let team = 0; team < 15; team += 1) {
      await send("PUT", `/acl/policies/t${team}`, { rules: [{ resource: "kv", prefix: "", capabilities: ["write"] }] });
      tokens.push((await send("POST", "/acl/tokens", { policies: [`t${team}`] })).secret);
    }
    await keys.fill();
    const value = "v".repeat(8000);
    for (const [team, secret] of tokens.entries()) {
      let count = 0;
      const put = async () => (await send("PUT", `/kv/t${team}/${count++}`, { value }, secret))?.error;
      await until(`team ${team} has used its share`, put, { equals: "state_full", everyMs: 0 });
    }
    const { state_bytes: size } = await keys.sizes();
    const limit = (512 * MIB - 256 * MIB) / 3;
    expect(size).toBeGreaterThan(limit * (1 + 0.75 / 16));
    const file = Bun.file(join(temporaryFolder("konsul-memory", ON_DISK), "backup"));
    await Bun.write(file, await cluster.call(await cluster.leader(), "GET", "/snapshot"));
    const response = await cluster.call(await cluster.leader(), "PUT", "/snapshot", file);
    cluster.requireAlive();
    expect(await response?.json()).toMatchObject({ message: "Restored" });
    const peaks = cluster.takePeaksMib().join(", ");
    console.log(
      `figure: a state of ${Math.round((100 * size) / limit)} % of its limit, restored with peaks of ${peaks} MiB`,
    );
  },
  1_200_000,
);

async function survive(limitMib: number, valueBytes: number, random: number): Promise<void> {
  cap = createMemoryCap(limitMib * MIB, 3);
  const s3 = await startS3Server();
  const store = await startStallingProxy(s3.endpoint);
  const folder = temporaryFolder("konsul-memory", ON_DISK);
  await Bun.write(join(folder, "backup.key"), await generateKey());
  const cluster = await CappedCluster.start(cap, [
    ...s3.newFlags().filter((flag) => !flag.startsWith("--backup-s3-endpoint")),
    `--backup-s3-endpoint=${store.endpoint}`,
    `--backup-key-file=${join(folder, "backup.key")}`,
    "--backup-restore-on-bootstrap",
    `--trailing-logs=${TRAILING_LOGS}`,
    // A follower is down for as long as the overwrites take.
    "--autopilot-cleanup-dead-servers=false",
  ]);
  const keys = new Keys(cluster, valueBytes, random);
  const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const startedAt = performance.now();
    await work();
    cluster.requireAlive();
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    const peaks = `peaks of ${cluster.takePeaksMib().join(", ")} MiB`;
    console.log(
      `figure: ${limitMib} MiB, ${keys.count} values of ${valueBytes} bytes, ${name}: ${peaks} in ${seconds} s`,
    );
  };
  const untilBackedUp = async (): Promise<void> => {
    const status = async () => cluster.json(await cluster.leader(), "/backup/status");
    await until("all is backed up", status, { is: (now) => now?.state === "ok" && now.lag_ms === 0, ...PATIENCE });
  };

  await step("filled", async () => {
    await keys.fill();
    const { state_bytes: size } = await keys.sizes();
    // The rule, from the manual: 256 MiB plus 3 times the state.
    expect(256 * MIB + 3 * size).toBeWithin(limitMib * MIB, 1.05 * limitMib * MIB);
    await keys.makeRoom();
    await untilBackedUp();
  });

  const late = ((await cluster.leader()) + 1) % 3;
  await step("overwritten beside snapshots, a stalled store and stalled readers", async () => {
    await cluster.kill(late);
    store.stall();
    // An erasure makes the leader upload a snapshot.
    const erase = async () => cluster.call(await cluster.leader(), "DELETE", "/kv/erased?history");
    await until("the store holds up a snapshot", async () => store.hasStalled() || void (await erase()), {
      ...PATIENCE,
      everyMs: 1000,
    });
    const running = SERVERS.filter((at) => at !== late);
    const downloads = await Promise.all(running.map(async (at) => cluster.download(at, "/snapshot?stale")));
    for (const at of running)
      await until("a paged list has begun", async () => (await cluster.call(at, "GET", "/kv/?at=0&limit=1"))?.ok);
    await keys.overwrite();
    // Readers that begin at another time hold other versions.
    downloads.push(...(await Promise.all(running.map(async (at) => cluster.download(at, "/snapshot?stale")))));
    await keys.overwrite(2);
    for (const download of downloads) download.destroy();
    store.resume();
    await untilBackedUp();
  });

  if (!requires(["--long, for installs, restores and restarts under a memory limit", IS_LONG])) return s3.stop();

  await step("a follower installs a snapshot", async () => {
    // The log is kept from the older of two snapshots on. The overwrites of a small state fit into the trailing logs.
    for (const at of [await cluster.leader(), await cluster.leader()]) {
      for (let count = 0; count < TRAILING_LOGS / 2; count += 1) await cluster.call(at, "DELETE", "/kv/absent");
      await until(
        "a snapshot is taken",
        async () => (await cluster.call(at, "POST", "/cluster/snapshot"))?.ok,
        PATIENCE,
      );
    }
    await cluster.start(late);
    await cluster.untilReady();
    await keys.expectEverywhere();
    expect(cluster.logOf(late)).toContain("Installed a snapshot");
  });

  await step("downloaded through Consul's API", async () => {
    const file = join(folder, "consul.snap");
    await Bun.write(file, await cluster.call(await cluster.leader(), "GET", "/v1/snapshot"));
    expect(await Bun.$`tar -tzf ${file}`.text()).toBe("meta.json\nstate.bin\nSHA256SUMS\n");
  });

  await step("restored twice over the full state", async () => {
    const [leader, file] = [await cluster.leader(), Bun.file(join(folder, "backup"))];
    await Bun.write(file, await cluster.call(leader, "GET", "/snapshot"));
    // The second restore begins while snapshots and the backup still read the state that the first one has brought.
    for (const _ of ["first", "second"]) {
      expect((await cluster.call(await cluster.leader(), "DELETE", `/kv/${keyOf(0)}`))?.status).toBe(200);
      const response = await cluster.call(await cluster.leader(), "PUT", "/snapshot", file);
      cluster.requireAlive();
      expect(await response?.json()).toMatchObject({ message: "Restored", keys: keys.count });
    }
    await keys.expectEverywhere();
    await untilBackedUp();
  });

  await step("restarted", async () => {
    for (const at of SERVERS) await cluster.kill(at);
    for (const at of SERVERS) await cluster.start(at);
    await cluster.untilReady();
    await keys.expectEverywhere();
  });

  await step("restored after the loss of all servers", async () => {
    for (const at of SERVERS) await cluster.kill(at);
    for (const at of SERVERS) cluster.wipe(at);
    for (const at of SERVERS) await cluster.start(at);
    // A later attempt may succeed, and would hide that the leader abandoned the first.
    const outcome = async () => {
      const response = await cluster.call(0, "GET", "/health/ready");
      return response?.ok ? "ready" : /too little memory/.exec((await response?.text()) ?? "")?.[0];
    };
    expect(await until("the restore ends", outcome, PATIENCE)).toBe("ready");
    await cluster.untilReady();
    await keys.expectEverywhere();
    await untilBackedUp();
  });

  await step("deleted in the largest steps", async () => {
    const remove = async () =>
      (await cluster.call(await cluster.leader(), "DELETE", "/kv/k?recurse&limit=10000"))?.json();
    await until("all keys are gone", remove, { is: (result) => result?.deleted === 0, ...PATIENCE, everyMs: 0 });
  });
  await s3.stop();
}
