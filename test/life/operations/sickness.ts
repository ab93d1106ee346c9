// Faults that leave an agent running. Their claims are tested while they last.
import { killAndWrite, testServices, type Life } from "../claims.ts";
import type { Cluster } from "../cluster.ts";
import type { Host } from "../host.ts";
import { DISK_FAULTS, type Arguments } from "../plan.ts";
import { Probes, testLastPort } from "../probes.ts";

type Sickness = Arguments<"sicken">;

/** How long the status may count a server that stores nothing or too slowly, before the test takes it at its word. */
const NOTICE_MS = 20_000;
/** Longer than any limit after which callers leave a server. */
const ALONE_MS = 8_000;
/** A server notices a full disk only when its files must grow. */
const BALLAST = { count: 4, value: "x".repeat(400_000) };
/** A value that fills a slow link for a second. */
const BURST_BYTES = 50_000;
/** So many writes, one after the other, must succeed in one term. */
const SETTLED_WRITES = 5;

export async function sicken(life: Life, drawn: Sickness): Promise<void> {
  const { cluster } = life;
  if (cluster.agents.some(({ executable }) => executable !== cluster.executables.new))
    return cluster.skip(`${drawn.fault}, as an agent runs the last release`);
  const hosts = drawn.at === "all" ? cluster.servers : [await hostAt(cluster, drawn.at)];
  const [host] = hosts;
  const isOfDisk = DISK_FAULTS.includes(drawn.fault);
  if (isOfDisk && host.disk === undefined) return cluster.skip(`${drawn.fault}, which requires cc and Linux 5.19`);
  const probes = new Probes(cluster, drawn.at === "all" ? undefined : host);
  await probes.prepare();
  const observers = hosts.map(observeProcess);
  const heals = hosts.map((one) => begin(one, drawn));
  const problems = await (drawn.at === "all"
    ? problemsOfAll(cluster, probes, drawn)
    : problemsDuring(life, { host, probes, ...drawn }));
  problems.push(...observers.flatMap((problemsSoFar) => problemsSoFar()));
  const names = hosts.map(({ name }) => name).join();
  if (problems.length > 0) throw new Error(`With ${drawn.fault} at ${names}:\n- ${problems.join("\n- ")}`);
  cluster.say(`# the fault at ${names} ends`);
  for (const heal of heals) heal();
  for (const server of cluster.servers) if (!server.isRunning) server.start();
}

/** "Only requests that need the disk wait for it". The returned function lists the problems since this call. */
function observeProcess(host: Host): () => string[] {
  const { exitCount } = host;
  const callCount = host.disk?.affectedCalls().length;
  return () => {
    if (host.exitCount > exitCount) return [`${host.name} has exited`];
    const blocking = (host.disk?.affectedCalls() ?? []).slice(callCount).filter((call) => call.isMainThread);
    const calls = new Set(blocking.map(({ name, path }) => `${name} ${path.replace(/.*\/data\b/, "data")}`));
    return calls.size > 0 ? [`The main thread of ${host.name} used the disk: ${[...calls].join(", ")}`] : [];
  };
}

/** The follower is one that has a client agent. */
async function hostAt(cluster: Cluster, at: Sickness["at"]): Promise<Host> {
  if (at === "leader") return cluster.leader();
  if (at !== "follower") return cluster.host(at);
  let follower: Host | undefined;
  await cluster.statusWhen("a follower has a client agent", async ({ nodes, leader }) => {
    const { machines } = await cluster.callUntilDone(cluster.servers, "GET /machines");
    const found = nodes.find(({ id }) => id !== leader.id && machines.some(({ server }) => server === id));
    if (found !== undefined) return void (follower = cluster.hostOf(found));
    if (machines.some(({ server }) => server === leader.id)) await cluster.shell("konsul cluster transfer");
    return JSON.stringify(machines);
  });
  return follower!;
}

/** Returns the function that ends the fault. */
function begin(host: Host, { fault, delayMs }: Sickness): () => void {
  host.say(`true    # ${fault} begins at ${new Date().toISOString().slice(11, 23)}`);
  if (fault === "starved-cpu") return host.starve(delayMs!);
  if (fault === "slow-link") return host.limitLink();
  if (fault === "lost-input" || fault === "lost-output") return host.drop(fault === "lost-input" ? "INPUT" : "OUTPUT");
  const [disk, calls] = [host.disk!, fault.endsWith("syncs") ? "syncs" : "all"] as const;
  if (fault === "full-disk") disk.fill();
  else if (delayMs === undefined) disk.hang(calls);
  else disk.slow(calls, delayMs);
  return () => disk.heal();
}

