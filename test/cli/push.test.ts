// push.sh with the real executable. The host is a directory, and systemctl records its arguments.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { cleanUp, KONSUL, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until, untilLogged } from "../until.ts";
import { konsul } from "./command.ts";

const cwd = temporaryFolder();
const read = (name) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : undefined);
const write = (name, text) => writeFileSync(join(cwd, name), text, { mode: 0o755 });
let [server, client] = ["", ""];

beforeAll(async () => {
  await konsul(["scripts"], { cwd });
  await konsul(["init", "--servers=10.0.1.10", "--out=prod"], { cwd });
  [server, client] = [read("prod/server.yaml"), read("prod/client.yaml")];
  mkdirSync(join(cwd, "bin"));
  symlinkSync(KONSUL, join(cwd, "bin/konsul"));
  write(
    "bin/ssh",
    `#!/bin/sh\nexec sh -c "$(printf %s "$2" | sed 's|/etc/konsul/|host/|g; s|/etc/systemd/system/|host/|g; s|/var/lib/konsul/|host/|g')"\n`,
  );
  write("bin/install", '#!/bin/sh\ncat "$5" >"$6"\n');
  write("bin/systemctl", '#!/bin/sh\necho "$*" >host/action\n');
});
beforeEach(() => {
  rmSync(join(cwd, "host"), { recursive: true, force: true });
  mkdirSync(join(cwd, "host"));
});
afterAll(cleanUp);

/** Returns "installed", or the messages of a push that has changed nothing. */
function push(text, variables = {}, script = ["push.sh", "file", "restart", "a"]) {
  const before = read("host/konsul.yaml");
  rmSync(join(cwd, "host/action"), { force: true });
  write("file", text);
  const env = { PATH: `${cwd}/bin:${process.env["PATH"]}`, ...variables };
  const { exitCode, stderr } = Bun.spawnSync(["sh", ...script], { cwd, env });
  const staged = readdirSync(join(cwd, "host")).filter((name) => name.startsWith("konsul.yaml."));
  const outcome = [exitCode, read("host/konsul.yaml"), read("host/action"), staged];
  expect(outcome).toEqual(exitCode === 0 ? [0, text, "restart konsul\n", []] : [1, before, undefined, []]);
  return exitCode === 0 ? `installed${String(stderr)}` : String(stderr);
}

test("an invalid file changes nothing, unless the checks are skipped", () => {
  const typo = `${server}log_levle: warn\n`;
  expect(push(typo)).toMatch(/log_levle.*a was not changed.*SKIP_CHECKS=1/s);
  expect(push(server)).toBe("installed");
  expect(push(typo)).toContain("log_levle");
  expect(push(`${client}log_levle: warn\n`, {}, ["roll.sh", "file", "a"])).toContain("SKIP_CHECKS=1");
  expect(push(typo, { SKIP_CHECKS: "1" })).toBe("installed");
  expect(push(server)).toBe("installed");
});

test("a client agent gets no server's file, however its role is written", () => {
  const raft = "raft: { join_addresses: [a:7000] }";
  for (const installed of [client, '{"client":true}', "\uFEFFclient:  'Yes' # a\r\n", "{ port: 1, client: on }"]) {
    write("host/konsul.yaml", installed);
    for (const text of [server, `# client: true\nclient: false\n${raft}`])
      expect(push(text)).toMatch(/it has a client agent.*SKIP_CHECKS=1/);
  }
  expect(push(`client: yes\n${raft}`)).toBe("installed");
  expect(push(server, { SKIP_CHECKS: "1" })).toBe("installed");
});

test("the host's environment completes a file, and a warning is no obstacle", async () => {
  const incomplete = "tls: { enabled: true }\n";
  expect(push(incomplete)).toContain("tls");
  const { cert, key } = await make("a", undefined);
  write("a b#.pem", cert);
  write("key", key);
  write(
    "host/environment",
    `KONSUL_TLS_CERT_FILE = a b#.pem \nKONSUL_TLS_KEY_FILE='key'\nKONSUL_PORT="1"\n# KONSUL_PORT=a\n`,
  );
  expect(push(incomplete)).toMatch(/^installedpush.sh: a: warning: tls.key_file/);
  write("host/environment", "KONSUL_PORT=1\nexport KONSUL_ZONE=a\nKONSUL_HOST: b\n");
  expect(push(server)).toMatch(/^installed.*KONSUL_ZONE is ignored.*KONSUL_HOST is ignored/s);
  write("host/environment", "KONSUL_CLIENT=true\n");
  expect(push(client)).toBe("installed");
  expect(push(client.replace("client: true\n", ""))).toBe("installed");
  expect(push(server)).toContain("it has a client agent");
});

test("a warning is shown, and a value that only begins like a role is none", () => {
  expect(push("acl: { enabled: true, initial_management_token_file: /missing }\n")).toMatch(
    /^installedpush.sh: a: warning: .*missing/,
  );
  write("host/konsul.yaml", client);
  expect(push(`${server}node_meta: { client: online-shop }\n`)).toContain("it has a client agent");
});

function writeDropIn(line) {
  mkdirSync(join(cwd, "host/konsul.service.d"), { recursive: true });
  write("host/konsul.service.d/override.conf", `[Service]\n${line}\n`);
}

