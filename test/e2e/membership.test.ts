import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent, type AgentProcess } from "./agent-process.ts";
import { joinFlag, site, startServers, untilWhole } from "./site.ts";

afterEach(cleanUp);

interface Status {
  readonly state: string;
  readonly voters: number;
  readonly leader: { readonly id: string } | null;
  readonly nodes: readonly { readonly id: string; readonly voter: boolean; readonly state: string }[];
}

async function statusOf(node: AgentProcess): Promise<Status | undefined> {
  const answer = await fetch(`${node.url}/cluster/status`).catch(() => undefined);
  if (answer?.status !== 200) return undefined;
  const body: Status = Object(await answer.json());
  return body;
}

async function untilStatus(node: AgentProcess, isReached: (status: Status) => boolean): Promise<Status> {
  return until("the node reports the expected status", () => statusOf(node), {
    is: (found) => found !== undefined && isReached(found),
  });
}

function named(nodes: readonly AgentProcess[], id: string | undefined): AgentProcess {
  const node = nodes[Number(id?.split("-")[1])];
  if (node === undefined) throw new Error(`there is no ${id}`);
  return node;
}

async function call(node: AgentProcess, method: string, path: string): Promise<readonly [number, unknown]> {
  const answer = await fetch(`${node.url}${path}`, { method });
  const body: { readonly error?: unknown } = Object(await answer.json());
  return [answer.status, body.error];
}

