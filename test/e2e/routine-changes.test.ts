// What tools and runbooks do to a running agent: renewals, signals and restores.
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, stopAtCleanUp, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

afterEach(cleanUp);

const NAMES = [{ type: "ip", value: "127.0.0.1" }];
const YEAR = { days: 365 };

function tlsFiles(first) {
  const folder = temporaryFolder();
  const write = ({ ca, cert, key }) => {
    for (const [name, text] of Object.entries({ ca, cert, key })) if (text) writeFileSync(join(folder, name), text);
  };
  write(first);
  const files = ["ca", "cert", "key"].map((name) => `--raft-tls-${name}-file=${join(folder, name)}`);
  return {
    write,
    flags: [`--data-dir=${join(folder, "data")}`, "--raft-tls-enabled", "--raft-tls-verify-peer=false", ...files],
  };
}

async function startServer(first) {
  const { write, flags } = tlsFiles(first);
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  const agent = await startAgent(["--bootstrap", `--raft-bind-addr=${address}`, ...flags]);
  const renew = (files) => {
    write(files);
    agent.child.kill("SIGHUP");
  };
  const items = async (kind) =>
    (await (await fetch(`${agent.url}/cluster/attention`)).json()).items.filter((item) => item.kind === kind);
  return { agent, address, renew, items };
}

test("a renewed peer certificate without its intermediate is reported, and taken once it is complete", async () => {
  const root = await make("root", undefined, [], YEAR);
  const middle = await make("middle", root, [], YEAR);
  const first = { ...(await make("first", root, NAMES, YEAR)), ca: root.cert };
  const { agent, address, renew, items } = await startServer(first);
  const joinAs = async (name) => {
    const client = await startAgent(["--client", `--node-name=${name}`, `--join=${address}`, ...tlsFiles(first).flags]);
    expect((await fetch(`${client.url}/kv/a`, { method: "PUT", body: "1" })).ok).toBe(true);
  };
  const renewed = await make("renewed", middle, NAMES, YEAR);
  renew(renewed);
  await untilLogged(agent, "append the intermediate CAs");
  await until("the status reports it", async () => (await items("reload_rejected")).length, { equals: 1 });
  await joinAs("before");
  renew({ cert: `${renewed.cert}\n${middle.cert}` });
  await untilLogged(agent, "New certificates are in use");
  await until("the report ends", async () => items("reload_rejected"), { equals: [] });
  await joinAs("after");
});

test("a short-lived certificate is reported in the last twentieth of its life, and others 14 days ahead", async () => {
  const root = await make("root", undefined, [], YEAR);
  const ending = await make("ending", undefined, [], { days: 10 });
  const leaf = async (name, beginsInDays, days, issuer = root) => ({
    ...(await make(name, issuer, NAMES, { beginsInDays, days })),
    ca: issuer.cert,
  });
  const { renew, items } = await startServer(await leaf("late", -0.96, 0.04));
  const untilReported = async (...equals) => {
    const reported = async () =>
      (await items("certificate_ends")).map(({ level, title }) => `${level} ${/CN=(\w+)/.exec(title)?.[1]}`);
    await until("the status follows", reported, { equals });
  };
  await untilReported("critical late");
  renew(await leaf("day", -0.94, 0.06));
  await untilReported();
  renew(await leaf("month", -18, 13));
  await untilReported("warning month");
  renew(await leaf("weeks", -16, 13));
  await untilReported();
  renew(await leaf("day", -0.01, 1, ending));
  await untilReported("warning ending");
});

test("SIGUSR1 and SIGUSR2 end no agent, but still end its child processes", async () => {
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  const folder = temporaryFolder();
  const server = await startAgent(["--bootstrap", `--raft-bind-addr=${address}`, `--data-dir=${folder}/server`]);
  const command = `for s in USR1 USR2; do sh -c "kill -$s \\$\\$"; echo $?; done >${folder}/codes; echo ${address}`;
  writeFileSync(`${folder}/join`, command);
  const flags = ["--client", "--node-name=app", `--data-dir=${folder}/client`, `--join=exec=sh ${folder}/join`];
  const client = await startAgent(flags);
  expect(readFileSync(`${folder}/codes`, "utf8")).toBe("138\n140\n");
  for (const agent of [client, server]) {
    for (const signal of ["SIGUSR1", "SIGUSR2"]) {
      agent.child.kill(signal);
      await untilLogged(agent, `/metrics signal=${signal}`);
    }
    expect(await agent.end("SIGTERM")).toBe(0);
  }
});

