import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { metric, startCluster, stopAgents, temporaryFolder } from "./agent.ts";
import { APIS } from "./every-api/apis.ts";

afterEach(stopAgents);

const EACH = Object.values(APIS);
/** A write waits 7 s for a leader. The election must end before that, or the writes expire whether cancelled or not. */
const TIMEOUTS = { "raft.heartbeat_timeout": "1s", "raft.election_timeout": "1s", "raft.leader_lease_timeout": "1s" };

test("no API proposes a write whose client gave up during an election", async () => {
  const settings = { ...TIMEOUTS, data_dir: temporaryFolder(), "etcd.port": 1, follower_writes: "forward" };
  const { leader, followers } = await startCluster(settings);
  const [other, agent] = followers;
  await other.stop();
  await leader.stop();
  await until("no leader is known", async () => (await agent.call("GET /cluster/leader")).status !== 200);
  const abort = new AbortController();
  let ended = 0;
  for (const { put } of EACH) {
    const [method, path] = put[0].split(" ");
    void fetch(agent.url + path, { method, body: put[1], signal: abort.signal }).then(() => (ended += 1), String);
  }
  const inFlight = async () => metric(agent, "konsul_http_requests_in_flight");
  await until("the writes wait, or were rejected", async () => (await inFlight()) + ended, { equals: EACH.length + 1 });
  abort.abort();
  await other.again();
  await until("there is a leader", async () => (await agent.call("PUT /kv/other", "1")).status, { equals: 200 });
  await until("the writes have ended", inFlight, { equals: 1 });
  expect((await agent.call("GET /kv/a?consistent")).status).toBe(404);
});
