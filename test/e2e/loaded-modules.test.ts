// A feature that is off costs no memory. The agents run from source, where each module keeps its name.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { generateKey } from "../../src/backup/index.ts";
import { untilLines } from "../until.ts";
import { cleanUp, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

afterEach(cleanUp);

const MAIN = join(import.meta.dir, "../../src/main.ts");

/** Parts of paths. */
const ON_DEMAND = [
  "/node_modules/jose/",
  "/node_modules/openid-client/",
  "/node_modules/@peculiar/",
  "/node_modules/age-encryption/",
  "/node_modules/aws4fetch/",
  "/node_modules/@aws-sdk/",
  "/node_modules/@opentelemetry/",
  "/node_modules/elysia/",
  "/node_modules/@prometheus-io/client/index.js",
  "/src/app/login/index.ts",
  "/src/backup/",
  "/src/datacenter/",
  "/src/check/probe-kinds.ts",
];
const [SERVER, CLIENT] = ["/src/agent/server/start-node.ts", "/src/agent/client/start-client.ts"];

async function startFromSource(flags: readonly string[]) {
  const folder = temporaryFolder();
  const [executable, preload, list] = ["konsul", "preload.js", "modules.txt"].map((name) => join(folder, name));
  const write = `require("node:fs").writeFileSync("${list}", Object.keys(require.cache).join(" ") + "\\n")`;
  writeFileSync(preload, `process.on("SIGUSR2", () => ${write});`);
  const script = `#!/bin/sh\nexec "${process.execPath}" --preload "${preload}" "${MAIN}" "$@"\n`;
  writeFileSync(executable, script, { mode: 0o755 });
  const common = [`--data-dir=${join(folder, "data")}`, "--dns-port=0", "--join-token=secret"];
  const { url, child } = await startAgent([...common, ...flags], {}, { isReadyAwaited: true, executable });
  const loaded = async (): Promise<string[]> => {
    child.kill("SIGUSR2");
    const [modules] = await untilLines(list);
    return [SERVER, CLIENT, ...ON_DEMAND].filter((part) => modules.includes(part));
  };
  return { url, loaded };
}

test("a server and a client agent load neither each other's code nor the libraries of unused features", async () => {
  const peer = `127.0.0.1:${freePorts(1)[0]}`;
  const server = await startFromSource(["--node-name=server", "--bootstrap", `--raft-bind-addr=${peer}`]);
  const client = await startFromSource(["--node-name=client", "--client", `--join=${peer}`]);
  for (const { url } of [server, client])
    for (const path of ["/kv/key", "/v1/kv/key", "/metrics", "/health", "/health/live"])
      await (await fetch(url + path)).text();
  expect(await server.loaded()).toEqual([SERVER]);
  expect(await client.loaded()).toEqual([CLIENT]);
});

test("a server with a backup to a directory loads the backup's code, and no S3 client", async () => {
  const backup = [
    `--backup-url=file://${temporaryFolder()}`,
    `--backup-key=${(await generateKey()).match(/AGE-SECRET\S+/)?.[0]}`,
  ];
  const server = await startFromSource(["--bootstrap", `--raft-bind-addr=127.0.0.1:${freePorts(1)[0]}`, ...backup]);
  expect(await server.loaded()).toEqual([SERVER, "/src/backup/"]);
});
