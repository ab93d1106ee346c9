import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { variableName } from "../../src/cli/kv/variable-names.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder, untilCaughtUp } from "../api/agent.ts";
import { send, writeKeys } from "../company/load.ts";
import { KONSUL } from "../executable.ts";
import { SEED } from "../fuzz.ts";
import { requires } from "../requires.ts";
import { konsul, startCommand } from "./command.ts";

let agent;
beforeAll(async () => void (agent = await startAgent()));
afterAll(stopAgents);

const put = async (prefix, values, target = agent) =>
  writeKeys(
    target,
    Object.entries(values).map(([key, value]) => ({ key: prefix + key, value })),
  );
const env = async (words, more = {}) => konsul(["kv", "env", ...words], { url: agent.url, ...more });

/** Runs a script in which `$0` is the executable. Each character of the output is one byte. */
async function shell(script, program = "sh") {
  const options = { env: { PATH: process.env["PATH"], KONSUL_HTTP_ADDR: agent.url }, cwd: temporaryFolder() };
  const child = Bun.spawn([program, "-c", script, KONSUL], { ...options, stdout: "pipe", stderr: "inherit" });
  return Buffer.from(await new Response(child.stdout).arrayBuffer()).toString("latin1");
}

test("the later prefix wins, a variable that is set wins over all, and a prefix ends at a slash", async () => {
  await put("shop/", { "base/db/host": "a", "base/log.level": "info", "base/pool-size": "1", "base/db/": "" });
  await put("shop/", { "prod/": "", "prod/db-host": "b", "prod/none": "", "prod/set": "key", "production/x": "1" });
  const more = { environment: { POOL_SIZE: "9", SET: "" } };
  const { out } = await env(["shop/base/", "shop/prod", "--", "env"], more);
  const own = out.split("\n").filter((line) => !/^(PATH=|KONSUL_HTTP_ADDR=|$)/.test(line));
  expect(own.toSorted()).toEqual(["DB_HOST=b", "LOG_LEVEL=info", "NONE=", "POOL_SIZE=9", "SET="]);
  expect((await env(["shop/base/", "shop/prod"], more)).out).toBe(
    "export DB_HOST='b'\nexport LOG_LEVEL='info'\nexport NONE=''\n",
  );
  const { variables } = JSON.parse((await env(["shop/prod", "--json"])).out);
  expect(variables[0]).toEqual({ name: "DB_HOST", key: "shop/prod/db-host", value: "b" });
});

test(`any bytes but NUL reach a command, and a shell that evaluates the output (seed ${SEED})`, async () => {
  const random = createPrng(SEED);
  const parts = [
    "'",
    '"',
    "\\",
    "\n",
    "$(echo x)",
    "`echo x`",
    " ",
    "!",
    ";",
    "\xFF",
    "\xC3",
    "\xC3\xA9",
    "\x01",
    "\x7F",
    "*",
  ];
  const values = Array.from({ length: 60 }, (_, length) => Array.from({ length }, () => random.pick(parts)).join(""));
  values.push("x".repeat(128 * 1024 - "V60=".length - 1));
  await put("bytes/", Object.fromEntries(values.map((value, at) => [`v${at}`, Buffer.from(value, "latin1")])));
  for (const script of ['"$0" kv env bytes/ -- env -0', 'eval "$("$0" kv env bytes/)"; env -0']) {
    const found = (await shell(script)).split("\0").filter((one) => /^V\d+=/.test(one));
    expect(found.toSorted()).toEqual(values.map((value, at) => `V${at}=${value}`).toSorted());
  }
});

test.each([
  [{ "db/host": "a", "db-host": "b" }, "db/host and the key"],
  [{ "ld/preload": "a" }, "ld/preload would set LD_PRELOAD"],
  [{ bash_env: "a" }, "bash_env would set BASH_ENV"],
  [{ home: "a" }, "home would set HOME"],
  [{ "node.options": "a" }, "node.options would set NODE_OPTIONS"],
  [{ "konsul/token": "a" }, "konsul/token would set KONSUL_TOKEN"],
  [{ columns: "a" }, "columns would set COLUMNS"],
  [{ nul: "a\0b" }, "nul has a NUL byte"],
  [{ big: "x".repeat(128 * 1024 - 4) }, "big is too long"],
  [{ "2fa": "a" }, "2fa gives no variable name"],
  [{ größe: "a" }, "größe gives no variable name"],
  [{ "a=b;c": "a" }, "a=b;c gives no variable name"],
  [{ "folder/": "a" }, "folder/ gives no variable name"],
])("a wrong key is named, and nothing runs: %#", async (values, message) => {
  const prefix = `${crypto.randomUUID()}/`;
  await put(prefix, { a: "1", ...values });
  for (const command of [[], ["--", "echo", "ran"]])
    expect(await env([prefix, ...command])).toMatchObject({
      code: 1,
      out: "",
      problems: expect.stringContaining(`The key ${prefix}${message}`),
    });
});

