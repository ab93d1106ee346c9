// The commands that a runbook names, tried while something is missing. Each of them works, or says what to do.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, smallDisk, startAgent, temporaryFolder } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

const WORKS = /^0 /;
const SEND_TOKEN = /send a token|Pass a token.* with --token/;
const SEE_SILENT = /konsul cluster status/;
const STALE = /--stale/;
const MAKE_ROOM = /Delete keys/;

/** What each command gives without a quorum, without a token, and without space. */
const WAYS = {
  "cluster status": [/^0 .*^unavailable/ms, SEND_TOKEN, /^0 .*disk of .* is full.* Delete keys/s],
  health: [/no quorum of the voters/, SEND_TOKEN, /only deletes are accepted/],
  "kv get kept": [STALE, SEND_TOKEN, WORKS],
  "kv get kept --stale": [WORKS, SEND_TOKEN, WORKS],
  "snapshot save FOLDER/a": [STALE, SEND_TOKEN, WORKS],
  "snapshot save FOLDER/b --stale": [WORKS, SEND_TOKEN, WORKS],
  "snapshot restore BACKUP --yes": [SEE_SILENT, SEND_TOKEN, MAKE_ROOM],
  "cluster leave --node GONE": [SEE_SILENT, SEND_TOKEN, /its members are/],
  "acl token list": [WORKS, SEND_TOKEN, WORKS],
  "acl bootstrap": [SEE_SILENT, /acl-bootstrap-reset/, /acl-bootstrap-reset/],
  "kv put more 1": [SEE_SILENT, SEND_TOKEN, MAKE_ROOM],
  "kv delete kept": [SEE_SILENT, SEND_TOKEN, WORKS],
};

/** Tries all of them, and then the commands that need no agent, on the folder of the one that is stopped. */
async function tryAll(missing, { agent, url = agent.url, data, token = "", gone = "node-9", backup }) {
  const folder = temporaryFolder();
  const run = async (words, environment = {}) => {
    const named = { FOLDER: folder, BACKUP: backup, GONE: gone };
    const text = words.replaceAll(/FOLDER|BACKUP|GONE/g, (name) => named[name]);
    const { code, out, problems } = await konsul(text.split(" "), { url, environment });
    return `${code} ${out}${problems}`;
  };
  for (const [words, outcomes] of Object.entries(WAYS)) {
    const more = /status|health|save|restore|get/.test(words) ? "" : " --timeout 1s";
    expect([words, await run(words + more, { KONSUL_TOKEN: token })]).toEqual([
      words,
      expect.stringMatching(outcomes[missing]),
    ]);
  }
  await agent.end("SIGTERM");
  expect(await run(`recover inspect ${data}`)).toMatch(WORKS);
  expect(await run(`recover --from ${data} --to FOLDER/recovered`)).toMatch(WORKS);
}

const bootstrap = async (url) => (await konsul(["acl", "bootstrap"], { url })).out.trim();

/** A key, and a backup with it. */
async function keep(url, token) {
  const backup = join(temporaryFolder(), "backup");
  const environment = { KONSUL_TOKEN: token };
  expect((await konsul(["kv", "put", "kept", "1"], { url, environment })).code).toBe(0);
  expect((await konsul(["snapshot", "save", backup], { url, environment })).code).toBe(0);
  return backup;
}

describe("each way out works or says what to do", () => {
  for (const isRestarted of [false, true])
    test(`without a quorum${isRestarted ? ", on a server that has never seen its leader" : ""}`, async () => {
      let token = "";
      const { nodes, leader, followers, urls, restart, folderOf } = await startThreeNodes(
        ["--acl-enabled", "--acl-max-stale=1s"],
        async ({ url }) => (token = await bootstrap(url)),
      );
      const [left, other] = followers;
      const backup = await keep(left.url, token);
      for (const node of [leader, other]) await node.end("SIGKILL");
      const at = nodes.indexOf(left);
      const [url, gone] = [urls[at], `node-${nodes.indexOf(other)}`];
      const status = async () => (await fetch(`${url}/health/ready`).catch(() => undefined))?.json();
      let agent = left;
      if (isRestarted) {
        await left.end("SIGTERM");
        agent = await restart(at, undefined, false);
      }
      await until("no leader is known", async () => (await status())?.reason, { equals: "no cluster leader" });
      // An operator comes later than acl.max_stale.
      const kv = { headers: { "X-Konsul-Token": "none" } };
      await until("reads are refused", async () => (await fetch(`${url}/kv/kept`, kv)).status, { equals: 503 });
      await tryAll(0, { agent, url, data: folderOf(at), token, gone, backup });
    }, 300_000);

  test("without a token", async () => {
    const data = join(temporaryFolder(), "data");
    const agent = await startAgent(["--data-dir", data, "--acl-enabled"]);
    const backup = await keep(agent.url, await bootstrap(agent.url));
    await tryAll(1, { agent, data, backup });
  }, 300_000);

  test.if(requires("permission to mount"))(
    "without space",
    async () => {
      const data = join(smallDisk("40m") ?? "", "data");
      const agent = await startAgent(["--data-dir", data, "--acl-enabled"], {
        KONSUL_LIMITS_DISK_RESERVE_BYTES: "16MiB",
      });
      const token = await bootstrap(agent.url);
      const backup = await keep(agent.url, token);
      const headers = { "X-Konsul-Token": token };
      const put = async (at) =>
        fetch(`${agent.url}/kv/${at}`, {
          method: "PUT",
          headers,
          body: crypto.getRandomValues(new Uint8Array(65_536)),
        });
      for (let at = 0; (await put(at)).status === 200; at += 1);
      await tryAll(2, { agent, data, token, backup });
    },
    300_000,
  );

  test("without a valid certificate of the authority: the status names it, and new files are all it takes", async () => {
    const folder = temporaryFolder();
    let hasTls = false;
    const flags = (at) =>
      hasTls
        ? [
            "--raft-tls-enabled",
            `--raft-tls-ca-file=${folder}/ca.pem`,
            `--raft-tls-cert-file=${folder}/${at}.pem`,
            `--raft-tls-key-file=${folder}/${at}.key`,
          ]
        : [];
    const certify = async (days) => {
      const authority = await make("the-authority", undefined, [], { days });
      for (const at of [0, 1, 2]) {
        const { cert, key } = await make(`node-${at}`, authority, [{ type: "dns", value: `node-${at}` }]);
        writeFileSync(join(folder, `${at}.pem`), cert);
        writeFileSync(join(folder, `${at}.key`), key);
      }
      writeFileSync(join(folder, "ca.pem"), authority.cert);
    };
    const { nodes, urls, restart } = await startThreeNodes(flags);
    await certify(-0.001);
    hasTls = true;
    for (const node of nodes) await node.end("SIGTERM");
    const again = await Promise.all([0, 1, 2].map(async (at) => restart(at, undefined, false)));
    const [url] = urls;
    const status = async () => konsul(["cluster", "status"], { url });
    await until("the status names the expired certificate", async () =>
      (await status()).out.includes(", the certificate CN=the-authority of the peer port expired"),
    );
    await untilLogged(again[0], "the certificate of its authority CN=the-authority");
    await certify(10);
    await until(
      "a write succeeds",
      async () => (await konsul(["kv", "put", "a", "1", "--timeout", "1s"], { url })).code,
      { equals: 0 },
    );
  }, 300_000);
});
