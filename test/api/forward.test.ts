import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startCluster, stopAgents } from "./agent.ts";
import { beginRequest } from "./begin-request.ts";

async function put(node, key, value) {
  const request = { method: "PUT", body: value, redirect: "manual" } as const;
  return fetch(`${node.url}/kv/${key}`, request).catch(() => undefined);
}

/** Last log index in the node's own snapshot; 0: it has none. */
async function snapshotOf(node) {
  return (await (await fetch(`${node.url}/cluster/status`)).json()).stats.last_snapshot_index;
}

describe("by default", () => {
  let leader;
  let follower;

  beforeAll(async () => {
    const cluster = await startCluster();
    ({ leader } = cluster);
    [follower] = cluster.followers;
  });

  afterAll(stopAgents);

  test("a follower forwards a request for the leader whose body is chunked", async () => {
    const body = new Blob([JSON.stringify({ to: "nobody" })]).stream().pipeThrough(new TransformStream());
    const response = await fetch(`${follower.url}/cluster/transfer`, { method: "POST", body, redirect: "manual" });
    expect([response.status, (await response.json()).message]).toEqual([404, expect.stringContaining("nobody")]);
  });

  test("every write works on a follower, and answers as the leader would", async () => {
    const stored = await put(follower, "a", "1");
    expect(stored?.status).toBe(200);
    expect(await stored?.json()).toMatchObject({ message: "Stored", key: "a" });
    expect(await (await fetch(`${follower.url}/kv/a?raw&consistent`)).text()).toBe("1");
    const conflict = await fetch(`${follower.url}/kv/a?cas=0`, { method: "PUT", body: "2", redirect: "manual" });
    expect(conflict.status).toBe(409);
    expect(await conflict.json()).toMatchObject({ error: "cas_conflict" });
    const operations = [{ op: "set", key: "b", value: "2" }];
    const txn = await fetch(`${follower.url}/kv/txn`, {
      method: "POST",
      redirect: "manual",
      headers: { "Content-Type": "application/json", "X-Request-Id": "mine" },
      body: JSON.stringify({ operations }),
    });
    expect([txn.status, txn.headers.get("x-request-id")]).toEqual([200, "mine"]);
    const gone = await fetch(`${follower.url}/kv/a`, { method: "DELETE", redirect: "manual" });
    expect(gone.status).toBe(200);
    expect((await fetch(`${leader.url}/kv/a?consistent`)).status).toBe(404);
  });

  test("a write on a follower can be read there at once", async () => {
    for (let at = 0; at < 50; at += 1) {
      expect((await put(follower, "a", `${at}`))?.status).toBe(200);
      expect(await (await fetch(`${follower.url}/kv/a?raw`)).text()).toBe(`${at}`);
    }
  });

  test("bad input is refused by the follower itself, in the leader's words", async () => {
    const bad = { method: "PUT", body: "{", headers: { "Content-Type": "application/json" } };
    const [there, here] = [await fetch(`${leader.url}/kv/a`, bad), await fetch(`${follower.url}/kv/a`, bad)];
    expect([there.status, here.status]).toEqual([400, 400]);
    const [one, other]: { readonly message?: string }[] = [await there.json(), await here.json()];
    expect(one?.message).toBe(other?.message ?? "");
  });

  test("a snapshot is taken by the leader, and with ?local by the node that was asked", async () => {
    expect((await put(leader, "a", "1"))?.status).toBe(200);
    // Makes the follower apply the entry, so that it has a state to save.
    expect((await fetch(`${follower.url}/kv/a?consistent`)).status).toBe(200);
    const take = async (parameters) => {
      const taken = await fetch(`${follower.url}/cluster/snapshot${parameters}`, {
        method: "POST",
        redirect: "manual",
      });
      expect([parameters, taken.status]).toEqual([parameters, 200]);
      return (await taken.json()).index;
    };
    expect([await snapshotOf(leader), await snapshotOf(follower)]).toEqual([0, 0]);
    const own = await take("?local");
    expect(own).toBeGreaterThan(0);
    expect([await snapshotOf(leader), await snapshotOf(follower)]).toEqual([0, own]);
    expect((await put(leader, "a", "2"))?.status).toBe(200);
    const leaders = await take("");
    expect(leaders).toBeGreaterThan(Number(own));
    expect([await snapshotOf(leader), await snapshotOf(follower)]).toEqual([leaders, own]);
  });

  test("a write goes on when the lead moves while its body arrives", async () => {
    const begun = [
      ["PUT /kv/plain", "a value of 20 bytes.", "text/plain"],
      ["PUT /kv/fields", '{"value": "a value"}'],
      ["PUT /cluster/autopilot", '{"min_quorum": 3 }  '],
      ["POST /kv/txn", '{"operations":[{"op":"set","key":"k","value":"v"}]}'],
    ].map(([request, body = "", type]) =>
      beginRequest(leader, [request, "", `Content-Length: ${body.length}`, type], body),
    );
    const leadersId = async () => (await leader.call("GET /cluster/status")).body.leader?.id;
    const before = await leadersId();
    // A busy machine may refuse or undo a transfer.
    await until("another server leads", async () => {
      if (![before, undefined].includes(await leadersId())) return true;
      await leader.call("POST /cluster/transfer");
      return false;
    });
    expect(await Promise.all(begun.map(async (finish) => finish()))).toEqual([200, 200, 200, 200]);
    expect((await leader.call("GET /kv/plain?raw&consistent")).text).toBe("a value of 20 bytes.");
  });
});

describe("with follower_writes redirect", () => {
  afterEach(stopAgents);

  test("a follower redirects", async () => {
    const { leader, followers } = await startCluster({ follower_writes: "redirect" });
    const redirect = await put(followers[0], "a?flags=1", "1");
    const [status, location] = [redirect?.status, redirect?.headers.get("location")];
    expect([status, location]).toEqual([307, `${leader.url}/kv/a?flags=1`]);
    expect(await redirect?.json()).toMatchObject({ error: "not_leader", message: expect.stringContaining(location) });
    const left = await fetch(`${followers[0].url}/cluster/leave/node-9`, { method: "DELETE", redirect: "manual" });
    expect([left.status, (await left.json()).error]).toEqual([404, "not_found"]);
    expect((await followers[0].call("PUT /kv/a", "1", { "x-konsul-forward": "true" })).status).toBe(200);
  });
});
