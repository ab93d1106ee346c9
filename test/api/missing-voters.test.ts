import { afterEach, expect, test } from "bun:test";
import { konsul } from "../cli/command.ts";
import { SOON_MISSED, startCluster, stopAgents, untilBody } from "./agent.ts";
import { untilSizeIsStored } from "./stored-size.ts";

afterEach(stopAgents);

const CLEANUP = {
  "autopilot.min_quorum": 2,
  "autopilot.last_contact_threshold": "2s",
  "autopilot.dead_server_after": "4s",
  "autopilot.server_stabilization_time": "1s",
};

async function untilMissing(nodes, voters: number, missing: number) {
  const state = missing === 0 ? "healthy" : "degraded";
  for (const node of nodes)
    await untilBody(
      node,
      "GET /cluster/status",
      (body) => body.state === state && body.voters === voters && body.missing_voters === missing,
    );
}

test("a cluster misses a dead voter that autopilot removed, also after a restore, until an operator accepts its size", async () => {
  const { leader, followers } = await startCluster({ ...SOON_MISSED, ...CLEANUP });
  const restore = async (backup) => expect((await leader.call("PUT /snapshot", backup)).status).toBe(200);
  await untilSizeIsStored(leader.url);
  const ofThree = await (await fetch(`${leader.url}/snapshot`)).bytes();
  await followers[1].stop();
  const nodes = [leader, followers[0]];
  await untilMissing(nodes, 2, 1);
  for (const node of nodes) {
    expect((await node.call("GET /health")).body).toMatchObject({
      status: "degraded",
      checks: { voters: { status: "warn", message: "1 of 3 voters is missing" } },
    });
    expect((await node.call("GET /cluster/health")).body.state).toBe("degraded");
    expect((await node.call("GET /cluster/autopilot/state")).body).toMatchObject({ healthy: false, missing_voters: 1 });
    const { items } = (await node.call("GET /cluster/attention")).body;
    expect(items).toMatchObject([{ kind: "voters_missing", command: "konsul cluster accept-size" }]);
    // Scripts that worked with this cluster keep working.
    expect((await node.call("GET /v1/operator/autopilot/health")).status).toBe(200);
    const health = await konsul(["cluster", "health"], { url: node.url });
    expect([health.code, health.out]).toEqual([0, expect.stringMatching(/^degraded.*\n1 voter missing/)]);
  }
  await restore(ofThree);
  await untilMissing(nodes, 2, 1);

  expect((await konsul(["cluster", "accept-size"], { url: followers[0].url })).code).toBe(0);
  await untilMissing(nodes, 2, 0);
  await restore(ofThree);
  expect((await leader.call("GET /cluster/status")).body).toMatchObject({ state: "healthy", missing_voters: 0 });
});

test("a voter that an operator demotes or removes is not missed, not even the leader", async () => {
  const { nodes, leader, followers } = await startCluster();
  await untilSizeIsStored(leader.url);
  expect((await leader.call(`POST /cluster/demote/node-${nodes.indexOf(leader)}`)).status).toBe(200);
  await untilMissing(nodes, 2, 0);
  expect((await followers[0].call("POST /leave")).status).toBe(200);
  await untilMissing([leader, followers[1]], 1, 0);
});
