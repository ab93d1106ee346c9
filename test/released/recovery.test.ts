// The files that came with 2.0.0: a recovered directory whose backup has forked, and a backup without secrets.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { holdAddresses, HTTP_PORT, PEER_PORT, unpack, untilReady } from "./old-folders.ts";
import { succeeded } from "./record-archive.ts";
import { recorded, RELEASES } from "./releases.ts";
import { konsul, launchAgent } from "./shifted-clock.ts";
import { readerOf, restoredDifferences, storedAt } from "./stored.ts";

const RELEASE = RELEASES.find(({ version }) => version === "2.0.0");
const { recovery: WAS, "recovery-lost": LOST_TIMELINE } = recorded(RELEASE, "stored.json");
const [ROOT, ADMIN, BACKUPS] = [1, 2, 3].map((number) => `20000000-0000-4000-8000-00000000000${number}`);
const HOST = "127.0.26.65";
const AGENT = { url: `http://${HOST}:${HTTP_PORT}`, token: ROOT, hasEtcd: true };

async function start(directory: string, flags: readonly string[] = []) {
  const ports = [`--host=${HOST}`, `--port=${HTTP_PORT}`, "--dns-port=0", `--etcd-port=${freePorts(1)[0]}`];
  const own = [`--data-dir=${directory}`, "--node-name=server-1", `--acl-initial-management-token=${ROOT}`];
  await untilReady(AGENT.url, launchAgent([...ports, ...own, "--history-keep=8784h", ...flags]));
}

const stored = async () => storedAt(AGENT, { ...RELEASE, recordedOn: undefined });

afterEach(cleanUp);

test("a directory that 2.0.0 has recovered reports the fork of its backup, which has the lost write", async () => {
  using _ = await holdAddresses("recovery");
  const directory = unpack(RELEASE, "recovery.tar.gz");
  const store = [`--backup-url=file://${directory}/store`, `--backup-key-file=${directory}/backup.key`];
  const peers = ["--raft", `--raft-bind-addr=${HOST}:${PEER_PORT}`, "--join-token=released"];
  await start(join(directory, "recovered"), [...peers, ...store, "--backup-interval=200ms"]);
  const is = await stored();
  expect([restoredDifferences(WAS, is), is['key "lost/order"']]).toEqual([[], undefined]);

  const status = async () => readerOf(AGENT)("/backup/status");
  const { timeline } = await until("the fork is reported", status, {
    is: (now) => now.timeline && now.problems.map(({ kind }) => kind).join() === "fork",
  });
  const run = async (...words: string[]) =>
    succeeded(await konsul(words, { url: AGENT.url, environment: { KONSUL_TOKEN: ROOT } }));
  await run("backup", "restore", `--timeline=${LOST_TIMELINE}`, "--prefix=lost/", "--yes", ...store, "--timeout=3m");
  expect((await readerOf(AGENT)("/kv/lost/order")).value).toBe("acknowledged");
  await run("backup", "resolve", `--timeline=${timeline}`, "--yes", ...store);
  await until("the fork is resolved", async () => (await status()).state, { equals: "ok" });
});

test("a backup of 2.0.0 without the secrets of management tokens is restored", async () => {
  using _ = await holdAddresses("recovery");
  const directory = unpack(RELEASE, "recovery.tar.gz");
  await start(join(directory, "empty"));
  const body = readFileSync(join(directory, "withheld.konsul"));
  const restore = await fetch(`${AGENT.url}/snapshot`, { method: "PUT", body, headers: { "x-konsul-token": ROOT } });
  expect(restore.status).toBe(200);
  const shownSecret = async (secret: string) => {
    const { AccessorID } = Object.values<any>(WAS).find(({ SecretID }) => SecretID === secret);
    return (await readerOf({ ...AGENT, token: ADMIN })(`/v1/acl/token/${AccessorID}`)).SecretID;
  };
  expect([await shownSecret(ADMIN), await shownSecret(BACKUPS)]).toEqual(["<hidden>", BACKUPS]);
  // The first login of root creates its token anew.
  const lasting = Object.entries<any>(WAS).filter(
    ([name, { SecretID }]) => !name.endsWith("token etcd-root") && ![ROOT, ADMIN].includes(SecretID),
  );
  expect(restoredDifferences(Object.fromEntries(lasting), await stored())).toEqual([]);
});
