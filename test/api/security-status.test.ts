// A configuration that is less secure than it looks is in the log and in the status, for those who may read that.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import {
  SOON_MISSED,
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  type Settings,
} from "./agent.ts";
import { tlsSettings } from "./tls-settings.ts";

afterEach(stopAgents);

async function join(peers: readonly string[], settings: Settings) {
  const raft = { "raft.node_id": "odd", "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}`, "raft.non_voter": true };
  return startAgent({ ...raft, "raft.join_tokens": ["secret"], "raft.join_addresses": peers, ...settings });
}

test("every server and client agent reports the findings of all servers, and the cluster stays healthy", async () => {
  const { nodes, peers, token } = await startCluster({ "acl.enabled": true });
  const root = { "x-konsul-token": token };
  expect((await nodes[0].call("GET /cluster/status", undefined, root)).body.security).toEqual([]);
  const odd = await join(peers, { "acl.enabled": true, "agents.join_tokens": ["secret"] });
  const machine = await startMachine(peers, { "raft.node_name": "app", "acl.initial_management_token": "short" });
  expect(odd.log()).toContain("Insecure configuration: agents.join_tokens has a join token of the servers");
  expect(machine.log()).toContain("Insecure configuration: acl.initial_management_token has no effect");
  for (const agent of [...nodes, odd, machine]) {
    const expected = [
      { server: "odd", code: "shared_join_token" },
      ...(agent === machine ? [{ machine: "app", code: "unused_bootstrap_token" }] : []),
    ];
    const read = async (path: string) => (await agent.call(`GET /cluster/${path}`, undefined, root)).body;
    const status = await until("the findings are known", () => read("status"), {
      is: ({ security }) => security.length === expected.length,
    });
    expect(status).toMatchObject({ state: "healthy", security: expected });
    const { verdict, items } = await read("attention");
    expect(verdict.level).toBe("ok");
    expect(items.map(({ title }) => title)).toEqual(
      expected.map((one) => `Insecure configuration on ${one.server ?? one.machine}`),
    );
  }
  const { secret } = (await nodes[0].call("POST /acl/tokens", { policies: [] }, root)).body;
  for (const agent of [odd, machine]) {
    const headers = { "x-konsul-token": secret };
    expect((await agent.call("GET /cluster/attention", undefined, headers)).body.items).toEqual([]);
    expect((await agent.call("GET /security", undefined, headers)).status).toBe(403);
  }
  expect((await machine.call("GET /security", undefined, root)).body.findings).toMatchObject([
    { code: "unused_bootstrap_token" },
  ]);
});

test("the status warns of an asterisk in history.exclude", async () => {
  const agent = await startAgent({ "history.exclude": ["vault/*"] });
  expect((await agent.call("GET /cluster/status")).body.security).toMatchObject([
    { code: "literal_asterisk", setting: "history.exclude", message: expect.stringContaining('"vault/*"') },
  ]);
});

test("servers whose schemes or ACL settings differ are reported on both sides", async () => {
  const { leader, peers, token } = await startCluster({ "acl.enabled": true }, 1);
  const odd = await join(peers, { ...(await tlsSettings(temporaryFolder())), "acl.enabled": false });
  const differences = async (agent, headers = {}) =>
    (await agent.call("GET /cluster/status", undefined, headers)).body.security.map(({ setting }) => setting);
  await until("the leader sees them", () => differences(leader, { "x-konsul-token": token }), {
    equals: ["acl.enabled", "acl.default_policy", "tls.enabled"],
  });
  // Without a token, it learns only that the leader rejects the request.
  expect(await differences(odd)).toEqual(["acl.enabled"]);
});

test("the state of the quorum needs cluster:read", async () => {
  const { leader, followers, token, untilApplied } = await startCluster({ "acl.enabled": true, ...SOON_MISSED });
  const root = { "x-konsul-token": token };
  await leader.call("PUT /acl/policies/dns", { rules: [{ resource: "service", capabilities: ["read"] }] }, root);
  await leader.call("PUT /acl/tokens/anonymous", { policies: ["dns"] }, root);
  await untilApplied();
  await followers[0].stop();
  await until("the loss is noticed", async () => (await leader.call("GET /cluster/attention", undefined, root)).text, {
    is: (text) => text.includes("failure tolerance 0"),
  });
  for (const agent of [leader, followers[1]]) {
    const { status, body } = await agent.call("GET /cluster/attention");
    expect([status, body.items]).toEqual([200, []]);
    expect(JSON.stringify(body.verdict)).not.toMatch(/node-\d|toleran|of 3|unreachable|failure/i);
  }
});