/** One false claim does not hide the others. */
async function problemsDuring(life: Life, sick: Sickness & { host: Host; probes: Probes }): Promise<string[]> {
  const [{ cluster }, { host, probes, fault }] = [life, sick];
  const others = cluster.servers.filter((server) => server !== host);
  const problems: string[] = [];
  const test = async (claim: Promise<void>) => claim.catch(({ message }) => void problems.push(message));
  if (others.length === 0) {
    await test(testLastResults(cluster));
    return [...problems, ...probes.stop()];
  }
  if (fault === "full-disk" && host.isServer) await writeBallast(cluster, others);
  const isCutOff = !DISK_FAULTS.includes(fault);
  probes.start();
  await test(probes.testRevocation());
  const healthy = cluster.agents.filter((agent) => agent !== host);
  await Promise.all([
    test(probes.testChange(cluster.apps.filter((app) => app !== host || !isCutOff))),
    ...cluster.servers.map(async (server) =>
      test(server === host && isCutOff ? probes.testCutOff(server) : probes.testServing(server)),
    ),
    // A sick client agent may be unable to register.
    host.isServer && test(testServices(life, healthy)),
  ]);
  await test(testTolerance(cluster, host, sick));
  return [...problems, ...probes.stop()];
}

/** "Slow servers make writes slow, and nothing else". */
async function problemsOfAll(cluster: Cluster, probes: Probes, { fault, killsLeader }: Sickness): Promise<string[]> {
  const problems: string[] = [];
  const test = async (claim: Promise<unknown>) => claim.catch(({ message }) => void problems.push(message));
  probes.start();
  await test(testSettledTerm(cluster, "x".repeat(fault === "slow-link" ? BURST_BYTES : 1)));
  const serving = cluster.servers.map(async (server) => probes.testServing(server));
  await Promise.all([probes.testChange(cluster.apps), ...serving].map(test));
  // The status may call slow servers unhealthy, but a majority of them still elects a leader and commits.
  const killOne = async () => {
    const leader = await cluster.leader();
    const victim = cluster.servers.find((server) => (server === leader) === killsLeader)!;
    await victim.kill();
    await testSettledTerm(cluster, "1");
  };
  if (problems.length === 0) await test(killOne());
  return [...problems, ...probes.stop()];
}

async function testSettledTerm(cluster: Cluster, value: string): Promise<void> {
  cluster.say(`konsul kv put probe …    # ${SETTLED_WRITES} times`);
  await cluster.statusWhen(`${SETTLED_WRITES} writes in a row succeed in one term`, async ({ leader, stats }) => {
    for (let at = 0; at < SETTLED_WRITES; at++) {
      const { status, body } = await cluster.call(cluster.hostOf(leader)!, "PUT /kv/probe", value + at);
      if (status !== 200) return `in term ${stats.term}: ${status} ${body.message}`;
    }
    const term = (await cluster.status())?.stats.term;
    return term !== undefined && term === stats.term ? undefined : `term ${stats.term} has ended`;
  });
}

async function writeBallast(cluster: Cluster, servers: readonly Host[]): Promise<void> {
  for (let at = 0; at < BALLAST.count; at++) await cluster.callUntilDone(servers, "PUT /kv/probe", BALLAST.value + at);
}

/** Without a healthy server, DNS goes on. */
async function testLastResults(cluster: Cluster): Promise<void> {
  cluster.skip("the claims about a healthy majority, as the only server is sick");
  await Bun.sleep(ALONE_MS);
  for (const app of cluster.apps) await testLastPort(cluster, app);
}

/** "N more may fail": kills N servers other than the sick one, and writes. */
async function testTolerance(cluster: Cluster, sick: Host, { fault, killsLeader }: Sickness): Promise<void> {
  const others = cluster.servers.filter((server) => server !== sick);
  const { modify_index } = await cluster.callUntilDone(others, "PUT /kv/probe", "1");
  // A slow disk is reported only after several writes.
  const slow = fault.startsWith("slow") ? sick : undefined;
  const endsAt = performance.now() + NOTICE_MS;
  const status = await cluster.statusWhen("the status is up to date", ({ nodes, healthy_voters }) => {
    const storing = nodes.filter((node) => node.match_index >= modify_index && cluster.hostOf(node) !== slow);
    return healthy_voters <= storing.length || performance.now() > endsAt ? undefined : "it counts a server that lags";
  });
  const rank = (server: Host): number => Number((server === cluster.hostOf(status.leader)) !== killsLeader);
  await killAndWrite(
    cluster,
    status,
    others.toSorted((a, b) => rank(a) - rank(b)),
  );
}
