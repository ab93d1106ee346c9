// The command line under the name `consul`, as scripts for Consul use it.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../e2e/free-ports.ts";
import { startAgent, stopAgents } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { until, untilLines } from "../until.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-consul-"));
const ANY = expect.any(String);
let url = "";

function start(words: readonly string[], at = url, more: Readonly<Record<string, string>> = {}) {
  return Bun.spawn([KONSUL, ...words], {
    argv0: "consul",
    cwd: folder,
    env: { PATH: process.env["PATH"] ?? "", CONSUL_HTTP_ADDR: at, ...more },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
}

async function consul(...words: readonly string[]) {
  return ended(start(words));
}

async function ended(child: ReturnType<typeof start>) {
  const [out, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  return [await child.exited, out, problems];
}

beforeAll(async () => {
  const agent = await startAgent({ "raft.node_name": "n1" });
  url = agent.url;
  await until("the server is in the catalog", async () => (await agent.call("GET /v1/catalog/nodes")).body.length, {
    is: (count) => count !== 0,
  });
});

afterAll(async () => {
  rmSync(folder, { recursive: true });
  await stopAgents();
});

describe("keys", () => {
  test("are written, read, listed and deleted", async () => {
    expect(await consul("kv", "put", "a/x", "one")).toEqual([0, "Success! Data written to: a/x\n", ""]);
    expect(await consul("kv", "put", "-flags=18446744073709551615", "a/y", "two")).toEqual([0, ANY, ""]);
    expect(await consul("kv", "get", "a/x")).toEqual([0, "one\n", ""]);
    expect(await consul("kv", "get", "--recurse", "a/")).toEqual([0, "a/x:one\na/y:two\n", ""]);
    expect(await consul("kv", "get", "-detailed", "a/y")).toEqual([
      0,
      expect.stringMatching(/Flags +18446744073709551615\n/),
      "",
    ]);
    expect(await consul("kv", "delete", "-recurse", "a/")).toEqual([0, "Success! Deleted keys with prefix: a/\n", ""]);
    expect(await consul("kv", "get", "a/x")).toEqual([1, "", "Error! No key exists at: a/x\n"]);
  });

  test("a write that another one has overtaken says so", async () => {
    await consul("kv", "put", "b", "1");
    const [code, , problems] = await consul("kv", "put", "-cas", "-modify-index=1", "b", "2");
    expect([code, problems]).toEqual([1, "Error! Did not write to b: CAS failed\n"]);
  });

  test("move by a file from one cluster to another, flags and all", async () => {
    await consul("kv", "put", "-flags=9007199254740993", "move/x", "bytes");
    const [, exported] = await consul("kv", "export", "move/");
    expect(JSON.parse(String(exported))).toMatchObject([{ key: "move/x", value: "Ynl0ZXM=" }]);
    expect(exported).toContain('"flags": 9007199254740993');
    writeFileSync(join(folder, "keys.json"), String(exported));
    await consul("kv", "delete", "move/x");
    expect(await consul("kv", "import", "@keys.json")).toEqual([0, "Imported: move/x\n", ""]);
    const [, again] = await consul("kv", "export", "move/");
    expect(again).toBe(exported);
  });
});

test("a token for this machine does not go to the proxy that the environment names", async () => {
  const asked: string[] = [];
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ headers }) => {
      asked.push(String(headers.get("x-consul-token")));
      return new Response("true");
    },
  });
  const child = start(["kv", "put", "-token=secret", "proxied", "1"], url, { http_proxy: proxy.url.origin });
  expect(await ended(child)).toEqual([0, "Success! Data written to: proxied\n", ""]);
  expect(asked).toEqual([]);
});

test("services come from a definition file and go by it", async () => {
  writeFileSync(join(folder, "web.hcl"), 'service {\n  name = "web"\n  id = "web1"\n  port = 80\n  tags = ["v2"]\n}\n');
  expect(await consul("services", "register", "web.hcl")).toEqual([0, "Registered service: web\n", ""]);
  expect(await consul("catalog", "services", "-tags")).toEqual([0, expect.stringMatching(/^web +v2$/m), ""]);
  expect(await consul("services", "deregister", "web.hcl")).toEqual([0, "Deregistered service: web1\n", ""]);
  expect(await consul("members")).toEqual([
    0,
    expect.stringMatching(/^Node +Address +Status .*\nn1 .* alive +server /),
    "",
  ]);
});

test("a command runs under a lock, which is gone afterwards", async () => {
  const line = ["jobs", 'echo "held: $CONSUL_LOCK_HELD"; exit 3'];
  const failed = "Error running handler: exit status 3\n";
  expect(await consul("lock", "-child-exit-code", ...line)).toEqual([2, "held: true\n", failed]);
  expect(await consul("lock", ...line)).toEqual([0, "held: true\n", failed]);
  expect(await consul("kv", "get", "-recurse", "jobs")).toEqual([0, "", ""]);
});

/** Starts an endless command under a lock. `worker` is its process. */
async function hold(key: string, at = url) {
  const file = join(folder, `${key}.pid`);
  const script = `trap "" TERM; echo $$ > ${file}; while :; do sleep 0.1; done`;
  const held = start(["lock", key, script], at);
  const worker = Number((await untilLines(file))[0]);
  return {
    held,
    isAtWork: () => existsSync(`/proc/${worker}/cmdline`) && readFileSync(`/proc/${worker}/cmdline`, "utf8") !== "",
  };
}

