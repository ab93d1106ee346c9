import { statfsSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, smallDisk, startAgent } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

const RESERVE = { KONSUL_LIMITS_DISK_RESERVE_BYTES: "64MiB" };
const FILLER = "other.log";
const ADVICE = /at least (\d+) MiB outside of Konsul/;

function fill(disk: string) {
  const file = join(disk, FILLER);
  Bun.spawnSync(["sh", "-c", 'cat /dev/zero >> "$0"', file], { stderr: "ignore" });
  return file;
}

test.if(requires("permission to mount"))(
  "on a completely full disk, freeing what the log and the status ask for allows deletes",
  async () => {
    const disk = smallDisk("100m");
    const { url, log } = await startAgent(["--data-dir", join(disk, "data")], RESERVE);
    await call(url, "PUT /kv/a", "1");
    // The advice is logged while some space is left, and must still hold when that is used up.
    const { bavail, bsize } = statfsSync(disk);
    writeFileSync(join(disk, FILLER), new Uint8Array(bavail * bsize - 12 * 1024 ** 2));
    const [advice, mebibytes] = await until("the log says what to free", () => ADVICE.exec(log()));
    const file = fill(disk);
    const status = async () => (await konsul(["cluster", "status"], { url })).out;
    const full = await status();
    expect(full).toContain(advice);
    expect(full).not.toMatch(/deletes go on|Delete keys/);
    expect((await call(url, "GET /health")).body.checks.storage.message).toContain(advice);
    expect((await call(url, "DELETE /kv/a")).body.message).toContain("outside of Konsul");
    truncateSync(file, statSync(file).size - Number(mebibytes) * 1024 ** 2);
    await until("the status advises deletes", status, { is: (out) => out.includes("Reads and deletes continue") });
    expect((await call(url, "DELETE /kv/a")).status).toBe(200);
  },
);

test.if(requires("permission to mount"))("the leader says how much to free on a follower", async () => {
  const disk = smallDisk("100m");
  const { urls } = await startThreeNodes(
    (at) => (at === 2 ? [`--raft-data-dir=${join(disk, "raft")}`] : []),
    undefined,
    undefined,
    RESERVE,
  );
  fill(disk);
  const items = async () => (await call(urls[0], "GET /cluster/attention")).body.items;
  const found = await until("the item has the amount", items, {
    is: (all) => all.some(({ text }) => ADVICE.test(text)),
  });
  expect(found.filter(({ level }) => level === "critical")).toMatchObject([
    { kind: "disk_full", subject: { server: "node-2" } },
  ]);
});