test("a variable that hides a key with another value is named, without the values", async () => {
  await put("hidden/", {
    "base/same": "old",
    "prod/same": "1",
    "prod/db/host": "secret",
    "prod/path": "x",
    "prod/b": "2",
  });
  const environment = { SAME: "1", DB_HOST: "other" };
  for (const [command, out] of [
    ["", "export B='2'\n"],
    [" -- printenv DB_HOST", "other\n"],
  ])
    expect(await env(`hidden/base hidden/prod${command}`.split(" "), { environment })).toMatchObject({
      code: 0,
      out,
      problems: expect.stringMatching(/^[^\n]*hide keys with other values: DB_HOST, PATH\n$/),
    });
});

test("--allow permits the reserved names that match, and --allow-empty the layer that it names", async () => {
  await put("allow/", { "base/ld/host-port": "9090", "base/uid": "7", "prod/": "" });
  const allowed = "allow/base --allow LD_HOST_* --allow UID";
  for (const [line, code, text] of [
    ["allow/base", 1, "--allow LD_HOST_PORT"],
    ["allow/base --allow LD_*", 1, "--allow UID"],
    [`${allowed} -- printenv LD_HOST_PORT UID`, 0, "9090\n7\n"],
    [`${allowed} allow/prod`, 1, "--allow-empty allow/prod/"],
    [`${allowed} allow/prod allow/none/ --allow-empty allow/prod/`, 1, "--allow-empty allow/none/"],
    [`${allowed} allow/prod allow/none/ --allow-empty allow/prod/ --allow-empty allow/none`, 0, "export UID='7'"],
    ["allow/base", 1, "--allow UID"],
    ["allow/base/ld allow/base", 1, "--allow UID"],
    ["allow/base --allow {UID,LD_[A-Z]*}", 0, "export UID='7'"],
    ["allow/base --allow UID,LD_*", 2, "matches no variable"],
    ["allow/base --allow uid", 2, "matches no variable"],
    [`${allowed} --allow-empty allow/prod/`, 2, "names none of the prefixes"],
  ]) {
    const result = await env(line.split(" "));
    expect(result).toMatchObject({ code, [code === 0 ? "out" : "problems"]: expect.stringContaining(text) });
  }
});

test("a prefix without keys or with too many, and a missing command, are errors", async () => {
  await put("some/", { a: "1", "folder/": "" });
  await put("many/", Object.fromEntries(Array.from({ length: 10_001 }, (_, at) => [`k${at}`, ""])));
  for (const [words, code, message] of [
    [["some/", "nothing/"], 1, "no keys under the prefix nothing/"],
    [["some/folder"], 1, "no keys under the prefix some/folder/"],
    [["/some/"], 1, "/some/. Did you mean some/, without the leading slash?\n"],
    [["/nothing/"], 1, "--allow-empty /nothing/"],
    [["some/a"], 1, "some/a/. some/a is a key"],
    [["many/"], 1, "The prefix many/ is too large"],
    [[""], 2, "PREFIX is empty"],
    [["--", "env"], 2, "needs PREFIX"],
    [["some/", "--"], 2, "The command after -- is missing"],
    [["some/", "--", "no-such-program"], 127, "Cannot run no-such-program: it was not found"],
    [["some/", "--", "/etc/passwd"], 126, "it is not executable"],
    [["some/", "--", "sh", "-c", "exit 7"], 7, ""],
  ])
    expect(await env(words)).toMatchObject({ code, out: "", problems: expect.stringContaining(message) });
});

test.if(requires("bash"))("a variable that a shell knows is rejected, or is plain text to it", async () => {
  const names = (await shell("compgen -v; echo OPTARG REPLY TMOUT COLUMNS HISTSIZE MAILCHECK", "bash")).split(/\s+/);
  const allowed = names.filter((name) => variableName(name).ok);
  const value = "a[$(echo evaluated >&3)]";
  await put("known/", Object.fromEntries(allowed.map((name) => [name, value])));
  for (const program of ["sh", "bash"]) {
    const script = `exec 3>&1; eval "$("$0" kv env known/)"; printenv ${allowed.join(" ")}`;
    expect(await shell(script, program)).toBe(`${value}\n`.repeat(allowed.length));
  }
  expect(["node/env", "python_version", "env/name", "home-page"].every((name) => variableName(name).ok)).toBe(true);
});

test.if(requires("zsh"))("no variable that is accepted is evaluated by zsh", async () => {
  const names = (await shell("print -l ${(k)parameters}", "zsh")).split("\n");
  const allowed = names.filter((name) => variableName(name).ok && name === name.toUpperCase());
  await put("zsh/", Object.fromEntries(allowed.map((name) => [name, "path[$(echo evaluated >&3)1]"])));
  const script = '"$0" kv env zsh/ | while read -r line; do (eval "$line") 3>&1 2>/dev/null; done; echo end';
  expect(await shell(script, "zsh")).toBe("end\n");
});

