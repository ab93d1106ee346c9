import { rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, smallDisk, startAgent } from "./agent-process.ts";

afterEach(cleanUp);

const MIB = 1024 * 1024;
const RESERVE = { KONSUL_LIMITS_DISK_RESERVE_BYTES: "16MiB" };

/** A server on a small disk, with two versions of `cfg/a`. */
async function start(size) {
  const disk = smallDisk(size);
  if (disk === undefined) throw new Error("the file system could not be mounted");
  const restart = async () => startAgent(["--data-dir", join(disk, "data")], RESERVE);
  const agent = await restart();
  for (const value of ["good", "typo"]) expect(await put(agent, "cfg/a", value)).toBe(200);
  return { agent, restart, ballast: join(disk, "ballast") };
}

async function put({ url }, key, body = crypto.getRandomValues(new Uint8Array(65_536))) {
  return (await fetch(`${url}/kv/${key}`, { method: "PUT", body })).status;
}

async function fillWith(ballast, agent, freeBytes) {
  Bun.spawnSync(["sh", "-c", 'cat /dev/zero > "$0"', ballast], { stderr: "ignore" });
  truncateSync(ballast, statSync(ballast).size - freeBytes);
  await until("writes are rejected", () => put(agent, "probe", "1"), { equals: 503 });
}

/** The server may have measured the disk in the moment when the ballast left no byte. */
async function remove({ url }, path) {
  const status = async () => (await fetch(`${url}/kv/${path}`, { method: "DELETE" })).status;
  await until("the delete is accepted", status, { equals: 200 });
}

async function free(ballast, agent) {
  rmSync(ballast);
  await until("a write succeeds", () => put(agent, "probe", "1"), { equals: 200 });
}

test.if(requires("permission to mount")).each([0, 10 * MIB])(
  "a disk that other files fill for some seconds, down to %d bytes, costs no history",
  async (freeBytes) => {
    const { agent, restart, ballast } = await start("80m");
    for (let at = 0; at < 100; at += 1) expect(await put(agent, `blob/${at % 2}`)).toBe(200);
    await fillWith(ballast, agent, freeBytes);
    if (freeBytes > 0) await remove(agent, "blob/0");
    else await fetch(`${agent.url}/kv/blob/0`, { method: "DELETE" });
    // The server reclaims space every 2 s.
    await Bun.sleep(5000);
    const { out, problems } = await konsul(["kv", "history", "cfg/a"], agent);
    expect(out, `${problems}${agent.log()}`).toContain("good");
    await free(ballast, agent);
    await agent.end("SIGKILL");
    const again = await restart();
    expect(await konsul(["kv", "revert", "cfg/a"], again)).toMatchObject({ code: 0 });
    expect(await (await fetch(`${again.url}/kv/cfg/a?raw`)).text()).toBe("good");
  },
);

test.if(requires("permission to mount"))(
  "a large delete on a full disk leaves a gap, whose cause is named",
  async () => {
    const { agent, ballast } = await start("80m");
    for (let at = 0; at < 40; at += 1) expect(await put(agent, `blob/${at}`)).toBe(200);
    await fillWith(ballast, agent, 10 * MIB);
    await remove(agent, "blob/?recurse");
    await untilLogged(agent, /The history has a gap at index \d+, because the disk is full/);
    await free(ballast, agent);
    await expectLossNamed(agent);
  },
);

test.if(requires("permission to mount"))("a history that fills the disk yields to writes, and says so", async () => {
  const { agent } = await start("64m");
  await until("the history is deleted", async () => {
    for (let at = 0; at < 10; at += 1) await put(agent, "blob");
    return /Deleted the history up to index \d+, because the disk is full/.test(agent.log());
  });
  await until("a write succeeds", () => put(agent, "probe", "1"), { equals: 200 });
  await expectLossNamed(agent);
});

async function expectLossNamed(agent) {
  for (const words of ["revert cfg/a", "revert cfg/a --to 1", "list cfg/ --at 1", "history cfg/a"]) {
    const { out, problems } = await konsul(["kv", ...words.split(" ")], agent);
    expect(`${words}: ${out}${problems}`).toContain("its disk was full");
  }
}

test.if(requires("permission to mount"))("a lower history.keep frees more space than the disk has left", async () => {
  const disk = smallDisk("120m");
  const [flags, file] = [["--data-dir", join(disk, "data")], join(disk, "data", "history.db")];
  const environment = { KONSUL_LIMITS_DISK_RESERVE_BYTES: "0" };
  const agent = await startAgent(flags, environment);
  for (let at = 0; at < 400; at += 1) expect(await put(agent, `blob/${at % 2}`)).toBe(200);
  await agent.end("SIGTERM");
  expect(statSync(file).size).toBeGreaterThan(24 * MIB);
  // All of it expires at once.
  await Bun.sleep(10_000);
  Bun.spawnSync(["sh", "-c", 'cat /dev/zero > "$0"', join(disk, "ballast")], { stderr: "ignore" });
  truncateSync(join(disk, "ballast"), statSync(join(disk, "ballast")).size - 16 * MIB);
  await startAgent([...flags, "--history-keep=10s"], environment);
  await until("the history has shrunk", () => statSync(file).size, { is: (size) => size < 2 * MIB });
});
