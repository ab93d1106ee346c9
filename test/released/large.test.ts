// Large values with several versions, as 2.1.0 stored them in the log, a snapshot, the history and a continuous backup.
import { createHash } from "node:crypto";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { CALM, holdAddresses, HTTP_PORT, PEER_PORT, unpack, untilReady } from "./old-folders.ts";
import { succeeded } from "./record-archive.ts";
import { hasHistory, recorded, RELEASES } from "./releases.ts";
import { konsul, launchAgent } from "./shifted-clock.ts";
import { readerOf } from "./stored.ts";

const RELEASE = RELEASES.find(({ version }) => version === "2.1.0");
const { points, versions } = recorded(RELEASE, "stored.json").large;
const HOST = "127.0.26.114";
const url = `http://${HOST}:${HTTP_PORT}`;
const get = readerOf({ url });

const storeIn = (directory: string) => [
  `--backup-url=file://${directory}/store`,
  `--backup-key-file=${directory}/backup.key`,
];
const digestOf = (bytes: Uint8Array) =>
  `${bytes.length} ${createHash("sha256").update(bytes).digest("hex").slice(0, 16)}`;

async function start(flags: readonly string[]) {
  const agent = launchAgent([`--host=${HOST}`, `--port=${HTTP_PORT}`, "--dns-port=0", ...flags]);
  await untilReady(url, agent);
  return agent;
}

/** The length, hash and flags of each value below `big/`. */
async function valuesAt(query: string) {
  const all = {};
  for (let after = ""; after !== undefined;) {
    const page = await get(`/kv/?prefix=big/&${query}${after && `&after=${encodeURIComponent(after)}`}`);
    for (const { key, erased, value, value_base64: base64, flags } of page.entries) {
      const bytes = base64 === undefined ? Buffer.from(value ?? "") : Buffer.from(base64, "base64");
      all[key] = `${erased ? "erased" : digestOf(bytes)} ${flags}`;
    }
    after = page.next;
  }
  return all;
}

async function expectRecordedPast() {
  if (!hasHistory(RELEASE)) return;
  for (const { index, values } of points) expect(await valuesAt(`at=${index}`)).toEqual(values);
  for (const [key, lines] of Object.entries<string[]>(versions)) {
    for (const line of lines) {
      const response = await fetch(`${url}/kv/${key}?at=${line.split(" ")[0]}&raw`);
      expect(line).toContain(`: ${response.ok ? digestOf(await response.bytes()) : response.status}, in etcd`);
    }
  }
}

afterEach(cleanUp);

test("a killed server of 2.1.0 has every version of its large values, also below newer ones", async () => {
  using _ = await holdAddresses("large");
  const directory = unpack(RELEASE, "large.tar.gz");
  const flags = [
    `--data-dir=${join(directory, "server")}`,
    "--node-name=server",
    "--history-keep=8784h",
    "--raft",
    `--raft-bind-addr=${HOST}:${PEER_PORT}`,
    "--join-token=released",
    ...CALM,
    ...storeIn(directory),
  ];
  const server = await start(flags);
  expect(await valuesAt("consistent")).toEqual(points.at(-1).values);
  await expectRecordedPast();

  const body = Buffer.alloc(400_000, "newer");
  expect((await fetch(`${url}/kv/big/same`, { method: "PUT", body })).status).toBe(200);
  expect((await fetch(`${url}/cluster/snapshot?local`, { method: "POST" })).status).toBe(200);
  await server.end("SIGTERM");
  await start(flags);
  expect(await valuesAt("consistent")).toEqual({ ...points.at(-1).values, "big/same": `${digestOf(body)} 0` });
  await expectRecordedPast();
});

test("its continuous backup restores each point", async () => {
  using _ = await holdAddresses("large");
  const store = storeIn(unpack(RELEASE, "large.tar.gz"));
  await start(["--dev"]);
  for (const { index, values } of points) {
    succeeded(await konsul(["backup", "restore", `--at=${index}`, "--yes", "--timeout=3m", ...store], { url }));
    expect(await valuesAt("consistent")).toEqual(values);
  }
});