test("the command has the process, its signals, and exactly what a shell would pass on", async () => {
  await put("one/", { a: "1" });
  const script = join(temporaryFolder(), "without-interpreter");
  const state = 'grep "^Sig[IB]" /proc/self/status; ls /proc/self/fd; grep -h flags /proc/self/fdinfo/[01]';
  writeFileSync(script, `${state}; env | grep -av "^_=\\|^PWD=" | sort; printf "%s|" "$@"`, { mode: 0o755 });
  const run = async (start) =>
    shell(`trap "" HUP; export ODD="$(printf '\\377')"; ${start} ${script} "$ODD" "" -- --help 7</dev/null`);
  expect(await run('"$0" kv env one/ --')).toBe(await run("A=1"));

  const child = startCommand(["kv", "env", "one/", "--", "sh", "-c", "echo $$; exec sleep 100"], { url: agent.url });
  const { value } = await child.stdout.getReader().read();
  expect(Number(Buffer.from(value).toString())).toBe(child.pid);
  child.kill("SIGPIPE");
  await child.exited;
  expect(child.signalCode).toBe("SIGPIPE");
});

test.each([{}, { "history.keep": 0 }, { "history.exclude": ["b/"] }])(
  "all prefixes are of one index, although a write follows the first list: %j",
  async (settings) => {
    const server = await startAgent(settings);
    const write = async (value) => put("", { "a/first": value, "b/second": value }, server);
    await write("old");
    let isWritten = false;
    using proxy = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      async fetch({ url }) {
        if (url.includes("prefix=b") && !isWritten) {
          isWritten = true;
          await write("new");
        }
        return fetch(url.replace(/^http:..[^/]+/, server.url));
      },
    });
    const { out } = await env(["a/", "b/", "--", "printenv", "FIRST", "SECOND"], { url: proxy.url.origin });
    expect([isWritten, out]).toEqual([true, Object.keys(settings).length === 0 ? "old\nold\n" : "new\nnew\n"]);
  },
);

test("at a follower and a client agent, a team gets its keys or a denial, and lists its own services", async () => {
  const { leader, followers, peers, token } = await startCluster({ "acl.enabled": true });
  const [root, client] = [{ url: leader.url, token }, await startMachine(peers)];
  const rules = [
    { resource: "kv", prefix: "pay/", capabilities: ["read", "list"] },
    { resource: "kv", prefix: "pay/mixed/secret", capabilities: ["deny"] },
    { resource: "service", prefix: "pay-", capabilities: ["read"] },
  ];
  await send(root, "PUT /acl/policies/pay", { rules });
  const { secret } = await send(root, "POST /acl/tokens", { policies: ["pay"] });
  const { secret: useless } = await send(root, "POST /acl/tokens", { policies: [] });
  await put("pay/", { "a/x": "1", "b/y": "2", "mixed/open": "3", "mixed/secret": "4" }, root);
  for (const name of ["pay-api", "shop-web"])
    await send(root, "PUT /register", { name, address: "127.0.0.9", port: 1 });
  await untilCaughtUp(followers[0], client);
  for (const { url } of [followers[0], client]) {
    const as = async (KONSUL_TOKEN, line) => konsul(line.split(" "), { url, environment: { KONSUL_TOKEN } });
    expect((await as(secret, "kv env pay/a pay/b --consistent -- printenv X Y")).out).toBe("1\n2\n");
    expect(await as(secret, "kv env pay/a pay/mixed -- echo ran")).toMatchObject({
      code: 1,
      out: "",
      problems: expect.stringContaining("pay/mixed/"),
    });
    expect(await as(secret, "service list")).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^NAME.*\npay-api .*\n$/),
      problems: "Partial list: the token may read only some services\n",
    });
    const listed = async (one) => JSON.parse((await as(one, "service list --json")).out);
    expect(await listed(secret)).toMatchObject({ partial: true, services: [{ name: "pay-api" }] });
    expect(await listed(token)).not.toHaveProperty("partial");
    expect(await as(useless, "service list")).toMatchObject({ code: 1, out: "" });
  }
});

test("a held key is skipped only if its name gives no variable", async () => {
  const session = (await agent.call("PUT /v1/session/create", "{}")).body.ID;
  for (const key of ["locks/order:42", "leader"]) await agent.call(`PUT /v1/kv/held/${key}?acquire=${session}`, "me");
  expect(await env(["held/"])).toMatchObject({ code: 0, out: "export LEADER='me'\n" });
  // Several prefixes are read at an earlier index if the cluster changes meanwhile.
  const { at } = (await agent.call("GET /kv/?prefix=held/&at=0")).body;
  await agent.call(`PUT /v1/kv/held/locks/order:42?release=${session}`, "me");
  expect((await agent.call(`GET /kv/?prefix=held/locks/&at=${at}`)).body.entries).toMatchObject([{ session }]);
  expect(await env(["held/"])).toMatchObject({ code: 1, problems: expect.stringContaining("gives no variable name") });
  await agent.call(`PUT /v1/kv/reserved/path?acquire=${session}`, "me");
  await agent.call(`PUT /v1/kv/reserved/ld_preload?acquire=${session}`, "me");
  expect((await env(["reserved/"])).problems).toContain("would set LD_PRELOAD");
});
