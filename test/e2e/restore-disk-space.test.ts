// A restore that does not fit on the disks leaves the cluster as it was.
import { randomBytes } from "node:crypto";
import { rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { shrinkHistoryOnFullDisk } from "../../src/agent/server/history/shrink-history.ts";
import { call } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, smallDisk, startAgent, temporaryFolder } from "./agent-process.ts";
import { put, site, untilPut, untilWhole } from "./site.ts";

const MIB = 2 ** 20;
const RESERVE = { KONSUL_LIMITS_DISK_RESERVE_BYTES: "16MiB" };

afterEach(cleanUp);

async function write(url: string, key: string, body: Uint8Array) {
  return (await fetch(`${url}/kv/${key}`, { method: "PUT", body })).status;
}

/** Of another cluster, with 48 MiB in 192 keys. */
async function backupOf(value: (bytes: number) => Uint8Array) {
  const agent = await startAgent([`--data-dir=${temporaryFolder()}`]);
  for (let at = 0; at < 192; at += 1) expect(await write(agent.url, `k${at}`, value(MIB / 4))).toBe(200);
  const backup = await (await fetch(`${agent.url}/snapshot`)).bytes();
  await agent.end("SIGKILL");
  return backup;
}

/** Sends the backup in chunks, so that the server cannot know its size. */
async function restore(url: string, backup: Uint8Array) {
  const body = new Blob([backup]).stream().pipeThrough(new TransformStream());
  return (await fetch(`${url}/snapshot`, { method: "PUT", body, headers: { "X-Konsul-Forward": "true" } })).json();
}

/** Fills the disk until this much is free beside the reserve. Returns a function that frees the rest again. */
function leave(disk: string, spareMib: number) {
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(join(disk, "ballast"), new Uint8Array(bavail * bsize - (16 + spareMib) * MIB));
  return () => rmSync(join(disk, "ballast"));
}

async function versionsOf(url: string) {
  return (await call(url, "GET /kv/kept?versions")).body.versions.length;
}

async function startOn(disks: (string | undefined)[]) {
  const one = site(3, disks);
  const servers = [];
  for (const at of [0, 1, 2]) servers.push(await startAgent(one.joiningFlags(at, `--node-name=n${at}`), RESERVE));
  await untilWhole(one.urls);
  for (const _ of [1, 2]) await untilPut(one.urls[0], "kept");
  return { urls: one.urls, servers };
}

for (const [kind, value] of [
  ["random", randomBytes],
  ["compressible", (bytes: number) => new Uint8Array(bytes)],
] as const)
  test.if(requires("permission to mount"))(
    `a server rejects a backup of ${kind} values that does not fit, and keeps its history and space for writes`,
    async () => {
      const [backup, disk] = [await backupOf(value), smallDisk("64m")];
      const { url, log } = await startAgent([`--data-dir=${join(disk, "data")}`], RESERVE);
      for (const _ of [1, 2]) await untilPut(url, "kept");
      for (const _ of ["first", "second"]) {
        const message = expect.stringMatching(/does not fit on the disks.*Nothing was changed/);
        expect(await restore(url, backup)).toMatchObject({ error: "disk_full", message });
        expect(await write(url, "after", randomBytes(MIB / 4))).toBe(200);
      }
      expect([(await call(url, "GET /kv/k0")).status, await versionsOf(url)]).toEqual([404, 2]);
      expect(log()).not.toMatch(/disk of .* is full/);
    },
  );

test.if(requires("permission to mount"))("a file that is too large is rejected before the log grows", async () => {
  const [file, disk] = [join(temporaryFolder(), "backup"), smallDisk("128m")];
  writeFileSync(file, await backupOf(randomBytes));
  const { url } = await startAgent([`--data-dir=${disk}`], RESERVE);
  expect(await konsul(["snapshot", "restore", file, "--yes"], { url })).toMatchObject({
    code: 1,
    problems: expect.stringContaining("does not fit on the disks"),
  });
  expect(statSync(join(disk, "raft", "raft.db")).size).toBeLessThan(MIB);
});

test.if(requires("permission to mount"))("the disks of the majority decide, not that of the leader", async () => {
  const backup = await backupOf(randomBytes);
  const disks = [undefined, smallDisk("256m"), smallDisk("256m")];
  const { urls } = await startOn(disks);
  const frees = disks.slice(1).map((disk) => leave(disk, 40));
  expect(await restore(urls[0], backup)).toMatchObject({ message: expect.stringContaining("space on n1, n2.") });
  for (const url of urls) expect(await put(url, "after")).toBe(200);
  for (const free of frees) free();
  expect(await restore(urls[1], backup)).toMatchObject({ message: "Restored", keys: 192 });
  expect(await put(urls[1], "after")).toBe(200);
});

test.if(requires("permission to mount"))(
  "a restore may fill a minority's disk, and the next one works too",
  async () => {
    const backup = await backupOf(randomBytes);
    const { urls, servers } = await startOn([undefined, undefined, smallDisk("56m")]);
    expect(await restore(urls[0], backup)).toMatchObject({ message: "Restored", keys: 192 });
    expect(await put(urls[0], "after")).toBe(200);
    await untilLogged(servers[2], /The disk of .* is full/);
    expect(await restore(urls[0], backup)).toMatchObject({ message: "Restored", keys: 192 });
  },
);

for (const [when, restoreIs, agoMs, isQuorumFull, isShrunk] of [
  ["during a restore", "running", 0, true, false],
  ["after a restore that has filled only a minority's disks", "over", 0, false, false],
  ["after a restore, if all writes are rejected", "over", 0, true, true],
  ["five minutes after a restore's last part", "running", 300_000, false, true],
] as const)
  test.if(requires("permission to mount"))(`a full disk costs ${isShrunk ? "" : "no "}history ${when}`, async () => {
    const dataDir = smallDisk("1m");
    writeFileSync(join(dataDir, "history.db"), new Uint8Array(MIB / 2));
    const polls = [];
    let shrunk = false;
    shrinkHistoryOnFullDisk({
      clock: { now: () => 0, at: (_, poll) => void polls.push(poll) },
      config: { dataDir, raft: { dataDir }, limits: { diskReserveBytes: MIB } },
      replica: {
        isDiskFull: () => true,
        takesOnlyDeletes: () => isQuorumFull,
        stagedAt: -agoMs,
        fsm: { restoreProgress: () => (restoreIs === "running" ? { id: "a", parts: 1 } : undefined) },
      },
      history: { shrink: async () => void (shrunk = true) },
    });
    polls[0]();
    await until("the poll has ended", () => polls.length, { equals: 2 });
    expect(shrunk).toBe(isShrunk);
  });
