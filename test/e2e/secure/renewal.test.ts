// One cluster with short-lived certificates, through renewals, rotations, a failover and an outage. The cases build on each other.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires, unmet } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import {
  apiOf,
  EXPOSED,
  exposedApiOf,
  filesIn,
  init,
  leaderOf,
  request,
  untilJson,
  untilWhole,
  untilWritten,
  type ClusterFiles,
} from "./operator.ts";
import { Writers, type Target } from "./writers.ts";

const { TTL_MS, WRITING_MS, PAUSE_MS, OFF_MS } =
  unmet("--long").length === 0
    ? { TTL_MS: 60_000, WRITING_MS: 600_000, PAUSE_MS: 100, OFF_MS: 300_000 }
    : { TTL_MS: 10_000, WRITING_MS: 0, PAUSE_MS: 400, OFF_MS: 11_000 };
const LIMIT_MS = 300_000 + WRITING_MS;
const SERVER = { KONSUL_ETCD_PORT: "2379", KONSUL_AUTO_TLS_TTL: `${TTL_MS}ms` };
const CLIENT = { KONSUL_ETCD_PORT: "2379", ...EXPOSED };
const UNFINISHED = /^unfinished_rotation/;

let hosts: Hosts;
let servers: readonly Host[];
let clients: readonly Host[];
/** What the operator's clients use. */
let files: ClusterFiles;
let writers: Writers;
let beganAt: number;

function targets(): readonly Target[] {
  const etcd = (url: string): Target => ({ api: "etcd", url: url.replace(":8888", ":2379") });
  const allApis = (url: string): Target[] => [{ api: "native", url }, { api: "consul", url }, etcd(url)];
  return [
    ...clients.map(exposedApiOf).flatMap(allApis),
    ...servers.flatMap((server, at): Target[] => {
      const url = apiOf(server, files);
      return [{ api: "native-fresh", url }, allApis(url)[at]];
    }),
  ];
}

/** Waits until the findings of the status match these patterns, each at least once, and no other is left. */
async function untilFindings(...patterns: readonly RegExp[]): Promise<void> {
  await untilJson(servers[0], files, "/cluster/status", ({ security }) => {
    const lines = security.map(({ code, setting, message }) => `${code} ${setting} ${message}`);
    // The status leaves out a server that responds late, and with it that server's client agents.
    const reporting = lines.filter((line) => UNFINISHED.test(line));
    if (patterns.includes(UNFINISHED) && reporting.length < servers.length) return false;
    const isExpected = (line: string) => patterns.some((pattern) => pattern.test(line));
    return lines.every(isExpected) && patterns.every((pattern) => lines.some((line) => pattern.test(line)));
  });
}

async function reload(agents: readonly Host[], file: string): Promise<void> {
  for (const agent of agents) {
    const count = () => agent.log().split("Configuration reloaded").length;
    const before = count();
    agent.reload(file);
    await until(`${agent.name} has reloaded`, count, { is: (now) => now > before });
  }
  await writers.untilAllWrote();
}

const outdated = (name: string) => new RegExp(`^old_credentials .* client agents (app-\\d, )?${name}(, app-\\d)?:`);

