import { afterAll, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { applyReload, loadConfig, reloadProblem } from "../../src/config/index.ts";
import { createAuthority } from "../../src/pki/index.ts";
import { stopAgents, temporaryFolder } from "../api/agent.ts";
import { settingsIn } from "../api/init-files.ts";
import { konsul } from "./command.ts";

afterAll(stopAgents);

const SERVERS = "10.0.1.10,10.0.1.11,10.0.1.12";

async function initialized(...flags: string[]) {
  const cwd = temporaryFolder();
  const run = async (...words: string[]) => konsul(words, { cwd });
  expect((await run("init", "--out", "prod", ...(flags.length > 0 ? flags : ["--servers", SERVERS]))).code).toBe(0);
  const read = (path: string) => readFileSync(join(cwd, path), "utf8");
  const write = (path: string, text: string) => writeFileSync(join(cwd, path), text, { mode: 0o600 });
  return { cwd, run, read, write, settings: (path: string) => settingsIn(join(cwd, path)) };
}

function configOf(text: string) {
  return loadConfig({ flags: new Map(), environment: {}, file: { name: "k.yaml", text } }).value;
}

test.each([SERVERS, "a.example.com, B.example.com. c", "[fd00::1],fd00::2,fd00::3", "null"])(
  "the files for %s are private, and valid without a warning",
  async (servers) => {
    const { cwd, run } = await initialized("--servers", servers, "--load-balancer", "*.lb.example.com,10.0.0.1");
    expect(readdirSync(join(cwd, "prod")).toSorted()).toEqual(["admin.env", "client.yaml", "server.yaml"]);
    for (const name of [".", "admin.env", "client.yaml", "server.yaml"])
      expect(statSync(join(cwd, "prod", name)).mode & 0o077).toBe(0);
    for (const name of ["server.yaml", "client.yaml"]) {
      const { code, out, problems } = await run("config", "validate", `prod/${name}`);
      expect([code, out + problems]).toEqual([0, expect.not.stringMatching(/warn|insecure/i)]);
    }
  },
);

test("admin.env sets the addresses, the CA and a token that no other file has", async () => {
  const { cwd, read, settings } = await initialized("--servers", "fd00::1");
  const script = '. prod/admin.env && printf "%s|%s|%s\n" "$KONSUL_HTTP_ADDR" "$KONSUL_TOKEN" "$KONSUL_CA_CERT"';
  const [address, token, ca] = Bun.spawnSync(["sh", "-c", script], { cwd }).stdout.toString().split("|");
  expect([address, ca]).toEqual(["https://[fd00::1]:8888", settings("prod/client.yaml")["auto_tls.ca"]]);
  expect(token).toHaveLength(36);
  expect(read("prod/server.yaml") + read("prod/client.yaml")).not.toContain(token);
});

test.each(["s3://bucket/konsul prod/", "file:///mnt/backup"])(
  "--backup %s gives only the servers a key, which a rotation keeps",
  async (url) => {
    const { run, read, write } = await initialized("--servers", SERVERS, "--backup", url);
    expect(read("prod/client.yaml") + read("prod/admin.env")).not.toMatch(/backup|AGE-/i);
    // The comments are settings that the user enables.
    write("prod/server.yaml", read("prod/server.yaml").replace("# s3.endpoint", "s3.endpoint"));
    const { code, out, problems } = await run("config", "validate", "prod/server.yaml");
    expect([code, out + problems]).toEqual([0, expect.not.stringMatching(/warn|insecure|AGE-/i)]);
    const { backup } = configOf(read("prod/server.yaml"));
    expect(backup).toMatchObject({ url, isRestoredOnBootstrap: true, keys: [expect.stringMatching(/^AGE-SECRET/)] });
    expect(backup.s3.endpoint !== "").toBe(url.startsWith("s3"));
    await run("tls", "rotate", "prod", "--out", "next");
    for (const name of ["server", "server-transition"])
      expect(configOf(read(`next/${name}.yaml`)).backup).toEqual(backup);
  },
);

test("--etcd opens the port in both files, says how to reach it, and a rotation keeps it", async () => {
  const { run, read } = await initialized();
  expect(read("prod/server.yaml") + read("prod/client.yaml")).not.toContain("etcd");
  const { problems } = await run("init", "--servers", "a,b,fd00::3", "--etcd", "--out", "etcd");
  expect(problems).toContain("--endpoints 'https://a:2379,https://b:2379,https://[fd00::3]:2379'");
  expect(problems).toContain("http://127.0.0.1:2379");
  await run("tls", "rotate", "etcd", "--out", "next");
  for (const name of ["etcd/server", "etcd/client", "next/server", "next/server-transition", "next/client"]) {
    const { etcd, hosts } = configOf(read(`${name}.yaml`));
    expect([name, etcd.port, hosts]).toEqual([name, 2379, [name.endsWith("client") ? "127.0.0.1" : "::"]]);
  }
  for (const name of ["server", "client"]) {
    const { code, out, problems: warnings } = await run("config", "validate", `etcd/${name}.yaml`);
    expect([code, out + warnings]).toEqual([0, expect.not.stringMatching(/warn|insecure/i)]);
  }
});

test("one existing file stops the command, which then leaves nothing behind", async () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "admin.env"), "mine");
  const { code, problems } = await konsul(["init", "--servers", SERVERS], { cwd });
  expect([code, problems]).toEqual([1, expect.stringContaining("admin.env: it already exists")]);
  expect([readdirSync(cwd), readFileSync(join(cwd, "admin.env"), "utf8")]).toEqual([["admin.env"], "mine"]);
});

