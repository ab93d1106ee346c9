// `push.sh FILE reload` with a running agent. The host is a directory, and its journal a file.
import { mkdirSync, openSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp, KONSUL, temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "../e2e/released-build.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { konsul } from "./command.ts";

afterEach(cleanUp);

async function startHost(executable: string, more = "") {
  const cwd = temporaryFolder();
  const read = (name: string) => readFileSync(join(cwd, name), "utf8");
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text, { mode: 0o755 });
  await konsul(["scripts"], { cwd });
  await konsul(["init", "--servers=127.0.0.1", "--out=prod"], { cwd });
  await konsul(["tls", "rotate", "prod", "--out=next"], { cwd });
  for (const name of ["bin", "host"]) mkdirSync(join(cwd, name));
  symlinkSync(executable, join(cwd, "bin/konsul"));
  symlinkSync(join(import.meta.dir, "../e2e/runbooks/stand-ins/journalctl"), join(cwd, "bin/journalctl"));
  write(
    "bin/ssh",
    `#!/bin/sh\nexec sh -c "$(printf %s "$2" | sed 's|/etc/konsul/|host/|g; s|/var/lib/konsul/|host/|g')"\n`,
  );
  write("bin/install", '#!/bin/sh\ncat "$5" >"$6"\n');
  write("host/konsul.yaml", read("prod/server.yaml") + more);
  const [port, peer] = freePorts(2);
  const own = [`--port=${port}`, `--raft-bind-addr=127.0.0.1:${peer}`, `--raft-advertise-addr=127.0.0.1:${peer}`];
  const flags = ["--config=host/konsul.yaml", "--data-dir=data", "--host=127.0.0.1", "--dns-port=0", ...own];
  const stderr = openSync(join(cwd, "host/journal"), "a");
  const agent = tracked(
    Bun.spawn([executable, "agent", ...flags, `--join=127.0.0.1:${peer}`], { cwd, stderr, env: {} }),
  );
  write("bin/systemctl", `#!/bin/sh\nkill -HUP ${agent.pid}\n`);
  const probe = async () => fetch(`https://127.0.0.1:${port}/health/live`, { tls: { rejectUnauthorized: false } });
  await until("the agent runs", async () => probe().catch(() => undefined));
  const push = async (text: string) => {
    write("file", text);
    const env = { PATH: `${cwd}/bin:${process.env["PATH"]}`, MACHINE: "host" };
    const child = Bun.spawn(["sh", "push.sh", "file", "reload", "a"], { cwd, env, stderr: "pipe" });
    const said = (await child.stderr.text()).replaceAll(/.*warning: auto_tls.*\n/g, "");
    expect(readdirSync(join(cwd, "host")).toSorted()).toEqual(["journal", "konsul.yaml"]);
    return { code: await child.exited, said, isInstalled: read("host/konsul.yaml") === text };
  };
  return { push, write, read: (name: string) => read(name) + more };
}

async function expectOutcomes({ push, read, write }) {
  const installed = { code: 0, said: "", isInstalled: true };
  expect(await push(read("next/server.yaml"))).toEqual({
    code: 1,
    said: expect.stringMatching(/server-transition.yaml comes first.*a was not changed/s),
    isInstalled: false,
  });
  expect(await push(`${read("prod/server.yaml")}etcd: { port: 2379 }\n`)).toEqual({
    ...installed,
    said: expect.stringMatching(/^push.sh: a: Some changed settings need a restart.*etcd.port/),
  });
  // An earlier script has left a rejected file.
  write("host/konsul.yaml", read("next/server.yaml"));
  for (const name of ["prod/server.yaml", "next/server-transition.yaml", "next/server.yaml", "next/server.yaml"])
    expect([name, await push(read(name))]).toEqual([name, installed]);
}

test("a rejected file is taken back, a needed restart is printed, and a repair passes, at any log level", async () => {
  await expectOutcomes(await startHost(KONSUL, "log_level: error\n"));
});

test.if(requires(RELEASE_HISTORY))("the same holds on a host of 2.0.0", async () => {
  await expectOutcomes(await startHost(buildReleased(RELEASES[2])));
});
