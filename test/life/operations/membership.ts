// Adding, removing, replacing and moving servers: docs/reference/operating.md and docs/reference/recovery.md.
import { untilHealthy, type Life } from "../claims.ts";
import type { Arguments } from "../plan.ts";
import { leaveWithoutAddress, repeatCommand } from "../slips.ts";
import { replaceAll, shrinkByStopping } from "./unattended.ts";

export async function grow({ cluster }: Life, { hosts, slip }: Arguments<"grow">): Promise<void> {
  for (const host of cluster.named(hosts)) {
    cluster.servers.push(host);
    cluster.startEmpty(host);
  }
  await untilHealthy(cluster);
  if (slip === undefined) cluster.updateFiles();
  else cluster.say("# slip: bootstrap_expect and join_addresses are not updated");
}

export async function shrink({ cluster }: Life, { hosts, isFirstDead, slip }: Arguments<"shrink">): Promise<void> {
  if (slip === "unattended") return shrinkByStopping(cluster, cluster.named(hosts));
  cluster.updateFiles();
  for (const [at, host] of cluster.named(hosts).entries()) {
    const [id, isDead] = [await cluster.idOf(host), isFirstDead && at === 0];
    const line = isDead ? `konsul cluster leave --node ${id}` : `konsul leave --http-addr ${host.api}`;
    if (isDead) await host.kill();
    else if (slip === "no-address") await leaveWithoutAddress(cluster, host);
    await cluster.insist(line, async () => (await cluster.idOf(host)) === undefined);
    if (slip === "repeated") await repeatCommand(cluster, line);
    cluster.servers = cluster.servers.filter((server) => server !== host);
    await host.stop();
    if (isDead) await cluster.insist("konsul cluster accept-size");
    await untilHealthy(cluster);
  }
  cluster.updateFiles();
}

/** A server loses its disk. It starts again on the same host, or another host takes its place. */
export async function replace({ cluster }: Life, { host, by, slip, startsFirst }: Arguments<"replace">): Promise<void> {
  const [lost, successor] = cluster.named([host, by]);
  if (slip === "unattended") return replaceAll(cluster, { last: lost, spare: successor, startsFirst });
  if (lost !== successor) cluster.updateFiles();
  const id = await cluster.idOf(lost);
  await lost.kill();
  cluster.servers = cluster.servers.map((server) => (server === lost ? successor : server));
  await cluster.leader();
  const remove = async () =>
    cluster.insist(`konsul cluster leave --node ${id}`, async () => (await cluster.idOf(lost)) === undefined);
  // A late removal works too, unless the new voter loses its disk meanwhile.
  if (lost !== successor && slip === "repeated") await remove();
  cluster.startEmpty(successor);
  if (slip === "repeated") {
    await cluster.eventually(`${by} listens`, async () =>
      (await cluster.call(successor, "GET /health/live")).status === 200 ? undefined : "it does not",
    );
    cluster.say("# slip: the same steps again");
    await successor.stop();
    cluster.startEmpty(successor);
  }
  if (lost === successor) return;
  await remove();
  cluster.updateFiles();
}

/** Servers get new addresses: while they are stopped, or while they run, as from DHCP. */
export async function move({ cluster, link }: Life, { which, isLive }: Arguments<"move">): Promise<void> {
  cluster.updateFiles();
  const leader = await cluster.leader();
  const followers = cluster.servers.filter((server) => server !== leader);
  const hosts = { leader: [leader], follower: followers.slice(0, 1), followers, all: cluster.servers }[which];
  if (!isLive) await Promise.all(hosts.map(async (host) => host.stop()));
  for (const host of hosts) host.moveTo(await cluster.newAddress());
  cluster.updateFiles();
  if (!isLive) for (const host of hosts) host.start();
  if (hosts.length === cluster.servers.length) link.permitLoss();
  if (which === "all") await Promise.all(cluster.apps.map(async (app) => app.restart()));
}
