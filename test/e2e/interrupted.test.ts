import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, temporaryFolder } from "./agent-process.ts";

afterEach(cleanUp);

const COPIED_BYTES = 32 * 1024 * 1024;

/** The folder of a stopped agent, large enough to take a moment to copy. */
async function stoppedFolder(parent: string): Promise<string> {
  const folder = join(parent, "data");
  mkdirSync(folder);
  const node = await startAgent([`--data-dir=${folder}`]);
  await fetch(`${node.url}/kv/k`, { method: "PUT", body: "v" });
  expect(await node.end("SIGTERM")).toBe(0);
  writeFileSync(join(folder, "raft", "ballast"), Buffer.alloc(COPIED_BYTES, 1));
  return folder;
}

/** Sends the signal as soon as the folder has an entry besides `before`. Returns the exit code. */
async function interrupted(words: readonly string[], signal: "SIGINT" | "SIGTERM", folder: string): Promise<number> {
  const before = readdirSync(folder).length;
  const child = Bun.spawn([KONSUL, ...words], { stdio: ["ignore", "ignore", "ignore"] });
  await until(
    "the command has begun to write",
    () => child.exitCode !== null || readdirSync(folder).length !== before,
    { everyMs: 1 },
  );
  child.kill(signal);
  await child.exited;
  return child.exitCode ?? NaN;
}

/** A command may finish before the signal arrives. Then `whenFinished` is called, and the command runs again. */
async function interrupt(words, signal, folder, whenFinished) {
  const wanted = { SIGINT: 130, SIGTERM: 143 }[signal];
  const attempt = async () => {
    const code = await interrupted(words, signal, folder);
    if (code !== wanted) whenFinished();
    return code;
  };
  await until(`the command exits with ${wanted}`, attempt, { equals: wanted });
}

describe("a command that is interrupted leaves nothing behind", () => {
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    test(`konsul debug log, by ${signal}`, async () => {
      const parent = temporaryFolder();
      const folder = await stoppedFolder(parent);
      await interrupt(["debug", "log", folder], signal, parent, () => expect(readdirSync(parent)).toEqual(["data"]));
      expect(readdirSync(parent)).toEqual(["data"]);
    });

    test(`konsul recover, by ${signal}`, async () => {
      const parent = temporaryFolder();
      const folder = await stoppedFolder(parent);
      await interrupt(["recover", "--from", folder], signal, parent, () => {
        expect(readdirSync(parent).toSorted()).toEqual(["data", "data.recovered"]);
        Bun.spawnSync(["rm", "-r", `${folder}.recovered`]);
      });
      expect(readdirSync(parent)).toEqual(["data"]);
    });
  }

  test("konsul recover, killed: nothing has the name of the new folder yet, and it can be run again", async () => {
    const parent = temporaryFolder();
    const folder = await stoppedFolder(parent);
    const words = ["recover", "--from", folder];
    const child = Bun.spawn([KONSUL, ...words], { stdio: ["ignore", "ignore", "ignore"] });
    await until(
      "the command has begun to write",
      () => readdirSync(parent).some((name) => name.startsWith("data.recovered")),
      { everyMs: 1 },
    );
    child.kill("SIGKILL");
    await child.exited;
    expect(readdirSync(parent)).not.toContain("data.recovered");
    expect(await konsul(words)).toMatchObject({ code: 0, out: `${folder}.recovered\n` });
  });

  test("konsul snapshot save", async () => {
    const node = await startAgent([`--data-dir=${temporaryFolder()}`]);
    for (let at = 0; at < 64; at += 1)
      await fetch(`${node.url}/kv/${at}`, { method: "PUT", body: crypto.getRandomValues(new Uint8Array(65_536)) });
    const folder = temporaryFolder();
    const words = ["snapshot", "save", join(folder, "backup"), "--http-addr", node.url];
    await interrupt(words, "SIGINT", folder, () => {
      expect(readdirSync(folder)).toEqual(["backup"]);
      Bun.spawnSync(["rm", join(folder, "backup")]);
    });
    expect(readdirSync(folder)).toEqual([]);
  });
});

test("of several backups that are saved to one file at the same time one is there, whole, and the others say so", async () => {
  const node = await startAgent([`--data-dir=${temporaryFolder()}`]);
  for (let at = 0; at < 64; at += 1)
    await fetch(`${node.url}/kv/${at}`, { method: "PUT", body: crypto.getRandomValues(new Uint8Array(16_384)) });
  const folder = temporaryFolder();
  const file = join(folder, "backup");
  const saved = await Promise.all([1, 2, 3, 4].map(async () => konsul(["snapshot", "save", file], { url: node.url })));
  expect(saved.map(({ code }) => code).toSorted((a, b) => a - b)).toEqual([0, 1, 1, 1]);
  for (const { code, problems } of saved)
    expect(code === 0 || /overwritten: choose another name/.test(problems)).toBe(true);
  expect(readdirSync(folder)).toEqual(["backup"]);
  const inspected = await konsul(["snapshot", "inspect", file, "--json"]);
  expect(JSON.parse(inspected.out)).toMatchObject({ keys: 64 });
});
