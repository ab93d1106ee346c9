// Automation that starts and stops servers, and waits for /health/ready:
// docs/reference/operating.md#replace-servers-automatically.
import type { Cluster } from "../cluster.ts";
import type { Host } from "../host.ts";

/** In its first minute a cluster promotes at once, which would hide a probe that succeeds too early. */
const YOUNG_MS = 65_000;

/** Replaces every server, `last` at the end. The first successor runs on `spare`, and each other on the host just freed. */
export async function replaceAll(
  cluster: Cluster,
  { last, spare, startsFirst }: { last: Host; spare: Host; startsFirst: boolean },
) {
  cluster.say("# slip: unattended");
  await Bun.sleep(YOUNG_MS);
  const oldIds = await Promise.all(cluster.servers.map(async (server) => cluster.idOf(server)));
  let successor = spare;
  for (const old of [...cluster.servers.filter((server) => server !== last), last]) {
    if (!startsFirst) await old.stop();
    successor.moveTo(await cluster.newAddress());
    cluster.servers = cluster.servers.with(cluster.servers.indexOf(old), successor);
    cluster.updateFiles();
    cluster.startEmpty(successor);
    await cluster.callUntilDone([successor], "GET /health/ready");
    if (startsFirst) await old.stop();
    successor = old;
  }
  await cluster.statusWhen("only the new servers vote", ({ state, nodes }) => {
    const voterIds = nodes.filter(({ voter }) => voter).map(({ id }) => id);
    const areNew = voterIds.length === oldIds.length && !voterIds.some((id) => oldIds.includes(id));
    return state === "healthy" && areNew ? undefined : `${state}, with the voters ${voterIds.join()}`;
  });
  await removeNow(cluster, oldIds);
}

/** Stops two of five servers. The others must go on, and only the operator can say that this was no loss. */
export async function shrinkByStopping(cluster: Cluster, hosts: readonly Host[]) {
  cluster.say("# slip: unattended");
  await Bun.sleep(YOUNG_MS);
  const ids = await Promise.all(hosts.map(async (host) => cluster.idOf(host)));
  for (const host of hosts) {
    await host.stop();
    cluster.servers = cluster.servers.filter((server) => server !== host);
    for (const server of cluster.servers) await cluster.callUntilDone([server], "GET /health/ready?consistent");
  }
  await removeNow(cluster, ids);
  await cluster.insist("konsul cluster accept-size");
  cluster.updateFiles();
}

/** The next step expects no stopped members, and cleanup would take ten minutes. */
async function removeNow(cluster: Cluster, ids: readonly string[]) {
  for (const id of ids) {
    const isGone = async () => (await cluster.status())?.nodes.every((node) => node.id !== id) === true;
    await cluster.insist(`konsul cluster leave --node ${id}`, isGone);
  }
}
