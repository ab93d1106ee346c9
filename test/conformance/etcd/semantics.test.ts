// What etcd's Go client relies on beyond single requests.
import { afterEach, expect, test } from "bun:test";
import { startKonsul } from "../../bench/systems.ts";
import { cleanUp, SHORT_TIMEOUTS } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { goCase, startGoCase } from "./go-client.ts";

afterEach(cleanUp);

const urlOf = (port: number) => `http://127.0.0.1:${port}`;
const post = async (url: string, path: string, body: object) =>
  (await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).json();

async function startServers(count: number, more: readonly string[] = []) {
  const ports = freePorts(count);
  const cluster = await startKonsul(count, (at) => [
    `--etcd-port=${ports[at]}`,
    "--limit-disk-reserve-bytes=0",
    ...more,
  ]);
  return { cluster, endpoints: ports.map(urlOf), leader: await cluster.leaderAt() };
}

test.if(requires("go"))("software transactions work, and a watch survives kill -9 and a restart", async () => {
  const { cluster, endpoints } = await startServers(1);
  expect(await goCase("stm", { endpoints: endpoints[0] })).toEqual({ outcomes: { ok: 22 }, accounts: "80 20" });
  const watch = await startGoCase("watch-until-event", { endpoints: endpoints[0], name: "k" });
  await untilLogged(watch, "started");
  await cluster.kill(0);
  await cluster.restart(0);
  await post(endpoints[0], "kv/put", { key: btoa("k"), value: btoa("after") });
  expect(await watch.finish()).toBe("after");
});

test.if(requires("go"))("a cancelled write never overwrites a later, acknowledged one", async () => {
  const { cluster, endpoints, leader } = await startServers(3, SHORT_TIMEOUTS);
  const [own, paused] = [endpoints[(leader + 1) % 3], [leader, (leader + 2) % 3]];
  const writer = await startGoCase("count-until-acknowledged", { endpoints: own, name: "k" });
  const strict = await startGoCase("require-leader", { endpoints: own });
  await Promise.all([untilLogged(writer, "started"), untilLogged(strict, "started")]);
  for (const at of paused) process.kill(cluster.pidOf(at), "SIGSTOP");
  const acknowledged = writer.finish();
  // Meanwhile, calls with WithRequireLeader are rejected, and a serializable read without it is served.
  expect(await strict.finish()).toEqual({ "rpc error: code = Unavailable desc = etcdserver: no leader": 4, ok: 1 });
  await untilLogged(writer, "failed 5");
  for (const at of paused) process.kill(cluster.pidOf(at), "SIGCONT");
  const value = btoa(await acknowledged);
  await cluster.leaderAt();
  for (const url of endpoints) {
    const { kvs } = await until("a read succeeds", async () => post(url, "kv/range", { key: btoa("k") }), {
      is: (read) => "kvs" in read,
    });
    expect(kvs).toMatchObject([{ value }]);
  }
});

test.if(requires("go", "--long"))("4,000 leases on one stream of a follower live through a failover", async () => {
  const { cluster, endpoints, leader } = await startServers(3);
  const client = await startGoCase("keep-leases", { endpoints: endpoints[(leader + 1) % 3], many: 4000 });
  await untilLogged(client, "started");
  await cluster.kill(leader);
  expect(await client.finish()).toEqual({ alive: 4000, lost: 0 });
});