describe.if(requires(...HOST_NEEDS))("a cluster whose certificates expire soon", () => {
  beforeAll(async () => {
    hosts = new Hosts(["server-1", "server-2", "server-3", "app-1", "app-2"]);
    [servers, clients] = [hosts.all.slice(0, 3), hosts.all.slice(3)];
    files = await init(hosts, servers, "first");
    for (const server of servers) server.start(files.server, SERVER);
    for (const client of clients) client.start(files.client, CLIENT);
    await untilWhole(files, servers, clients);
    for (const client of clients) await untilWritten(exposedApiOf(client), files, "ready");
    [writers, beganAt] = [new Writers(targets(), () => files, PAUSE_MS), performance.now()];
  }, LIMIT_MS);
  afterAll(async () => hosts.remove());

  test(
    "fails no write when they are renewed",
    async () => {
      // Each certificate from before the writes has expired by then.
      await Bun.sleep(Math.max(TTL_MS, WRITING_MS / 3));
      await writers.untilAllWrote();
      expect(writers.errors).toEqual([]);
    },
    LIMIT_MS,
  );

  test("rotates its CA without a failed write, and the status names who lags behind", async () => {
    await hosts.shell("konsul tls rotate first --out second");
    const next = filesIn(hosts, "second");
    servers[0].reload(next.server);
    await untilLogged(servers[0], "server-transition.yaml comes first");
    await untilFindings();

    await reload(servers.slice(0, 1), next.transition);
    await untilJson(servers[0], files, "/cluster/status", ({ security }) =>
      ["auto_tls.ca", "raft.join_tokens"].every((key) =>
        security.some(({ code, setting }) => code === "servers_differ" && setting === key),
      ),
    );
    await reload(servers.slice(1), next.transition);
    await untilFindings(UNFINISHED, outdated("app-1"), outdated("app-2"));

    await reload(clients.slice(0, 1), next.client);
    await untilFindings(UNFINISHED, /^old_credentials .* client agents app-2:/);
    await reload(clients.slice(1), next.client);
    const former = files;
    files = next;
    await untilFindings(UNFINISHED);

    await reload(servers, next.server);
    await untilFindings();
    for (const server of servers)
      await until(
        `the old CA no longer verifies ${server.name}`,
        async () => request(`${apiOf(server, former)}/health/live`, former, { keepalive: false }),
        { is: ({ text }) => /certificate/.test(text) },
      );
    await writers.untilAllWrote();
    expect(writers.errors).toEqual([]);
  });

  test("fails writes only during the failover when its leader is killed", async () => {
    const leader = await leaderOf(files, servers);
    await writers.excusing(async () => {
      await leader.stop("SIGKILL");
      for (const client of clients) await untilWritten(exposedApiOf(client), files, "after-the-kill");
      leader.start(files.server, SERVER);
      await untilWhole(files, servers, clients);
    });
    await writers.untilAllWrote();
    expect(writers.errors).toEqual([]);
  });

  test(
    "replaces only its join tokens with --keep-ca, and has lost no acknowledged write",
    async () => {
      await hosts.shell("konsul tls rotate second --keep-ca --out third");
      const next = filesIn(hosts, "third");
      expect(next.ca).toBe(files.ca);
      await reload(servers, next.transition);
      await untilFindings(UNFINISHED, outdated("app-1"), outdated("app-2"));
      await reload(clients, next.client);
      await untilFindings(UNFINISHED);
      await reload(servers, next.server);
      await untilFindings();
      files = next;

      await Bun.sleep(Math.max(0, beganAt + WRITING_MS - performance.now()));
      await writers.untilAllWrote();
      await writers.stop();
      console.log(`    figure: ${writers.figure}, in ${Math.round((performance.now() - beganAt) / 1000)} s`);
      expect(writers.errors).toEqual([]);
      expect(await writers.lostAt(apiOf(servers[0], files))).toEqual([]);
    },
    LIMIT_MS,
  );

  test(
    "comes back by itself after all hosts were off for longer than a certificate lives",
    async () => {
      await Promise.all(hosts.all.map(async (host) => host.stop("SIGKILL")));
      await Bun.sleep(OFF_MS);
      const startedAt = performance.now();
      for (const client of clients) client.start(files.client, CLIENT);
      for (const server of servers) server.start(files.server, SERVER);
      for (const client of clients) await untilWritten(exposedApiOf(client), files, "after-the-outage");
      console.log(`    figure: writes resume ${Math.round(performance.now() - startedAt)} ms after the start`);
      await untilWhole(files, servers, clients);
      expect(await writers.lostAt(exposedApiOf(clients[0]))).toEqual([]);
    },
    LIMIT_MS,
  );

  test("admits client agents with an expired certificate or none while it has no quorum", async () => {
    const [[survivor, ...lost], [expired, restarted]] = [servers, clients];
    expired.signal("SIGSTOP");
    await Promise.all([...lost, restarted].map(async (host) => host.stop("SIGKILL")));
    await Bun.sleep(TTL_MS + 1000);
    await until("the survivor has no client agent", async () => request(`${apiOf(survivor, files)}/metrics`, files), {
      is: ({ text }) => /^konsul_agent_connections 0$/m.test(text),
      everyMs: 500,
    });
    expired.signal("SIGCONT");
    restarted.start(files.client, CLIENT);
    // Only a server has keys, so a stale read proves the connection.
    for (const client of [expired, restarted])
      await until(
        `${client.name} reads from the one server`,
        async () => request(`${exposedApiOf(client)}/kv/ready?raw&consistent=false`, files),
        { equals: { status: 200, text: "1" }, everyMs: 250 },
      );
    lost[0].start(files.server, SERVER);
    for (const client of clients) await untilWritten(exposedApiOf(client), files, "with-a-quorum");
  });
});