test("a command does not outlive its lock: not a signal, nor kill -9, nor the agent's end", async () => {
  const other = await startAgent();
  const silent = await hold("silent", other.url);
  await other.stop();
  for (const signal of ["SIGUSR1", "SIGKILL"] as const) {
    const { held, isAtWork } = await hold(signal);
    held.kill(signal);
    await held.exited;
    await until("the command has ended", () => !isAtWork());
  }
  const taken = await hold("taken");
  await fetch(`${url}/v1/kv/taken/.lock`, { method: "DELETE" });
  expect([await taken.held.exited, taken.isAtWork()]).toEqual([1, false]);
  // Its session can end after 15 s, and another holder can begin after a lock delay of 15 s more.
  expect([await silent.held.exited, silent.isAtWork()]).toEqual([1, false]);
});

test("a lock that is not free in time is told", async () => {
  const { held } = await hold("busy");
  expect(await consul("lock", "-timeout", "300ms", "busy", "true")).toEqual([
    1,
    "",
    "The lock busy/.lock was not free in time\n",
  ]);
  held.kill("SIGKILL");
});

test("a watch that is told to stop takes its handler along, and that is no failure", async () => {
  const file = join(folder, "handler.pid");
  const watch = start(["watch", "-type=nodes", "-shell=false", "sh", "-c", `echo $$ > ${file}; exec sleep 60`]);
  const handler = Number((await untilLines(file))[0]);
  watch.kill("SIGTERM");
  expect(await watch.exited).toBe(0);
  await until(
    "the handler has ended",
    () => !existsSync(`/proc/${handler}/cmdline`) || readFileSync(`/proc/${handler}/cmdline`, "utf8") === "",
  );
});

test("words that Consul does not know are rejected by their name", async () => {
  expect(await consul("kv", "get", "-recursive", "a")).toEqual([1, "", "flag provided but not defined: -recursive\n"]);
  expect(await consul("nonsense")).toEqual([127, "", expect.stringContaining("Usage: consul <command>")]);
  expect(await consul("version")).toEqual([0, "Consul v1.21.0\n", ""]);
});

test("an agent starts from Consul's settings and registers the services in them", async () => {
  const [http = 0] = freePorts(1);
  const settings = `
    data_dir = ${JSON.stringify(join(folder, "data"))}
    server = true
    bootstrap_expect = 1
    node_name = "from-file"
    client_addr = "::1"
    datacenter = "east"
    ports { http = ${http} dns = -1 }
    acl { enabled = true tokens { initial_management = "5c1d6b4c-0000-4000-8000-000000000001" } }
    service { name = "db" port = 5432 check { ttl = "30s" } }`;
  writeFileSync(join(folder, "agent.hcl"), settings);
  expect(await consul("validate", "agent.hcl")).toEqual([
    0,
    "Configuration is valid!\n",
    expect.stringContaining("Without an encrypt key"),
  ]);
  const at = `http://[::1]:${http}`;
  const agent = start(["agent", "-config-file", "agent.hcl"], at);
  try {
    const services = await until(
      "the service is registered",
      async (): Promise<Record<string, { Port: number }>> => {
        const answer = await fetch(`${at}/v1/agent/services`).catch(() => undefined);
        return answer?.ok === true ? answer.json() : {};
      },
      { is: (found) => "db" in found || agent.exitCode !== null },
    );
    expect(services["db"]).toMatchObject({ Port: 5432 });
    const { Config } = await (await fetch(`${at}/v1/agent/self`)).json();
    expect(Config).toMatchObject({ NodeName: "from-file", Datacenter: "east" });
  } finally {
    agent.kill("SIGINT");
  }
  expect(await agent.exited).toBe(0);
});

test("an agent registers the services of its files with their tokens, also if these are made later", async () => {
  const [http = 0] = freePorts(1);
  const [root, own] = [crypto.randomUUID(), crypto.randomUUID()];
  writeFileSync(
    join(folder, "secured.hcl"),
    `ports { http = ${http} dns = -1 }
    acl { enabled = true default_policy = "deny" tokens { default = "${root}" } }
    service { name = "db" port = 5432 token = "${own}" }`,
  );
  const at = `http://127.0.0.1:${http}`;
  const agent = start(["agent", "-dev", "-config-file", "secured.hcl"], at);
  const ask = async (method: string, path: string, body?: object) =>
    fetch(`${at}/v1/${path}`, { method, headers: { "X-Consul-Token": root }, body: JSON.stringify(body) }).catch(
      () => undefined,
    );
  try {
    await until(
      "access control is bootstrapped",
      async () => (await ask("PUT", "acl/bootstrap", { BootstrapSecret: root }))?.ok,
      { equals: true },
    );
    await ask("PUT", "acl/policy", { Name: "db", Rules: 'service "db" { policy = "write" }' });
    expect((await ask("PUT", "acl/token", { SecretID: own, Policies: [{ Name: "db" }] }))?.status).toBe(200);
    await until(
      "a reload registers the service",
      async () => {
        agent.kill("SIGHUP");
        return (await ask("GET", "agent/services"))?.json();
      },
      { is: (services) => "db" in services, everyMs: 100 },
    );
  } finally {
    agent.kill("SIGINT");
  }
  expect(await agent.exited).toBe(0);
  expect(await new Response(agent.stderr).text()).toContain("have the permissions of the anonymous token");
});