test.each([
  [[], "--servers is required"],
  [["--servers", "a,b"], "1, 3, 5 or 7"],
  [["--servers", "a,b,A"], "has a twice"],
  [["--servers", "10.0.1.10:7000"], "without a scheme or port"],
  [["--servers", "https://a"], "without a scheme or port"],
  [["--servers", "10.0.1"], '"10.0.1" is neither'],
  [["--servers", "0.0.0.0"], "is not one host"],
  [["--servers", "a", "--backup", "/mnt/backup"], "put file:// before the path"],
  [["--servers", "a", "--backup", ""], "--backup "],
  [["--servers", "a", "--load-balancer", "$(id)"], "--load-balancer takes"],
])("init %j is rejected", async (flags, cause) => {
  const cwd = temporaryFolder();
  const { code, problems } = await konsul(["init", ...flags], { cwd });
  expect([code, problems, readdirSync(cwd)]).toEqual([2, expect.stringContaining(cause), []]);
});

test("a file that is mixed up or damaged is rejected with its cause", async () => {
  const [{ run, read, write }, other] = [await initialized(), await initialized()];
  const [server, client] = [read("prod/server.yaml"), read("prod/client.yaml")];
  const key = /ca_key: [^]*/;
  for (const [text, cause] of [
    [server.replace(key, key.exec(other.read("prod/server.yaml"))[0]), "is not the key of any CA"],
    [server.slice(0, -100), "must be an unencrypted ECDSA P-256 private key"],
    [client.replace(/\n {4}MII.*/, ""), "damaged certificate"],
    [client.replace(/ca: [^]*/, "ca: ca.pem"), "for a file, use raft.tls.ca_file"],
    [client.replace("client: true", ""), "a server needs server.yaml"],
    [`client: true\n${server}`, "a client agent needs client.yaml"],
    [read("prod/admin.env"), "is for a shell"],
  ]) {
    write("k.yaml", text);
    const { code, out, problems } = await run("config", "validate", "k.yaml");
    expect([code === 0, out + problems]).toEqual([false, expect.stringContaining(cause)]);
    expect(out + problems).not.toMatch(/[\w+/]{60}|KONSUL_TOKEN=/);
  }
});

test.each([[[]], [["--keep-ca"]]])(
  "tls rotate %j changes only the credentials, and each step is a reload",
  async (flags) => {
    const { run, read, write, settings } = await initialized();
    // As edited on Windows.
    write("prod/server.yaml", `\uFEFF# ours\nlog_format: json\n${read("prod/server.yaml")}`.replaceAll("\n", "\r\n"));
    const own = (await createAuthority()).root.toString();
    write("prod/admin.env", read("prod/admin.env").replace("CERT='", `CERT='${own}`));
    expect((await run("tls", "rotate", "prod", "--out", "next", ...flags)).code).toBe(0);
    expect(read("next/server.yaml")).toContain("# ours");
    const ca = flags.length > 0 ? [] : ["auto_tls.ca"];
    const tokens = ["raft.join_tokens", "agents.join_tokens"];
    const [running, transition, last] = ["prod/server", "next/server-transition", "next/server"].map((name) =>
      configOf(read(`${name}.yaml`)),
    );
    expect(reloadProblem(running, last)).toContain("server-transition.yaml comes first");
    expect(reloadProblem(running, transition)).toBeUndefined();
    const changed = [...ca.flatMap((key) => [key, "auto_tls.ca_key"]), ...tokens];
    expect(applyReload(running, transition)).toEqual({ changed, waiting: [] });
    expect(reloadProblem(running, last)).toBeUndefined();
    expect(applyReload(running, last)).toEqual({ changed: [...ca, ...tokens], waiting: [] });
    const client = applyReload(configOf(read("prod/client.yaml")), configOf(read("next/client.yaml")));
    expect(client).toEqual({ changed: [...ca, "raft.join_tokens"], waiting: [] });
    expect(read("next/admin.env")).toContain(own + settings("next/client.yaml")["auto_tls.ca"].trim());
  },
);

