// On a machine with Docker alone: the image of a fresh clone, and a first key in a container of it.
import { afterAll, afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { cleanUp, temporaryFolder } from "../e2e/agent-process.ts";
import {
  buildImage,
  importBaseImage,
  engineStarted,
  startDockerEngine,
  IMAGE_NEEDS,
} from "../e2e/compose/docker-engine.ts";
import { requires, unmet } from "../requires.ts";
import { until } from "../until.ts";

const TOP = join(import.meta.dir, "..", "..");
const BASE = "konsul-test-base:latest";

const engine = unmet(...IMAGE_NEEDS).length === 0 ? await startDockerEngine() : undefined;

afterEach(cleanUp);
afterAll(async () => engine?.stop());

test.if(requires(...IMAGE_NEEDS, engineStarted(engine)))(
  "the image builds from a fresh clone, and its container keeps a key",
  async () => {
    if (engine === undefined) return;
    await importBaseImage(engine, BASE);
    const begun = performance.now();
    const clone = temporaryFolder();
    await engine.run(["git", "clone", "--quiet", "--depth=1", `file://${TOP}`, clone]);
    await buildImage(engine, clone, BASE);
    await engine.run(["docker", "run", "--detach", "--name=first", "konsul-test-image"]);
    const konsul = async (...words: readonly string[]) => engine.run(["docker", "exec", "first", "konsul", ...words]);
    await until("the node is ready", () => konsul("health", "--ready").catch(() => ""), { is: (seen) => seen !== "" });
    await konsul("kv", "put", "first", "key");
    await engine.run(["docker", "restart", "first"]);
    await until("the node is ready", () => konsul("health", "--ready").catch(() => ""), {
      is: (latest) => latest !== "",
    });
    expect(await konsul("kv", "get", "first")).toBe("key");
    const orphan = "(sleep 0.1 &); sleep 1; grep -l '^State:.Z' /proc/[0-9]*/status | wc -l";
    expect(await engine.run(["docker", "exec", "first", "sh", "-c", orphan])).toBe("0\n");
    console.log(`built, and a first key, after ${Math.round((performance.now() - begun) / 1000)} s`);
  },
  1_200_000,
);
