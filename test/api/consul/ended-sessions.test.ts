import { afterAll, expect, spyOn, test } from "bun:test";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const { leader, followers, peers, token: root, untilApplied } = await startCluster({ "acl.enabled": true });
const as = (token) => ({ "X-Consul-Token": token, "X-Konsul-Token": token });
const admin = async (route, body) => (await leader.call(route, body, as(root))).body;
const create = async (Node) => (await admin("PUT /v1/session/create", { Node, NodeChecks: [] })).ID;

for (const Node of ["n1", "n2"]) await admin("PUT /v1/catalog/register", { Node, Address: "192.0.2.1" });
await admin("PUT /v1/acl/policy", { Name: "n1", Rules: 'session "n1" { policy = "write" }' });
const { SecretID: token } = await admin("PUT /v1/acl/token", { Policies: [{ Name: "n1" }] });
await untilApplied();

test("a token for one node learns at every agent that its session has ended, and ends no other", async () => {
  const foreign = [await create("n2"), (await admin("POST /sessions", { ttl: "1h" })).id];
  for (const at of [leader, followers[0], await startMachine(peers)]) {
    const statusOf = async (verb, id, secret = token) =>
      (await at.call(`PUT /v1/session/${verb}/${id}`, undefined, as(secret))).status;
    const own = await create("n1");
    const statuses = [];
    for (const verb of ["renew", "destroy", "renew", "destroy"]) statuses.push(await statusOf(verb, own));
    expect(statuses).toEqual([200, 200, 404, 200]);
    for (const verb of ["renew", "destroy"]) {
      for (const id of foreign) expect(await statusOf(verb, id)).toBe(403);
      expect(await statusOf(verb, own, "an-unknown-token")).toBe(403);
    }
  }
  for (const id of foreign) expect(await admin(`GET /v1/session/info/${id}`)).toHaveLength(1);
});

test("a follower catches up before it takes a session for ended", async () => {
  const [id, replica] = [await create("n1"), followers[0].replica()];
  await untilApplied();
  // The follower sees the session only after a read that a quorum has confirmed.
  const hidden = spyOn(replica.fsm.sessions, "get").mockReturnValue(undefined);
  const prepareRead = replica.prepareRead.bind(replica);
  using _ = spyOn(replica, "prepareRead").mockImplementation((terms) => {
    if (terms.isConsistent) hidden.mockRestore();
    return prepareRead(terms);
  });
  expect((await followers[0].call(`PUT /v1/session/destroy/${id}`, undefined, as(token))).text).toBe("true");
  expect(await admin(`GET /v1/session/info/${id}`)).toEqual([]);
});
