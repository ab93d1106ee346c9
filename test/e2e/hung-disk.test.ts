// Agents that have every kind of file on one disk, whose calls all hang.
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { requires } from "../requires.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, launchAgent, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { SickDisk } from "./sick-disk.ts";

/** The prefix of the certificate and its key. A poll reads them in turn, so a hang may stop it at either. */
const TLS_FILES = "n";

afterEach(cleanUp);

async function startOnSickDisk(more) {
  const directory = realpathSync(temporaryFolder());
  const at = (name) => join(directory, name);
  const [port, plain, dns] = freePorts(3);
  for (const words of ["ca create", "cert create --node n"])
    Bun.spawnSync([KONSUL, "tls", ...words.split(" ")], { cwd: directory });
  mkdirSync(at("services"));
  writeFileSync(at("token"), "secret");
  const settings = {
    port,
    data_dir: at("data"),
    log_level: "debug",
    tls: { enabled: true, plain_port: plain, cert_file: at("n.pem"), key_file: at("n-key.pem") },
    "dns.port": dns,
    "audit.enabled": true,
    "raft.join_token_file": at("token"),
    ...(more.client ? { "machine.services": [at("services")] } : {}),
    ...more,
  };
  writeFileSync(at("config.json"), JSON.stringify(settings));
  const disk = new SickDisk(directory, temporaryFolder());
  const call = async (request, body?) => {
    const [method, path] = request.split(" ");
    const response = await fetch(`http://127.0.0.1:${plain}${path}`, { method, body: JSON.stringify(body) });
    return { status: response.status, text: await response.text() };
  };
  const start = async () => {
    const agent = launchAgent(
      [`--config=${at("config.json")}`],
      [...disk.inside, "sh", "-c", 'exec "$@" 2>> "$0"', at("log")],
    );
    await until("it is ready", async () => (await call("GET /health/ready?consistent").catch(() => ({}))).status, {
      equals: 200,
    });
    return agent;
  };
  /** Waits until a call to each of these files hangs, and fails for any call on the main thread. */
  const untilHung = async (...names) =>
    until(
      "the calls hang",
      () => {
        const calls = disk.affectedCalls();
        expect(calls.filter(({ isMainThread }) => isMainThread)).toEqual([]);
        return names.filter((name) => !calls.some(({ path }) => path.startsWith(at(name))));
      },
      { equals: [] },
    );
  const addressesOf = async (name) =>
    resolverOf(`127.0.0.1:${dns}`)
      .resolve4(`${name}.service.consul`)
      .catch(() => []);
  return {
    agent: await start(),
    start,
    at,
    disk,
    call,
    untilHung,
    addressesOf,
    log: () => readFileSync(at("log"), "utf8"),
  };
}

async function startServer() {
  const peer = `127.0.0.1:${freePorts(1)[0]}`;
  await startAgent(["--dev", "--dns-port=0", "--bootstrap", `--raft-bind-addr=${peer}`, "--join-token=secret"]);
  return peer;
}

const REGISTER = "PUT /v1/agent/service/register";
const service = (Name) => ({ Name, Address: "127.0.0.9", Check: { TTL: "1h", Status: "passing" } });

