// What operators do to the servers through Consul's API: any server takes it, with the permissions of its client.
import { afterAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startCluster, stopAgents } from "../agent.ts";

afterAll(stopAgents);

test("servers leave through any server, also the leader, and only with the right to it", async () => {
  const { leader, followers, token } = await startCluster({ "acl.enabled": true });
  const [follower, last] = followers;
  const headers = { "x-consul-token": token };
  const peersOf = async (server: typeof last) => (await server.call("GET /v1/status/peers")).body;
  const idOf = async (server: typeof last) =>
    (await server.call("GET /cluster/attention", undefined, { "x-konsul-token": token })).body.server;
  // A token that may use the agent, but not change the cluster, moves not even the leadership.
  await leader.call("PUT /v1/acl/policy", { Name: "agent", Rules: 'agent_prefix "" { policy = "write" }' }, headers);
  const { SecretID } = (await leader.call("PUT /v1/acl/token", { Policies: [{ Name: "agent" }] }, headers)).body;
  const leaderBefore = (await leader.call("GET /v1/status/leader")).body;
  expect((await leader.call(`PUT /v1/agent/leave?token=${SecretID}`)).status).toBe(403);
  expect((await leader.call("GET /v1/status/leader")).body).toBe(leaderBefore);
  const removal = `DELETE /v1/operator/raft/peer?id=${await idOf(leader)}`;
  expect((await follower.call(removal)).status).toBe(403);
  expect(await peersOf(last)).toHaveLength(3);
  const removed = await follower.call(removal, undefined, headers);
  expect([removed.status, removed.text]).toEqual([200, ""]);
  await until("the server has left", async () => (await peersOf(last)).length, { is: (count) => count <= 2 });
  expect((await follower.call("PUT /v1/agent/leave")).status).toBe(403);
  // Clients may also name their token in the query.
  expect((await follower.call(`PUT /v1/agent/leave?token=${token}`)).status).toBe(200);
  await until("the server has left", async () => (await peersOf(last)).length, { is: (latest) => latest <= 1 });
  const refused = await last.call(`DELETE /v1/operator/raft/peer?id=${await idOf(last)}`, undefined, headers);
  expect([refused.status, refused.text]).toEqual([500, expect.stringContaining("is the last voter")]);
});