test("consul snapshot restore reads a pipe, leaves no copy, and says when it revokes the caller's token", async () => {
  const [cwd, TMPDIR] = [temporaryFolder(), temporaryFolder()];
  symlinkSync(KONSUL, join(cwd, "consul"));
  const clusterWith = async (token) => {
    const { url } = await startAgent(["--dev", "--acl-enabled"], { KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: token });
    const env = { PATH: `${cwd}:${process.env["PATH"]}`, TMPDIR, CONSUL_HTTP_ADDR: url, CONSUL_HTTP_TOKEN: token };
    return async (script) => {
      const child = Bun.spawn(["sh", "-c", script], { cwd, env, stderr: "pipe" });
      return Promise.all([child.exited, child.stdout.text(), child.stderr.text()]);
    };
  };
  const [old, drill] = [await clusterWith(crypto.randomUUID()), await clusterWith(crypto.randomUUID())];
  await old("consul snapshot save backup");
  const restored = [0, "Restored snapshot\n"];
  expect(await old("TMPDIR=/none consul snapshot restore backup")).toEqual([...restored, ""]);
  expect(await old("mkfifo pipe; cat backup >pipe & consul snapshot restore pipe")).toEqual([...restored, ""]);
  const cut = await drill("head -c 300 backup | consul snapshot restore /dev/stdin");
  expect(cut).toEqual([1, "", expect.stringContaining("Invalid snapshot")]);
  const whole = await drill("cat backup | consul snapshot restore /dev/stdin");
  expect(whole).toEqual([...restored, expect.stringContaining("the restore has revoked it")]);
  expect(readdirSync(TMPDIR)).toEqual([]);
});

test("the snapshot of another product is rejected with the way to migrate", async () => {
  const { problems } = await konsul(["snapshot", "inspect", "-"], { input: Buffer.alloc(4096) });
  expect(problems).toContain("restore it there and use konsul migrate");
});

test.if(requires("permission to mount"))(
  "a CA in the system's bundle is trusted, unless a CA file is given",
  async () => {
    const [company, other] = [await make("company", undefined), await make("other", undefined)];
    const { cert, key } = await make("api", company, NAMES);
    const server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls: { cert, key }, fetch: () => new Response("1") });
    stopAtCleanUp(() => void server.stop(true));
    for (const bundle of ["ca-bundle.crt", "ca-certificates.crt"]) {
      const folder = temporaryFolder();
      writeFileSync(join(folder, bundle), company.cert);
      const inside = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', folder];
      const isTrusted = async (...flags) => {
        const command = [...inside, KONSUL, "health", `--http-addr=${server.url.origin}`, ...flags];
        const child = Bun.spawn(command, { env: { PATH: process.env["PATH"] }, stdout: "ignore", stderr: "pipe" });
        return !(await child.stderr.text()).includes("not trusted");
      };
      const file = join(temporaryFolder(), "other.pem");
      writeFileSync(file, other.cert);
      expect([await isTrusted(), await isTrusted(`--ca-cert=${file}`)]).toEqual([true, false]);

      const { url } = await startAgent(["--dev", "--checks-allow=127.0.0.0/8"], {}, { isReadyAwaited: true, inside });
      const body = JSON.stringify({ Name: "api", HTTP: server.url.href, Interval: "1s" });
      await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body });
      const check = async () => (await (await fetch(`${url}/v1/agent/checks`)).json()).api;
      expect(await until("the check has run", check, { is: ({ Output }) => Output !== "" })).toMatchObject({
        Status: "passing",
      });
    }
  },
);

test.if(requires("permission to mount"))(
  "a command asks for its terminal where there is no /dev/null, as on Windows",
  () => {
    const script = 'exec >/dev/zero && mount -t tmpfs none /dev && exec "$0" --help';
    const { exitCode, stderr } = Bun.spawnSync(["unshare", "--mount", "sh", "-c", script, KONSUL]);
    expect([exitCode, String(stderr)]).toEqual([0, ""]);
  },
);