test("tls rotate rejects files that do not belong together, and a transition file", async () => {
  const [{ cwd, run, read, write }, other] = [await initialized(), await initialized()];
  const rotate = async (...words: string[]) => (await run("tls", "rotate", ...words)).problems;
  expect(await rotate("prod")).toContain("--out is required");
  expect(await rotate("prod", "--out", "prod")).toContain("already exists");
  expect(await rotate("nowhere", "--out", "x")).toContain("nowhere/server.yaml");
  for (const flags of [[], ["--keep-ca"]]) {
    const out = `next${flags.length}`;
    await rotate("prod", "--out", out, ...flags);
    write(`${out}/server.yaml`, read(`${out}/server-transition.yaml`));
    expect(await rotate(out, "--out", "x")).toContain("is a transition file");
  }
  write("prod/client.yaml", other.read("prod/client.yaml"));
  expect(await rotate("prod", "--out", "x")).toContain("has another CA");
  expect(existsSync(join(cwd, "x"))).toBe(false);
});

test("a reload that could apply only half of a change of certificates is rejected", async () => {
  const { read } = await initialized();
  const files = ["ca", "cert", "key"].map((name) => `raft.tls.${name}_file: ${import.meta.path}\n`).join("");
  const automatic = read("prod/client.yaml");
  const both = files + automatic;
  const manual = `raft.tls.enabled: true\n${both.replace(/auto_tls:[^]*/, "")}`;
  for (const [from, to] of [
    [manual, both],
    [both, manual],
    [both, automatic],
    [automatic, both],
  ])
    expect(reloadProblem(configOf(from), configOf(to))).toContain("needs a restart");
});

test("the shipped scripts change the servers in the files, and reject wrong arguments", async () => {
  const { cwd, run, read, write, settings } = await initialized();
  const sh = (...words: string[]) => Bun.spawnSync(["sh", ...words], { cwd }).exitCode;
  expect((await run("scripts")).code).toBe(0);
  expect(sh("set-servers.sh", "a-1.example.com", "[fd00::2]")).toBe(0);
  for (const words of [[], ["--help"], ["a,b"], ["https://a"], ["a:7000"], ["a", "fd00::1"]])
    expect(sh("set-servers.sh", ...words)).toBe(2);
  const joined = { "raft.join_addresses": ["a-1.example.com:7000", "[fd00::2]:7000"] };
  expect(settings("prod/client.yaml")).toMatchObject(joined);
  expect(configOf(read("prod/server.yaml"))).toBeDefined();
  expect(read("prod/server.yaml")).toContain("bootstrap_expect: 2\n");
  expect(read("prod/admin.env")).toContain("='https://a-1.example.com:8888,https://[fd00::2]:8888'");
  const modes = readdirSync(join(cwd, "prod")).map((name) => statSync(join(cwd, "prod", name)).mode & 0o777);
  expect(modes).toEqual([0o600, 0o600, 0o600]);
  expect([sh("push.sh", "prod/server.yaml", "reload"), sh("roll.sh", "prod/server.yaml")]).toEqual([2, 2]);

  for (const name of ["server.yaml", "client.yaml", "admin.env"])
    write(
      `prod/${name}`,
      read(`prod/${name}`)
        .replace(/com:(7000|8888)/, "com:1$1")
        .replace(/]:(7000|8888)/, "]:2$1"),
    );
  expect(sh("set-servers.sh", "[fd00::2]", "b")).toBe(0);
  for (const name of ["server.yaml", "client.yaml"])
    expect(settings(`prod/${name}`)).toMatchObject({ "raft.join_addresses": ["[fd00::2]:27000", "b:17000"] });
  expect(read("prod/admin.env")).toContain("='https://[fd00::2]:28888,https://b:18888'");
  const edited = settings("prod/server.yaml");

  write("prod/client.yaml", "raft:\n  join_addresses:\n    - a:7000\n");
  expect([sh("set-servers.sh", "b"), settings("prod/server.yaml")]).toMatchObject([1, edited]);

  write("push.sh", "# edited");
  expect([(await run("scripts")).code, read("push.sh")]).toEqual([1, "# edited"]);
});
