// A cluster from `konsul init` whose names have IPv4 and IPv6 addresses, behind a firewall that admits only IPv4.
import { afterEach, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { requires } from "../../requires.ts";
import { KONSUL, PATIENT } from "../agent-process.ts";
import { ip } from "../network.ts";
import { buildReleased, RELEASE_HISTORY } from "../released-build.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import { EXPOSED, exposedApiOf, filesIn, untilWhole, untilWritten } from "./operator.ts";
import { Writers } from "./writers.ts";

const SHARED_NAME = "servers.test";

let hosts: Hosts;
afterEach(async () => hosts.remove());

/** `prefix` begins each host's IPv6 address. */
async function createSite(prefix: string) {
  hosts = new Hosts(["server-1", "server-2", "server-3", "app"]);
  const [servers, client] = [hosts.all.slice(0, 3), hosts.all[3]];
  const lines = [];
  for (const [at, { name, address }] of hosts.all.entries()) {
    const namespace = hosts.network.names[at];
    ip("-n", namespace, "addr", "add", `${prefix}::${at + 1}/64`, "dev", "eth0", "nodad");
    ip("netns", "exec", namespace, "ip6tables", "--wait", "-A", "INPUT", "-p", "tcp", "--syn", "-j", "DROP");
    for (const one of [`${prefix}::${at + 1}`, address])
      lines.push(`${one} ${name}.test\n`, name === "app" ? "" : `${one} ${SHARED_NAME}\n`);
  }
  writeFileSync(hosts.path("hosts"), lines.join(""));
  const names = servers.map(({ name }) => `${name}.test`);
  await hosts.shell(`konsul init --servers ${names.join()} --out prod`);
  const files = filesIn(hosts, "prod");
  const start = (host: Host, executable = KONSUL, more = {}): void => {
    const script = `mount --bind '${hosts.path("hosts")}' /etc/hosts && shift && exec "$0" "$@"`;
    const [file, environment] = host === client ? [files.client, EXPOSED] : [files.server, PATIENT];
    host.launch(["--config", file], { ...environment, ...more }, ["unshare", "-m", "sh", "-c", script, executable]);
  };
  return { servers, client, files, start };
}

describe.if(requires(...HOST_NEEDS, "ip6tables"))("with IPv6 addresses that drop packets", () => {
  test("a cluster forms, and a client agent joins by a shared name whose first server is lost", async () => {
    const { servers, client, files, start } = await createSite("2001:db8:1");
    for (const server of servers) start(server);
    await untilWhole(files, servers);
    hosts.network.unplug(0);
    start(client, KONSUL, { KONSUL_RAFT_JOIN_ADDRESSES: `${SHARED_NAME}:7000` });
    await untilWritten(exposedApiOf(client), files, "joined");
  });

  test.if(requires(RELEASE_HISTORY))("a rolling upgrade from 1.0.0 loses no write", async () => {
    const { servers, client, files, start } = await createSite("fd00:1");
    const old = buildReleased();
    for (const host of hosts.all) start(host, old);
    await untilWhole(files, servers, [client]);
    await untilWritten(exposedApiOf(client), files, "before");
    const writers = new Writers([{ api: "native", url: exposedApiOf(client) }], () => files, 20);
    for (const host of [client, ...servers]) {
      await host.stop("SIGTERM");
      start(host);
      await untilWhole(files, servers, [client]);
      await writers.untilAllWrote();
    }
    await writers.stop();
    expect(await writers.lostAt(exposedApiOf(client))).toEqual([]);
  });
});