test.each([
  ["raft: { bootstrap_expect: 3 }", "ExecStart=konsul agent --config konsul.yaml --join a:7000,b:7000"],
  ["host: 0.0.0.0", "Environment=KONSUL_ACL_ENABLED=true"],
  ["tls: { enabled: true }", "EnvironmentFile=/run/certificates"],
  ["backup: { url: s3://bucket/a }", "Environment=KONSUL_BACKUP_KEY_FILE=%d/key"],
  ["raft: { bootstrap: true, bind_addr: '10.0.1.10:7000' }", "EnvironmentFile=/run/join-token"],
])("a drop-in may complete the file %j, unless the present file needs none", (incomplete, line) => {
  writeDropIn(`# ${line}`);
  expect(push(incomplete)).toContain("was not changed");
  writeDropIn(line);
  expect(push(incomplete)).toMatch(/^installed.*gets the file anyway/s);
  expect(push(`log_level: warn\n${incomplete}`)).toMatch(/^installed/);
  write("host/konsul.yaml", server);
  expect(push(incomplete)).toContain("was not changed");
});

test.each(["log_levle: warn", "port: none", "a: [b\n c: d", "tls: { enabled: true, cert_file: /a, key_file: /b }"])(
  "no drop-in excuses %j, even if the present file has it too",
  (invalid) => {
    writeDropIn("EnvironmentFile=/etc/aws.env");
    write("host/konsul.yaml", invalid);
    expect(push(invalid)).toContain("was not changed");
  },
);

test("an invalid service file, which the agent skips, is no obstacle", () => {
  const withServices = `${client}machine: { services: [${cwd}/host/web.yaml] }\n`;
  for (const invalid of ["name: web\nprot: 80\n", "name: [web\n port: 80\n"]) {
    write("host/web.yaml", invalid);
    expect(push(withServices)).toMatch(/^installed.*web.yaml.*gets the file anyway/s);
  }
  expect(push(`log_levle: warn\n${withServices}`)).toMatch(/log_levle.*was not changed/s);
  for (const value of ["{ path: /etc/services }", "[{ http: 'http://a/' }]", "[[/a]]"])
    expect(push(`${client}machine: { services: ${value} }\n`)).toContain("was not changed");
});

test("a server that got a client agent's file gets its own back, unless a client agent has run there", () => {
  write("host/has-peer-port", "");
  write("host/konsul.yaml", client);
  expect(push(server)).toBe("installed");
  write("host/konsul.yaml", client);
  write("host/machine.json", "{}");
  expect(push(server)).toContain("it has a client agent");
});

test("a server gets no client agent's file, however its role is written, unless the checks are skipped", () => {
  write("host/has-peer-port", "");
  expect(push(server)).toBe("installed");
  const files = [
    client,
    `node_meta:\n  rack: a\n${client}`,
    '{"node_meta":{"rack":"a"},"client":true}',
    JSON.stringify({ node_meta: { rack: "a" }, client: true }, null, 2),
    "\uFEFFclient:  'Yes' # a\r\n",
  ];
  for (const text of files) expect(push(text)).toMatch(/it has a server.*SKIP_CHECKS=1/);
  expect(push(client, { SKIP_CHECKS: "1" })).toBe("installed");
});

test.each([
  'node_meta: { client: "yes" }\n',
  'node_meta:\r\n  rack: a\r\n\r\n# a\r\n  client: "yes"\r\n',
  'node_meta: {\n  client: "true" }\n',
  '{"node_meta":{"client":"yes"}}',
  JSON.stringify({ node_meta: { client: "true" } }, null, 2),
])("the label in %j is no role", (text) => {
  expect(push(text)).toBe("installed");
  expect(push(server)).toBe("installed");
  write("host/has-peer-port", "");
  expect(push(text)).toBe("installed");
});

test("text behind a quoted value of the environment is part of it, as for systemd", () => {
  write("host/environment", 'KONSUL_LOG_LEVEL="debug" # for now\n');
  expect(push(server)).toContain("debug# for now");
  write("host/environment", `KONSUL_LOG_LEVEL="debug" \t\r\nKONSUL_LOG_FORMAT='js'on\n`);
  expect(push(server)).toBe("installed");
});

const ROLES = ["server", "client"];
const ORDERS = ROLES.flatMap((first) => ROLES.flatMap((second) => ROLES.map((third) => [first, second, third])));

test.each(ORDERS)("after each start as %s, %s and %s, the host gets only the file of that role", async (...roles) => {
  const [files, [peerPort, unusedPort]] = [{ server, client }, freePorts(2)];
  const flags = {
    server: ["--bootstrap", `--raft-bind-addr=127.0.0.1:${peerPort}`],
    client: ["--client", `--join=127.0.0.1:${unusedPort}`],
  };
  for (const role of roles) {
    // A client agent does not start in the directory of a server that is still a member.
    if (role === "client")
      for (const name of ["member.json", "raft"]) rmSync(join(cwd, "host", name), { recursive: true, force: true });
    push(files[role], { SKIP_CHECKS: "1" });
    const common = [`--data-dir=${cwd}/host`, "--dns-port=0", "--join-token=a"];
    const agent = await startAgent([...common, ...flags[role]], {}, { isReadyAwaited: role === "server" });
    await untilLogged(agent, "http=http:");
    const accepted = () => ROLES.filter((one) => push(files[one]) === "installed");
    await until(`the running ${role} gets only its file`, accepted, { equals: [role] });
    expect(await agent.end("SIGTERM")).toBe(0);
    expect(accepted()).toEqual([role]);
  }
});