describe("members", () => {
  test("come and go under load: two join five, the first two leave, and nothing that was stored is lost", async () => {
    const one = site(5);
    const nodes = await startServers(one, 3);
    const stored: string[] = [];
    let isOver = false;
    const writer = async (): Promise<void> => {
      for (let number = 0; !isOver; number += 1) {
        const node = nodes[2 + (number % (nodes.length - 2))];
        const key = `k${number}`;
        const answer = await fetch(`${node?.url}/kv/${key}`, { method: "PUT", body: key }).catch(() => undefined);
        if (answer?.status === 200) stored.push(key);
      }
    };
    const writing = writer();
    for (const at of [3, 4]) nodes.push(await startAgent(one.flags(at, joinFlag(...one.peer.slice(0, at)))));
    const [, , third] = nodes;
    if (third === undefined) throw new Error("there is no third node");
    await untilWhole(one.urls);
    for (const id of ["node-0", "node-1"]) {
      const left = await konsul(["cluster", "leave", "--node", id], { url: third.url });
      expect([left.code, left.problems]).toEqual([0, expect.any(String)]);
    }
    const found = await untilStatus(third, ({ voters, leader }) => voters === 3 && leader !== null);
    expect(found.nodes.map(({ id }) => id).toSorted()).toEqual(["node-2", "node-3", "node-4"]);
    const before = stored.length;
    await until("more writes are acknowledged", () => stored.length, { is: (count) => count >= before + 50 });
    isOver = true;
    await writing;
    for (const key of stored) expect(await (await fetch(`${third.url}/kv/${key}?raw&consistent`)).text()).toBe(key);
  });

  test("leave with a clear error when they are unknown, the last, or needed for the quorum", async () => {
    const nodes = await startServers(site(3));
    const first = named(nodes, "node-0");
    expect(await call(first, "DELETE", "/cluster/leave/nobody")).toEqual([404, "not_found"]);
    const leaderId = (await statusOf(first))?.leader?.id;
    const leader = named(nodes, leaderId);
    const [dead, alive] = nodes.filter((node) => node !== leader);
    await dead?.end("SIGKILL");
    await untilStatus(leader, ({ nodes: seen }) => seen.some(({ state }) => state === "unreachable"));
    const aliveId = `node-${nodes.findIndex((node) => node === alive)}`;
    expect(await call(leader, "DELETE", `/cluster/leave/${aliveId}`)).toEqual([409, "would_lose_quorum"]);
    // The cluster cannot spare the leader either, which goes on leading.
    for (const words of [["leave"], ["cluster", "leave", "--node", leaderId ?? ""]]) {
      const needed = await konsul(words, { url: leader.url });
      expect([words, needed.code, needed.problems]).toEqual([
        words,
        1,
        expect.stringContaining("only 1 of the 2 remaining voters"),
      ]);
    }
    expect((await statusOf(leader))?.leader?.id).toBe(leaderId);
    const doomed = await konsul(["cluster", "leave", "--node", aliveId], { url: leader.url });
    expect([doomed.code, doomed.problems]).toEqual([1, expect.stringContaining("Restart the unreachable voters")]);
    const lonely = await startAgent(["--dev", "--node-id=lonely"]);
    expect((await call(lonely, "DELETE", "/cluster/leave/lonely"))[0]).toBe(409);
    const refused = await konsul(["cluster", "leave", "--node", "lonely"], { url: lonely.url });
    expect(refused.code).toBe(1);
    expect((await fetch(`${lonely.url}/kv/still`, { method: "PUT", body: "works" })).status).toBe(200);
  });

  test("are demoted for good, promoted again, and take leadership when asked", async () => {
    const nodes = await startServers(site(3));
    const leaderId = (await statusOf(named(nodes, "node-0")))?.leader?.id;
    const leader = named(nodes, leaderId);
    const other = `node-${nodes.findIndex((node) => node !== leader)}`;
    expect((await konsul(["cluster", "demote", other], { url: leader.url })).code).toBe(0);
    await untilStatus(leader, ({ voters }) => voters === 2);
    expect((await fetch(`${leader.url}/kv/a`, { method: "PUT", body: "1" })).status).toBe(200);
    expect((await statusOf(leader))?.voters).toBe(2);
    // Sent to a follower: the command follows the redirect to the leader.
    expect((await konsul(["cluster", "promote", other], { url: named(nodes, other).url })).code).toBe(0);
    await untilStatus(leader, ({ voters }) => voters === 3);
    // An unreadable name must not transfer the lead to any node.
    for (const [body, status] of [
      ['{"too": "node-1"}', 400],
      ['{"to": 1}', 400],
      ["node-1", 400],
      ['{"to": "nobody"}', 404],
      [JSON.stringify({ to: leaderId }), 200],
    ] as const) {
      const answer = await fetch(`${leader.url}/cluster/transfer`, { method: "POST", body });
      expect([body, answer.status]).toEqual([body, status]);
    }
    expect((await statusOf(leader))?.leader?.id).toBe(leaderId);
    // Without a JSON content type, as curl -d sends it.
    const sent = await fetch(`${leader.url}/cluster/transfer`, { method: "POST", body: JSON.stringify({ to: other }) });
    expect(sent.status).toBe(200);
    await untilStatus(leader, ({ leader: now }) => now?.id === other);
    await untilStatus(named(nodes, other), ({ state }) => state === "healthy");
    expect((await konsul(["cluster", "transfer", "--to", leaderId ?? ""], { url: leader.url })).code).toBe(0);
    await untilStatus(leader, ({ leader: now }) => now?.id === leaderId);
    expect((await konsul(["cluster", "transfer", "--to", other], { url: leader.url })).code).toBe(0);
    await untilStatus(leader, ({ leader: now }) => now?.id === other);
    await untilStatus(named(nodes, other), ({ state }) => state === "healthy");
    const health = await konsul(["cluster", "health"], { url: leader.url });
    expect([health.code, health.out.trim()]).toEqual([0, expect.stringContaining("healthy")]);
    await leader.end("SIGKILL");
    await untilStatus(named(nodes, other), ({ state }) => state === "degraded");
    const degraded = await konsul(["cluster", "health"], { url: named(nodes, other).url });
    expect([degraded.code, degraded.out]).toEqual([1, expect.stringContaining(`\n  ${leaderId} is unreachable\n`)]);
  });
});
