import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { requires, unmet } from "../../requires.ts";
import { until } from "../../until.ts";
import { konsul, temporaryFolder } from "../agent-process.ts";
import { adminOf } from "../containers.ts";
import {
  buildImage,
  importBaseImage,
  engineStarted,
  startDockerEngine,
  IMAGE_NEEDS,
  type DockerEngine,
} from "./docker-engine.ts";

const BASE = "konsul-test-base:latest";
const COMPOSE = ["docker-compose", "-f", "docker-compose-cluster.yml"];
const URLS = [8881, 8882, 8883].map((port) => `http://127.0.0.1:${port}`);
const ENVIRONMENT = {
  BASE_IMAGE: BASE,
  COMPOSE_PROJECT_NAME: "konsultest",
};

const engine: DockerEngine | undefined = unmet(...IMAGE_NEEDS).length === 0 ? await startDockerEngine() : undefined;

async function compose(...words: readonly string[]): Promise<string> {
  if (engine === undefined) throw new Error("there is no engine");
  return engine.run([...COMPOSE, ...words], ENVIRONMENT);
}

interface Status {
  readonly voters?: number;
  readonly leader?: { readonly id: string } | null;
}

async function status(url: string): Promise<Status> {
  const answer = await fetch(`${url}/cluster/status`, { signal: AbortSignal.timeout(2000) }).catch(() => undefined);
  const body: Status = answer?.ok === true ? Object(await answer.json()) : {};
  return body;
}

async function untilFormed(urls: readonly string[]): Promise<string> {
  return until("three servers vote and agree on the leader", async () => {
    const all = await Promise.all(urls.map(async (url) => status(url)));
    const leader = all[0]?.leader?.id;
    if (leader !== undefined && all.every((one) => one.voters === 3 && one.leader?.id === leader)) return leader;
    return undefined;
  });
}

async function put(url: string, key: string): Promise<void> {
  const write = () => fetch(`${url}/kv/${key}`, { method: "PUT", body: key }).catch(() => undefined);
  await until("a write succeeds", async () => (await write())?.status, { equals: 200 });
}

async function read(url: string, key: string): Promise<string> {
  return (await fetch(`${url}/kv/${key}?raw&consistent`)).text();
}

// A distant mirror takes minutes.
beforeAll(async () => {
  if (engine === undefined) return;
  await importBaseImage(engine, BASE);
  await buildImage(engine, join(import.meta.dir, "..", "..", ".."), BASE);
}, 1_200_000);

afterAll(async () => {
  if (engine === undefined) return;
  await compose("down", "--volumes", "--timeout", "5").catch(() => undefined);
  await engine.stop();
});

test.if(requires(...IMAGE_NEEDS, engineStarted(engine)))(
  "the compose file forms a cluster that survives the death of its leader, and down and up again",
  async () => {
    await compose("up", "--build", "--detach");
    const leader = await untilFormed(URLS);
    await put(URLS[0] ?? "", "first");
    const user = await compose("exec", "-T", leader, "id", "-u");
    expect(user.trim()).toBe("10001");
    const id = (await compose("ps", "-q", leader)).trim();
    await engine?.run(["docker", "kill", id]);
    const survivors = URLS.filter((url) => !url.endsWith(leader.slice(-1)));
    await put(survivors[0] ?? "", "second");
    expect(await read(survivors[1] ?? "", "first")).toBe("first");
    await compose("up", "--detach");
    await untilFormed(URLS);
    await compose("down", "--timeout", "20");
    await compose("up", "--detach");
    await untilFormed(URLS);
    for (const url of URLS) expect([await read(url, "first"), await read(url, "second")]).toEqual(["first", "second"]);
    await until("the containers are healthy", async () => (await compose("ps")).includes("healthy"));
    const names = async () => (await (await fetch(`${URLS[0]}/v1/catalog/nodes`)).json()).map(({ Node }) => Node);
    await until("the nodes have the names of the services", names, { equals: ["konsul-1", "konsul-2", "konsul-3"] });

    // A given token replaces the default, and the volumes do not depend on it.
    await compose("down", "--timeout", "20");
    await engine.run([...COMPOSE, "up", "--detach"], { ...ENVIRONMENT, KONSUL_RAFT_JOIN_TOKEN: "given" });
    await untilFormed(URLS);
    expect((await compose("exec", "-T", "konsul-1", "printenv", "KONSUL_RAFT_JOIN_TOKEN")).trim()).toBe("given");
    for (const url of URLS) expect(await read(url, "second")).toBe("second");
  },
  600_000,
);

test.if(requires(...IMAGE_NEEDS, engineStarted(engine)))(
  "the secure compose file runs the private files of konsul init as the image's user",
  async () => {
    await compose("down", "--timeout", "5");
    const folder = temporaryFolder();
    expect((await konsul(["init", "--servers=konsul-1,konsul-2,konsul-3", `--out=${folder}`])).code).toBe(0);
    const secure = async (...words: readonly string[]) =>
      engine.run(["docker-compose", "-f", "deploy/docker-compose-secure.yml", ...words], {
        ...ENVIRONMENT,
        KONSUL_FILES: folder,
      });
    try {
      await secure("up", "--build", "--detach");
      const addresses = URLS.join(",").replaceAll("http:", "https:");
      const admin = { environment: { ...adminOf(folder), KONSUL_HTTP_ADDR: addresses } };
      expect(await konsul(["cluster", "wait", "--voters=3"], admin)).toMatchObject({ code: 0 });
      expect(await konsul(["kv", "put", "a", "1"], admin)).toMatchObject({ code: 0 });
      expect((await secure("exec", "-T", "konsul-1", "id", "-u")).trim()).toBe("10001");
      await until("the servers are healthy", async () => (await secure("ps")).match(/\(healthy\)/g)?.length, {
        equals: 3,
      });
    } finally {
      await secure("down", "--volumes", "--timeout", "5");
    }
  },
  600_000,
);
