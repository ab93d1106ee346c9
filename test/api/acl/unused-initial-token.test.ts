// The status reports a configured bootstrap token that the cluster does not have.
import { afterEach, expect, test } from "bun:test";
import { initialTokenHashOf } from "../../../src/app/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { openAgent, startAgent, startCluster, stopAgents, temporaryFolder } from "../agent.ts";

afterEach(stopAgents);

const SECRET = "0b9c2f64-5f0e-4a55-9d3c-7f6a1c8e2b41";
const CONFIGURED = { "acl.enabled": true, "acl.initial_management_token": SECRET };
const as = (token) => ({ "x-konsul-token": token });

async function reported(agent, token) {
  const { items } = (await agent.call("GET /cluster/attention", undefined, as(token))).body;
  return items.filter(({ kind }) => kind === "initial_token_unused");
}

/** Replaces this management token by a new one, whose secret it returns. */
async function revoke(agent, token, description = "") {
  const { accessor_id: accessor } = (await agent.call("GET /acl/tokens/self", undefined, as(token))).body;
  const { secret } = (await agent.call("POST /acl/tokens", { description, policies: ["global-management"] }, as(token)))
    .body;
  expect((await agent.call(`DELETE /acl/tokens/${accessor}`, undefined, as(secret))).status).toBe(200);
  return secret;
}

async function restore(agent, token) {
  const file = await (await fetch(`${agent.url}/snapshot`, { headers: as(token) })).bytes();
  expect((await agent.call("PUT /snapshot", file, as(token))).status).toBe(200);
}

test("the leader reports a follower's unused token, until the bootstrap token is deleted", async () => {
  const { leader, token, peers } = await startCluster({ "acl.enabled": true }, 1);
  await openAgent({
    "raft.node_id": "late",
    "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}`,
    "raft.join_tokens": ["secret"],
    "raft.join_addresses": peers,
    "raft.heartbeat_timeout": "10s",
    "raft.election_timeout": "10s",
    "raft.leader_lease_timeout": "10s",
    "acl.enabled": true,
    "acl.initial_management_token_hash": initialTokenHashOf(SECRET),
  });
  const [item] = await until("the item", async () => reported(leader, token), { is: ({ length }) => length === 1 });
  expect(item).toMatchObject({
    level: "warning",
    title: expect.stringContaining("server late"),
    text: expect.stringContaining("correct acl.initial_management_token_hash"),
  });
  const other = await revoke(leader, token, "first token");
  await until("the item is gone", async () => reported(leader, other), { equals: [] });
});

test.each([
  ["POST /acl/bootstrap", {}],
  ["PUT /v1/acl/bootstrap", {}],
  ["PUT /v1/acl/bootstrap", { Description: "trial" }],
])("a token of %s with %j is reported, also after a restore", async (request, fields) => {
  const folder = { data_dir: temporaryFolder() };
  const trial = await startAgent({ ...folder, "acl.enabled": true });
  const { body } = await trial.call(request, fields);
  const token = body.secret ?? body.SecretID;
  expect(await reported(trial, token)).toEqual([]);
  await trial.stop();
  const agent = await startAgent({ ...folder, ...CONFIGURED });
  expect(await reported(agent, token)).toHaveLength(1);
  await restore(agent, token);
  expect(await reported(agent, token)).toHaveLength(1);
});

test("the configured token is not reported while it exists, nor once it is deleted, also after a restore", async () => {
  const agent = await startAgent({ ...CONFIGURED, data_dir: temporaryFolder() });
  expect(await reported(agent, SECRET)).toEqual([]);
  const other = await revoke(agent, SECRET);
  expect(await reported(agent, other)).toEqual([]);
  await restore(agent, other);
  expect(await reported(agent, other)).toEqual([]);
  await agent.stop();
  expect(await reported(await agent.again(), other)).toEqual([]);
});

test("a later token with a bootstrap token's description is not taken for one", async () => {
  const agent = await startAgent(CONFIGURED);
  expect(await reported(agent, await revoke(agent, SECRET, "first token"))).toEqual([]);
});