test.if(requires("sick disks"))("a client agent serves on a hung disk, and only changes wait", async () => {
  const peer = await startServer();
  const { agent, start, disk, call, untilHung, addressesOf } = await startOnSickDisk({
    client: true,
    "raft.node_name": "m1",
    "raft.join_addresses": [peer],
    "limits.request_timeout": "4m",
    "limits.shutdown_timeout": "1s",
  });
  expect((await call(REGISTER, service("web"))).status).toBe(200);

  disk.hang("all");
  const statuses = [];
  const names = ["a", "b", "c"];
  const registered = Promise.all(
    names.map(async (name) => statuses.push((await call(REGISTER, service(name))).status)),
  );
  agent.child.kill("SIGHUP");
  await untilHung("data/services", "config.json", "token", "services", TLS_FILES);
  expect((await call("PUT /v1/agent/check/pass/service:web")).status).toBe(200);
  const failed = call("PUT /v1/agent/check/fail/service:web").then(({ status }) => statuses.push(status));
  await until("the catalog has the result", async () =>
    (await call("GET /v1/health/state/critical")).text.includes("service:web"),
  );
  await until("DNS has the changes", async () => [await addressesOf("web"), await addressesOf("a")], {
    equals: [[], ["127.0.0.9"]],
  });
  for (const request of ["PUT /v1/kv/a", "GET /metrics", "GET /security"])
    expect((await call(request)).status).toBe(200);
  await untilHung("data/audit.log", "log");
  expect(statuses).toEqual([]);

  disk.heal();
  await Promise.all([registered, failed]);
  await agent.end("SIGKILL");
  expect(statuses).toEqual([200, 200, 200, 200]);
  const restarted = await start();
  expect(Object.keys(JSON.parse((await call("GET /v1/agent/services")).text)).toSorted()).toEqual([...names, "web"]);
  expect(JSON.parse((await call("GET /v1/agent/checks")).text)["service:web"].Status).toBe("critical");

  disk.hang("all");
  expect(await restarted.end("SIGTERM")).toBe(1);
  await untilHung();
});

test.if(requires("sick disks"))("a client agent reports its sick disk and its broken certificate", async () => {
  const { at, disk, call } = await startOnSickDisk({
    client: true,
    "raft.node_name": "m1",
    "raft.join_addresses": [await startServer()],
    "limits.request_timeout": "2s",
  });
  const untilReported = async (kinds) => {
    for (const path of ["/cluster/attention", "/metrics"])
      await until(
        path,
        async () => [...new Set((await call(`GET ${path}`)).text.match(/machine_disk|reload_rejected/g))].toSorted(),
        { equals: kinds, everyMs: 250 },
      );
  };
  const key = readFileSync(at("n-key.pem"));
  writeFileSync(at("n-key.pem"), readFileSync(at("konsul-ca-key.pem")));
  await call("PUT /v1/agent/reload");
  disk.fill();
  await call(REGISTER, service("web"));
  await untilReported(["machine_disk", "reload_rejected"]);

  disk.heal();
  writeFileSync(at("n-key.pem"), key);
  await call("PUT /v1/agent/reload");
  await untilReported([]);

  disk.hang("all");
  for (const reply of await Promise.all([call(REGISTER, service("db")), call("PUT /v1/agent/check/fail/service:web")]))
    expect(reply).toEqual({ status: 500, text: expect.stringMatching(/^This change is in effect.*disk/) });
  disk.heal();
});

test.if(requires("sick disks"))("a server serves reads on a hung disk, and loses no line of its log", async () => {
  const { agent, disk, call, untilHung, addressesOf, log } = await startOnSickDisk({
    "raft.bootstrap": true,
    "raft.bootstrap_wait": "0s",
    "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}`,
  });
  expect((await call(REGISTER, service("web"))).status).toBe(200);
  expect((await call("PUT /v1/kv/a", 1)).status).toBe(200);

  disk.hang("all");
  agent.child.kill("SIGHUP");
  const reports = Promise.all(
    ["/metrics", "/health", "/cluster/status", "/security"].map(async (path) => call(`GET ${path}`)),
  );
  await untilHung("config.json", "token", TLS_FILES, "log");
  await reports;
  expect((await call("GET /v1/kv/a?stale&raw")).text).toBe("1");
  expect(await addressesOf("web")).toEqual(["127.0.0.9"]);
  await untilHung();

  disk.heal();
  await until("the reload has ended", () => log().includes("Configuration reloaded"));
  expect(await agent.end("SIGTERM")).toBe(0);
  expect(log()).toContain("/cluster/status");
  expect(log()).toContain("Stopped\n");
});
