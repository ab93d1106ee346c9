// Other projects' clients at a follower that is behind. Each fault has a control: a killed follower, or release 0.6.0.
import { afterEach, describe, expect, test } from "bun:test";
import { Resolver } from "node:dns/promises";
import { join } from "node:path";
import { buildGo, startGoCase } from "../../conformance/etcd/go-client.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, KONSUL, stopAtCleanUp, temporaryFolder, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { buildReleased, RELEASE_HISTORY } from "../released-build.ts";
import { ACL_STALE_MS, startCluster } from "./cluster.ts";

const NEEDS = ["--long", "network namespaces", "sick disks"];
/** The time until a server counts as behind. Earlier calls may wait, or get an old state. */
const NOTICE_MS = 5_000;
const CALLS = ["Get", "KeepAlive", "Mutex", "Put", "ReadTxn", "Txn", "Watch"];
const BUILDS = ["this build", "0.6.0 (control)"];

afterEach(cleanUp);

describe.if(requires(...NEEDS, "go"))("etcd's Go client with all endpoints loses no call", () => {
  test.each(["full disk", "hung disk", "killed (control)"])("%s", async (fault) => {
    const cluster = await startCluster();
    const endpoints = cluster.addresses.map((address) => `http://${address}:2379`).join();
    const client = await startGoCase("each-call", {
      endpoints,
      user: `any:${cluster.token}`,
      name: "app",
      timeout: "5m",
    });
    stopAtCleanUp(() => void client.finish().catch(() => undefined));
    const callsSince = (time: number) =>
      [...client.log().matchAll(/^(\d+) (.*)\n/gm)].filter(([, at]) => Number(at) >= time).map(([, , call]) => call);
    const untilEachCall = async (since: number) =>
      until("each kind of call has ended", client.log, {
        is: () => CALLS.every((kind) => callsSince(since).some((call) => call.startsWith(kind))),
      });
    await untilEachCall(0);
    await begin(cluster, fault);
    // A server notices a full disk only when its files must grow.
    await cluster.write(16);
    const faultAt = Date.now();
    await Bun.sleep(2 * ACL_STALE_MS);
    await untilEachCall(Date.now());
    report("All calls", callsSince(0));
    expect(report("Later calls", callsSince(faultAt + NOTICE_MS))).toEqual(CALLS.map((kind) => `${kind} ok`));
    expect(client.log()).not.toMatch(/(?:Get|ReadTxn) .*space exceeded/);
    expect(cluster.disk.affectedCalls().length > 0).toBe(fault.endsWith("disk"));
  });
});

describe.if(requires(...NEEDS, "coredns"))("CoreDNS with all addresses resolves a changed service", () => {
  test.each(["hung disk", "killed (control)"])("%s", async (fault) => {
    const cluster = await startCluster();
    const resolvers = await Promise.all(
      ["random", "sequential"].map(async (policy) => startCoreDns(cluster.addresses, policy)),
    );
    await begin(cluster, fault);
    await cluster.register(81);
    await Bun.sleep(NOTICE_MS);
    const found = await Promise.all(resolvers.map(async (resolver) => lookUps(resolver, 200)));
    expect(found.map((ports) => report("Ports", ports))).toEqual([["81"], ["81"]]);
  });
});

describe.if(requires(...NEEDS, RELEASE_HISTORY))("a follower at 400 kbit/s serves DNS after 2 MB of writes", () => {
  test.each(BUILDS)("%s", async (build) => {
    const cluster = await startCluster(executableOf(build));
    cluster.limitLink("400kbit");
    await cluster.write(20);
    expect(report("Ports", await lookUps(`${cluster.addresses[0]}:8600`, 700))).toEqual(["80"]);
  });
});

describe.if(requires(...NEEDS, "go", RELEASE_HISTORY))("Consul's Go client keeps its lock in a stall of 6 s", () => {
  test.each(BUILDS)("%s", async (build) => {
    const program = await buildGo(join(import.meta.dir, "consul-lock"));
    const cluster = await startCluster(executableOf(build));
    const env = { CONSUL_HTTP_ADDR: `${cluster.addresses[0]}:8888`, CONSUL_HTTP_TOKEN: cluster.token };
    const output = join(temporaryFolder(), "output");
    const holder = tracked(Bun.spawn([program, "app/lock"], { env, stdin: "pipe", stdout: Bun.file(output) }));
    await until("the lock is held", async () => Bun.file(output).text(), { equals: "held\n" });
    cluster.disk.hang("syncs");
    await cluster.write(1);
    await Bun.sleep(6_000);
    cluster.disk.heal();
    // The lock must also outlast the server's return to its own state.
    await Bun.sleep(NOTICE_MS);
    await holder.stdin.end();
    await holder.exited;
    expect(await Bun.file(output).text()).toBe("held\nunlocked\n");
  });
});

async function begin({ disk, kill }: Awaited<ReturnType<typeof startCluster>>, fault: string): Promise<void> {
  if (fault === "full disk") disk.fill();
  else if (fault === "hung disk") disk.hang("syncs");
  else await kill();
}

function executableOf(build: string): string {
  return build === BUILDS[0] ? KONSUL : buildReleased({ commit: "3df04641" });
}

/** Returns its address. */
async function startCoreDns(servers: readonly string[], policy: string): Promise<string> {
  const [port] = freePorts(1);
  const file = join(temporaryFolder(), "Corefile");
  const upstreams = servers.map((address) => `${address}:8600`).join(" ");
  await Bun.write(file, `consul:${port} {\n bind 127.0.0.1\n forward . ${upstreams} {\n  policy ${policy}\n }\n}\n`);
  tracked(Bun.spawn(["coredns", "-quiet", "-conf", file]));
  await until("CoreDNS resolves the service", async () => lookUp(`127.0.0.1:${port}`), { equals: "80" });
  return `127.0.0.1:${port}`;
}

async function lookUps(server: string, everyMs: number): Promise<string[]> {
  return Promise.all(
    Array.from({ length: 60 }, async (_, at) => Bun.sleep(at * everyMs).then(async () => lookUp(server))),
  );
}

/** The service's port, or the error's code. A full link drops packets, so a query without a response is repeated. */
async function lookUp(server: string): Promise<string> {
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([server]);
  const ask = async () =>
    resolver.resolveSrv("web.service.consul").then(
      ([{ port }]) => String(port),
      ({ code }) => code,
    );
  let found = await ask();
  for (let retries = 0; found === "ETIMEOUT" && retries < 3; retries++) found = await ask();
  return found;
}

/** Prints how often each outcome occurred, and returns the distinct ones in order. */
function report(title: string, outcomes: readonly string[]): string[] {
  const groups = Map.groupBy(outcomes.toSorted(), (outcome) => outcome.replaceAll(/[\d.]+ ?m?s\b/g, "…"));
  console.log(`${title}: ${[...groups].map(([outcome, all]) => `${all.length}× ${outcome}`).join(", ")}`);
  return [...groups.keys()];
}
