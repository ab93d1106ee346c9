import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startCluster, stopAgents } from "./agent.ts";

afterEach(stopAgents);

const YEAR_MS = 365 * 86_400_000;

test("a server whose clock is years ahead, or behind, takes the time of the others", async () => {
  for (const aheadMs of [10 * YEAR_MS, -10 * YEAR_MS]) {
    const { nodes, token } = await startCluster({ "acl.enabled": true }, 3, [{ aheadMs }]);
    const headers = { "x-konsul-token": token };
    const timeOf = async (node) => Date.parse((await node.call("GET /health/live")).body.time);
    const isRight = (ms) => Math.abs(ms - Date.now()) < YEAR_MS;
    // While the first server was the only voter, the others took its time.
    await until("all have the right time", async () => (await Promise.all(nodes.map(timeOf))).every(isRight));
    // Made here, it lives for a day everywhere. Made elsewhere, it is no older here.
    for (const maker of nodes) {
      const made = await maker.call("POST /acl/tokens", { policies: ["global-management"], ttl: "24h" }, headers);
      expect([made.status, isRight(Date.parse(made.body.expires_at))]).toEqual([200, true]);
      for (const node of nodes) {
        const answer = await node.call("GET /kv/", undefined, { "x-konsul-token": made.body.secret });
        expect(answer.status).toBe(200);
      }
    }
    await stopAgents();
  }
});
