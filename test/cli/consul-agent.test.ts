// `consul agent`, as users of Consul start it: what only the running command does with its settings.
import { afterAll, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../e2e/free-ports.ts";
import { KONSUL } from "../executable.ts";
import { until } from "../until.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-consul-agent-"));
const running = new Set<Bun.Subprocess>();

afterAll(async () => {
  for (const child of running) {
    child.kill("SIGKILL");
    await child.exited;
  }
  rmSync(folder, { recursive: true });
});

/** Starts an agent with these settings in JSON, and waits until it answers; with `isLed`, until it has a leader. */
async function start(settings: object, flags: readonly string[] = ["-dev"], isLed = true, ports = freePorts(3)) {
  const [http = 0, dns = 0, server = 0] = ports;
  const peer = flags.includes("-server") ? { server, serf_lan: -1 } : {};
  const file = join(folder, `${http}.json`);
  const write = (now: object) => writeFileSync(file, JSON.stringify({ ports: { http, dns, ...peer }, ...now }));
  write(settings);
  const child = Bun.spawn([KONSUL, "agent", ...flags, `-config-file=${file}`], {
    argv0: "consul",
    cwd: folder,
    env: { PATH: process.env["PATH"] ?? "" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  running.add(child);
  const call = async (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${http}/v1/${path}`, init);
  const leader = async () => (await call("status/leader").catch(() => undefined))?.text();
  await until("the agent responds", async () => (await leader())?.startsWith(isLed ? '"1' : '"'));
  const end = async () => {
    child.kill("SIGTERM");
    const [code, log] = [await child.exited, await new Response(child.stderr).text()];
    running.delete(child);
    return { code, log };
  };
  return { call, child, end, write, server, ports };
}

const textOf = (name: string) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), "utf8") : "");

test("the log is copied to log_file, of which old ones are set aside, and pid_file is there while the agent runs", async () => {
  const agent = await start({
    log_file: "logs/agent.log",
    log_rotate_bytes: 200,
    log_rotate_max_files: "2",
    pid_file: "logs/pid",
  });
  expect(textOf("logs/pid")).toBe(`${agent.child.pid}\n`);
  const { code, log } = await agent.end();
  expect(code).toBe(0);
  const names = readdirSync(join(folder, "logs")).toSorted();
  expect(names).toEqual([
    expect.stringMatching(/^agent-\d{19}\.log$/),
    expect.stringMatching(/^agent-\d{19}\.log$/),
    "agent.log",
  ]);
  const copied = names.map((name) => textOf(`logs/${name}`)).join("");
  expect(copied).toEndWith("Stopped\n");
  expect(log).toEndWith(copied);
});

test("watches run their handlers after a change, and those of the last reload only", async () => {
  const posted: string[] = [];
  const receiver = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      posted.push(`${request.method} ${request.headers.get("x-one")} ${await request.text()}`);
      return new Response();
    },
  });
  const http = { path: receiver.url.href, method: "PUT", header: { "x-one": ["1"] } };
  const watches = [
    { type: "key", key: "a", args: ["sh", "-c", "cat >> args"] },
    { type: "keyprefix", prefix: "a", handler: "cat >> shell" },
    { type: "key", key: "a", handler_type: "http", http_handler_config: http },
  ];
  const agent = await start({ watches });
  await agent.call("kv/a", { method: "PUT", body: "one" });
  const one = JSON.stringify(btoa("one"));
  await until(
    "all handlers have run",
    () => textOf("args").includes(one) && textOf("shell").includes(one) && posted.join("").includes(one),
  );
  expect(posted.at(-1)).toStartWith("PUT 1 {");
  agent.write({ watches: [{ type: "key", key: "a", args: ["sh", "-c", "cat >> reloaded"] }] });
  agent.child.kill("SIGHUP");
  await until("the new watch has run", () => textOf("reloaded").includes(one));
  await agent.call("kv/a", { method: "PUT", body: "two" });
  await until("the new watch has run again", () => textOf("reloaded").includes(btoa("two")));
  expect(textOf("args") + textOf("shell") + posted.join("")).not.toContain(btoa("two"));
  await receiver.stop();
  await agent.end();
});

test("a server that is told of no other waits, until agent/join names a member", async () => {
  const flags = ["-server", "-bind=127.0.0.1"];
  const first = await start({ data_dir: "first", node_name: "first" }, [...flags, "-bootstrap"]);
  const second = await start({ data_dir: "second", node_name: "second" }, flags, false);
  const write = async () => second.call("kv/a", { method: "PUT", body: "1" });
  expect(await (await write()).text()).toBe("No cluster leader");
  const joinAt = async (port: number) => second.call(`agent/join/127.0.0.1:${port}`, { method: "PUT" });
  // It first looks into its data folder.
  await until("the join is refused", async () =>
    (await (await joinAt(second.server + 1)).text()).startsWith("No node responds at 127.0.0.1:"),
  );
  expect((await joinAt(first.server)).status).toBe(200);
  await until("a write succeeds", async () => (await write()).status === 200);
  await Promise.all([first.end(), second.end()]);
});

test("bootstrap_expect servers form no cluster until most of the join addresses respond", async () => {
  const ports = Array.from({ length: 5 }, () => freePorts(3));
  const joins = ports.map(([, , server]) => `-retry-join=127.0.0.1:${server}`);
  const flags = ["-server", "-bind=127.0.0.1", "-bootstrap-expect=2", ...joins];
  const server = async (at: number, isLed: boolean) =>
    start({ data_dir: `listed-${at}`, node_name: `listed-${at}` }, flags, isLed, ports[at]);
  const two = await Promise.all([server(0, false), server(1, false)]);
  await until("two of five wait", async () =>
    (await (await fetch(`http://127.0.0.1:${ports[0]?.[0]}/cluster/status`)).text()).includes("more join addresses"),
  );
  await Promise.all([...two, await server(2, true)].map(async ({ end }) => end()));
});

test("agent/reload ends when the services of the files are there, or says why nothing changed", async () => {
  const agent = await start({ service: { name: "old" } });
  const reload = async () => agent.call("agent/reload", { method: "PUT" });
  const services = async () => Object.keys(await (await agent.call("agent/services")).json());
  await until("the service is registered", async () => (await services()).includes("old"));
  agent.write({ service: { name: "new" }, check: { name: "c", ttl: "1s" } });
  expect((await reload()).status).toBe(200);
  expect(await services()).toEqual(["new"]);
  agent.write({ servr: true });
  const refused = await reload();
  expect([refused.status, await refused.text()]).toEqual([500, expect.stringContaining("invalid config key servr")]);
  await agent.end();
});

test("a reload is reported while a service of its valid file is rejected", async () => {
  const root = crypto.randomUUID();
  const acl = { enabled: true, tokens: { initial_management: root } };
  const agent = await start({ acl });
  const isReported = async () =>
    (await (await agent.call("../cluster/attention", { headers: { "x-consul-token": root } })).text()).includes(
      "reload_rejected",
    );
  await until("the token exists", async () => (await agent.call(`acl/token/self?token=${root}`)).ok);
  for (const token of [crypto.randomUUID(), root]) {
    agent.write({ acl, service: { name: "web", token } });
    await agent.call(`agent/reload?token=${root}`, { method: "PUT" });
    await until("the status follows", isReported, { equals: token !== root });
  }
  await agent.end();
});

test("without server = true it is the agent of a machine, with the services of its files", async () => {
  const server = await start({ data_dir: "servers", node_name: "s1" }, ["-server", "-bind=127.0.0.1", "-bootstrap"]);
  const web = { name: "web", port: 80, check: { ttl: "1h", status: "passing" } };
  const own = { node_name: "m1", retry_join: [`127.0.0.1:${server.server}`], leave_on_terminate: true };
  const client = await start({ ...own, data_dir: "client", service: web }, []);
  const nodesOf = async (name: string) =>
    (await (await server.call(`health/service/${name}?passing`)).json()).map(({ Node }) => Node.Node).join();
  await until("the service is in the catalog", async () => (await nodesOf("web")) === "m1");
  // The client agent's cache follows the server a moment later.
  const { Config, Member } = await until(
    "the client agent knows its own node",
    async () => (await client.call("agent/self")).json(),
    { is: (self) => self.Member !== null },
  );
  expect([Config.NodeName, Config.Server, Member.Tags.role]).toEqual(["m1", false, "node"]);
  client.write({ ...own, data_dir: "client", service: { ...web, name: "db" } });
  expect((await client.call("agent/reload", { method: "PUT" })).status).toBe(200);
  await until(
    "the catalog follows the reload",
    async () => (await nodesOf("db")) === "m1" && (await nodesOf("web")) === "",
  );
  expect((await client.end()).code).toBe(0);
  await until(
    "the client agent has left",
    async () => (await (await server.call("catalog/nodes")).json()).length === 1,
  );
  await server.end();
});

test("a server deregisters what was removed from its files while it was stopped, and keeps the rest", async () => {
  const flags = [
    "-server",
    "-bootstrap-expect=1",
    "-bind=127.0.0.1",
    "-node=one",
    `-data-dir=${join(folder, "edited")}`,
  ];
  const kept = { name: "kept" };
  const first = await start({ services: [kept, { name: "gone" }], check: { id: "disk", name: "d", ttl: "1h" } }, flags);
  await first.call("agent/service/register", { method: "PUT", body: '{"Name":"api"}' });
  await until("the files are registered", () => textOf("edited/file-services.json").includes("disk"));
  await first.end();
  const second = await start({ services: [kept] }, flags);
  const ids = async (kind: string) => Object.keys(await (await second.call(`agent/${kind}`)).json()).toSorted();
  await until("the rest remains", async () => [await ids("services"), await ids("checks")], {
    equals: [["api", "kept"], []],
  });
  await second.end();
});

test("a server that no longer has a service of its files leaves another server's with that ID alone", async () => {
  const flags = ["-server", "-bind=127.0.0.1"];
  const service = { name: "ui" };
  const first = await start({ data_dir: "keeps", node_name: "keeps", service }, [...flags, "-bootstrap"]);
  const own = { data_dir: "drops", node_name: "drops", retry_join: [`127.0.0.1:${first.server}`] };
  const second = await start({ ...own, service }, flags);
  const nodes = async () => (await (await first.call("catalog/service/ui")).json()).map(({ Node }) => Node).toSorted();
  await until("both have it", nodes, { equals: ["drops", "keeps"] });
  await until("it is recorded", () => textOf("drops/file-services.json").includes("ui"));
  await second.call("agent/service/deregister/ui", { method: "PUT" });
  await second.end();
  const again = await start(own, flags, false, second.ports);
  await until("it is forgotten", () => textOf("drops/file-services.json") === "{}");
  expect(await nodes()).toEqual(["keeps"]);
  await Promise.all([first.end(), again.end()]);
});
