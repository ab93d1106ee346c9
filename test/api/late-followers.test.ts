// The mode wraps parts of the product, so a change to them could make it ineffective.
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, untilBody, untilCaughtUp } from "./agent.ts";
import { delay } from "./late-followers.ts";

const mode = process.env["KONSUL_LATE_FOLLOWERS"] ?? "";

beforeEach(() => {
  process.env["KONSUL_LATE_FOLLOWERS"] = "1";
});

afterEach(async () => {
  process.env["KONSUL_LATE_FOLLOWERS"] = mode;
  mock.restore();
  await stopAgents();
});

/** From now on, each delay lasts until `release`. */
function holdDelays() {
  const { promise, resolve } = Promise.withResolvers();
  const elapse = spyOn(delay, "elapse").mockReturnValue(promise);
  return { release: resolve, count: () => elapse.mock.calls.length };
}

test("a follower applies a committed write only after the delay, which untilApplied awaits", async () => {
  const { leader, followers, untilApplied } = await startCluster();
  const { release } = holdDelays();
  await leader.call("PUT /kv/a", "1");
  const { commit_index: index } = (await leader.call("GET /health")).body.raft;
  const read = async () =>
    Promise.all(followers.map(async (one) => (await one.call("GET /kv/a?consistent=false")).status));
  for (const follower of followers) await untilBody(follower, "GET /health", ({ raft }) => raft.commit_index >= index);
  const afterWait = untilApplied().then(read);
  expect(await read()).toEqual([404, 404]);
  release();
  expect(await afterWait).toEqual([200, 200]);
});

test("a client agent of the leader gets a change only after the delay, which untilCaughtUp awaits", async () => {
  const { leader, peers } = await startCluster({}, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m" });
  await untilBody(machine, "GET /v1/health/node/m", (checks) => checks.length > 0);
  await untilCaughtUp(machine);
  const { release, count } = holdDelays();
  await leader.call("PUT /v1/catalog/register", { Node: "db-1", Address: "10.0.0.1", Service: { Service: "db" } });
  const read = async () => (await machine.call("GET /v1/catalog/service/db")).body.length;
  await until("a change has reached the client agent", count);
  const afterWait = untilCaughtUp(machine).then(read);
  expect(await read()).toBe(0);
  release();
  expect(await afterWait).toBe(1);
});

test("a client agent learns of a revocation only after the delay", async () => {
  const { leader, peers, token } = await startCluster({ "acl.enabled": true }, 1);
  const root = { "x-konsul-token": token };
  const { body } = await leader.call("PUT /v1/acl/token", { Policies: [{ Name: "global-management" }] }, root);
  const machine = await startMachine(peers);
  const read = async () => (await machine.call("GET /security", undefined, { "x-konsul-token": body.SecretID })).status;
  expect(await read()).toBe(200);
  const { release, count } = holdDelays();
  await leader.call(`DELETE /v1/acl/token/${body.AccessorID}`, undefined, root);
  await until("a change has reached the client agent", count);
  expect(await read()).toBe(200);
  release();
  await until("the token is rejected", read, { equals: 401 });
});
