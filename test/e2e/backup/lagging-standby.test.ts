// The failover to a warm standby in docs/reference/recovery.md, with continuous backup to a directory.
import { chmodSync, copyFileSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { generateKey } from "../../../src/backup/index.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, KONSUL, startAgent, temporaryFolder, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { ask, must } from "./site.ts";

afterEach(cleanUp);

const NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
const KEYS = Array.from({ length: 21 }, (_, at) => `late/${at}`);

/** `user`: the command that runs another one as the servers' user. */
async function createSites(user: readonly string[]) {
  const folder = temporaryFolder();
  const store = join(folder, "store");
  // That user may be unable to enter the repository.
  const executable = join(folder, "konsul");
  copyFileSync(KONSUL, executable);
  mkdirSync(store, 0o750);
  chmodSync(folder, 0o755);
  if (user.length > 0) await Bun.$`chown -R 65534:65534 ${folder}`;
  const backup = { KONSUL_BACKUP_URL: `file://${store}`, KONSUL_BACKUP_KEY: await generateKey() };
  const [firstPeer] = freePorts(1);

  const start = async (name: string, flags: readonly string[], [port, peer] = freePorts(2)) => {
    const all = [`--port=${port}`, `--raft-bind-addr=127.0.0.1:${peer}`, `--data-dir=${join(folder, name)}`];
    const environment = { ...backup, KONSUL_DNS_PORT: "0", KONSUL_RAFT_BOOTSTRAP_WAIT: "0s" };
    const how = { isReadyAwaited: false, executable, inside: user };
    const agent = await startAgent(
      [...all, "--join-token=secret", "--backup-interval=200ms", "--raft", ...flags],
      environment,
      how,
    );
    const url = `http://127.0.0.1:${port}`;
    await must(url, "GET /health/ready");
    return { ...agent, url };
  };
  const run = async (as: readonly string[], line: string) => {
    const env = { PATH: process.env["PATH"], ...backup };
    const child = tracked(Bun.spawn([...as, executable, ...line.split(" ")], { cwd: folder, env, stderr: "pipe" }));
    const printed = (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
    expect(await child.exited, printed).toBe(0);
    return printed;
  };
  const first = await start("first", ["--bootstrap"], [freePorts(1)[0], firstPeer]);
  const standby = await start("standby", [`--join=127.0.0.1:${firstPeer}`, "--non-voter"]);
  await must(first.url, "PUT /kv/early", "yes");
  await must(standby.url, "GET /kv/early?consistent=false");
  await run(user, `cluster wait --backup --http-addr ${first.url}`);
  const recover = async () => {
    await run(user, "recover --from standby --to recovered");
    return start("recovered", []);
  };
  return { first, standby, start, run, recover, timelines: () => readdirSync(store).filter((one) => /^\d/.test(one)) };
}

async function untilStatus(url: string, is: (status: any) => boolean) {
  const status = async () => (await ask(url, "GET /backup/status"))?.body;
  return until("the backup has this status", status, { is: (body) => body?.state !== undefined && is(body) });
}

const isSettled = ({ state }): boolean => ["ok", "failing"].includes(state);

async function failOver(user: readonly string[], operator: readonly string[]): Promise<void> {
  const { first, standby, start, run, recover, timelines } = await createSites(user);
  await standby.end("SIGKILL");
  for (const key of KEYS) await must(first.url, `PUT /kv/${key}`, key);
  await run(operator, `cluster wait --backup --http-addr ${first.url}`);
  const { timeline: lost, index } = await must(first.url, "GET /backup/status");
  await first.end("SIGKILL");

  let second = await recover();
  expect(await untilStatus(second.url, isSettled)).toMatchObject({ state: "failing" });
  await must(second.url, "PUT /kv/new", "yes");
  await second.end("SIGTERM");
  second = await start("recovered", []);
  const { timeline, problems } = await untilStatus(second.url, (status) => status.state === "failing");
  expect(problems).toMatchObject([{ kind: "fork", message: expect.stringContaining(lost) }]);
  expect((await ask(second.url, `GET /kv/${KEYS[0]}`)).status).toBe(404);

  // Retention deletes from the same timelines as this does, but only after an hour.
  await run(operator, `backup prune --timeline ${timeline} --before ${index + 1} --yes`);
  await run(operator, `backup restore --timeline ${lost} --prefix late/ --yes --http-addr ${second.url}`);
  await run(operator, `backup resolve --timeline ${timeline} --yes`);
  await untilStatus(second.url, (status) => status.state === "ok" && status.problems.length === 0);
  await second.end("SIGTERM");
  second = await start("recovered", []);
  await must(second.url, "PUT /kv/last", "yes");
  await run(operator, `cluster wait --backup --http-addr ${second.url}`);
  await run(user, "backup verify");
  expect(timelines()).toContain(lost);
  await second.end("SIGKILL");

  const { url } = await start("rebuilt", ["--bootstrap", "--backup-restore-on-bootstrap"]);
  expect(await must(url, "GET /v1/kv/?keys")).toEqual(["early", "last", ...KEYS, "new"].toSorted());
}

test("the writes that only the store has are a fork, until the servers' user has resolved it", async () => {
  const user = process.getuid() === 0 && requires("setpriv") ? NOBODY : [];
  await failOver(user, user);
});

test.if(requires("root", "setpriv"))("the servers can read what root has written to resolve it", async () => {
  await failOver(NOBODY, []);
});

test("a standby that has all that the store has reports nothing", async () => {
  const { first, standby, run, recover } = await createSites([]);
  await first.end("SIGKILL");
  await standby.end("SIGTERM");
  const { url } = await recover();
  expect(await untilStatus(url, isSettled)).toMatchObject({ state: "ok", problems: [] });
  await run([], "backup verify");
});
