// Agents with their own resolver settings and hosts file, and a DNS server that gives a TTL of 600 s as Docker's does.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { startNameServer } from "../name-server.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, startAgent, stopAtCleanUp, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

afterEach(cleanUp);

const HOST_PART = `${process.pid % 256}.${1 + ((process.pid >> 8) % 250)}`;
const [DNS_ADDRESS, FALLBACK_ADDRESS] = [`127.53.${HOST_PART}`, `127.54.${HOST_PART}`];
const WAITS = { isReadyAwaited: true };

async function ownNameServer(hostname: string, names?: Map<string, string>) {
  const dns = await startNameServer(hostname, names);
  stopAtCleanUp(() => dns.fail("stopped"));
  return dns;
}

async function serveNames(hosts = "", moreSettings = "") {
  const dns = await ownNameServer(DNS_ADDRESS);
  const folder = temporaryFolder();
  const files = {
    "resolv.conf": `nameserver ${DNS_ADDRESS}\n${moreSettings}`,
    hosts,
    "host.conf": "",
    // As on RHEL, a source after DNS turns an outage into "not found". `files` does so where the other is missing.
    "nsswitch.conf": "hosts: files dns myhostname files\n",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const script =
    'for file in "$0"/*; do to=/etc/${file##*/}; [ ! -e $to ] || mount --bind $file $to || exit; done; exec "$@"';
  return { ...dns, inside: ["unshare", "--mount", "sh", "-c", script, folder] };
}

/** An agent that checks these names, at a port on which only 127.0.0.2 listens. */
async function startChecks(inside, names: readonly string[]) {
  let connections = 0;
  const socket = { open: () => void (connections += 1), data: () => undefined };
  const listener = Bun.listen({ hostname: "127.0.0.2", port: 0, socket });
  stopAtCleanUp(() => listener.stop(true));
  const { url } = await startAgent(["--dev", "--checks-allow=127.0.0.0/8"], {}, { ...WAITS, inside });
  for (const Name of names) {
    const body = JSON.stringify({ Name, TCP: `${Name}:${listener.port}`, Interval: "1s", Timeout: "1s" });
    expect((await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body })).status).toBe(200);
  }
  const states = async () => {
    const checks = await (await fetch(`${url}/v1/agent/checks`)).json();
    return names.map((name) => (checks[name].Output === "" ? "not run" : checks[name].Status));
  };
  return { states, connections: () => connections };
}

describe.if(requires("permission to mount"))("whatever the TTL", () => {
  test("a check follows its name, and keeps its address when the name is deleted and however DNS fails", async () => {
    const dns = await serveNames();
    dns.names.set("web", "127.0.0.3").set("db", "127.0.0.2").set("gone", "127.0.0.2").set("kept", "127.0.0.2");
    const { states, connections } = await startChecks(dns.inside, ["web", "db", "gone", "kept"]);
    await until("the checks have run", states, { equals: ["critical", "passing", "passing", "passing"] });
    dns.names.set("web", "127.0.0.2").set("db", "127.0.0.3").delete("gone");
    const moved = ["passing", "critical", "passing", "passing"];
    await until("the checks follow", states, { equals: moved });
    for (const failure of ["SERVFAIL", "silent", "stopped"] as const) {
      dns.fail(failure);
      const before = connections();
      await until("the checks go on", async () => {
        expect(await states()).toEqual(moved);
        return connections() > before + 5;
      });
    }
  });

  test("a check passes although the first name server fails, and resolv.conf has an invalid line", async () => {
    const dns = await serveNames("", `nameserver localhost\nnameserver ${FALLBACK_ADDRESS}\n`);
    dns.fail("SERVFAIL");
    await ownNameServer(FALLBACK_ADDRESS, new Map([["web", "127.0.0.2"]]));
    const { states } = await startChecks(dns.inside, ["web", "missing"]);
    await until("the checks have run", states, { is: (all) => !all.includes("not run") });
    expect(await states()).toEqual(["passing", "critical"]);
  });

  test("a check keeps its last address while the name server is down, and a fallback denies the name", async () => {
    await ownNameServer(FALLBACK_ADDRESS);
    const dns = await serveNames("", `nameserver ${FALLBACK_ADDRESS}\n`);
    dns.names.set("web", "127.0.0.3").set("kept", "127.0.0.2");
    const { states, connections } = await startChecks(dns.inside, ["web", "kept"]);
    await until("the checks have run", states, { equals: ["critical", "passing"] });
    dns.names.set("web", "127.0.0.2");
    await until("the check follows", states, { equals: ["passing", "passing"] });
    dns.fail("stopped");
    const before = connections();
    await until("the checks go on", async () => {
      expect(await states()).toEqual(["passing", "passing"]);
      return connections() > before + 5;
    });
  });

  test("hosts that share an alias in the hosts file keep their own addresses, and the alias has all", async () => {
    const { inside } = await serveNames("127.0.0.3 app-1 app # not app-2\n127.0.0.2 app-2 APP # not app-1\n");
    const { states } = await startChecks(inside, ["app-1", "app-2", "app"]);
    await until("the checks have run", states, { is: (all) => !all.includes("not run") });
    expect(await states()).toEqual(["critical", "passing", "passing"]);
  });

  test("a client agent finds its only server at another address", async () => {
    const { names, inside } = await serveNames();
    const [port] = freePorts(1);
    const folder = temporaryFolder();
    const startServer = async (address: string, { isNamed = true } = {}) => {
      if (isNamed) names.set("konsul-1", address);
      else names.delete("konsul-1");
      const peer = [`--raft-bind-addr=${address}:${port}`, `--raft-advertise-addr=konsul-1:${port}`];
      return startAgent(["--bootstrap", `--data-dir=${folder}/server`, ...peer], {}, { ...WAITS, inside });
    };
    const server = await startServer("127.0.0.2");
    const flags = ["--client", "--node-name=app", `--data-dir=${folder}/client`, `--join=konsul-1:${port}`];
    const client = await startAgent(flags, {}, { ...WAITS, inside });
    const write = async () => (await fetch(`${client.url}/kv/a`, { method: "PUT", body: "1" })).ok;
    await until("the client agent writes", write);
    await server.end("SIGKILL");
    // During an outage, a fallback resolver says that the name does not exist.
    const returned = await startServer("127.0.0.2", { isNamed: false });
    await until("the client agent keeps the last address", write);
    await returned.end("SIGKILL");
    await startServer("127.0.0.3");
    await until("the client agent writes again", write);
  });
});
