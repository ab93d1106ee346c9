import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until, untilLogged } from "../until.ts";
import { cleanUp, launchAgent, startAgent, type AgentProcess } from "./agent-process.ts";
import { put, site, statusOf, threeOf, untilPut, untilVoters, type Site } from "./site.ts";

afterEach(cleanUp);

/** A leader and its followers, by number. */
async function rolesIn(one: Site): Promise<readonly [number, number, number]> {
  const leader = Number((await statusOf(one.urls[0] ?? "")).leader?.id.split("-")[1]);
  return [leader, (leader + 1) % 3, (leader + 2) % 3];
}

async function said(agent: Pick<AgentProcess, "log">, words: RegExp): Promise<void> {
  await untilLogged(agent, words);
}

test("a member that is told nothing of peers does not run as if it were alone", async () => {
  const one = site(3);
  const nodes = await threeOf(one);
  await nodes[2]?.end("SIGTERM");
  const deaf = launchAgent(one.flags(2).filter((flag) => !flag.startsWith("--raft-bind-addr")));
  expect(await deaf.child.exited).toBe(1);
  expect(deaf.log()).toContain("member of a cluster of 3");
}, 300_000);

test("the folder of another member is refused, so that one that was misplaced does not stop the cluster", async () => {
  const one = site(3);
  const nodes = await threeOf(one);
  await nodes[2]?.end("SIGTERM");
  await nodes[1]?.end("SIGTERM");
  rmSync(join(one.folder, "n2"), { recursive: true });
  cpSync(join(one.folder, "n1"), join(one.folder, "n2"), { recursive: true });
  const misplaced = launchAgent(one.flags(2, "--raft"));
  expect(await misplaced.child.exited).toBe(1);
  expect(misplaced.log()).toContain("is that of the node node-1, but raft.node_id is node-2");
  await startAgent(one.flags(1, "--raft"));
  await untilPut(one.urls[0], "with-two");
}, 300_000);

describe("one identity", () => {
  test("started a second time with an empty folder is not let in while the first one lives", async () => {
    const one = site(4);
    await threeOf(one);
    const again = launchAgent([
      ...one.flags(3, `--join=127.0.0.1:${one.peer[0]}`).filter((flag) => !flag.startsWith("--node-id")),
      "--node-id=node-2",
    ]);
    await said(again, /Cannot join the cluster yet \(in-use: .*node-2/);
    await untilPut(one.urls[0], "a");
    const [status] = await untilVoters(one.urls.slice(0, 3), 3);
    expect(status?.nodes?.map(({ id }) => id).toSorted()).toEqual(["node-0", "node-1", "node-2"]);
  }, 300_000);

  const startTwice = async (isCopyAhead: boolean) => {
    const one = site(4);
    const nodes = await threeOf(one);
    const [leader, follower, twin] = await rolesIn(one);
    const leading = nodes[leader];
    if (leading === undefined) throw new Error("there is a leader");
    await nodes[twin]?.end("SIGTERM");
    cpSync(join(one.folder, `n${twin}`), join(one.folder, "n3"), { recursive: true });
    const second = startAgent(
      one.flags(3, "--raft").map((flag) => (flag.startsWith("--node-id") ? `--node-id=node-${twin}` : flag)),
      {},
      { isReadyAwaited: false },
    );
    if (isCopyAhead) {
      // Without the other follower, a write is acknowledged only once the copy has it.
      await nodes[follower]?.end("SIGTERM");
      await untilPut(one.urls[leader], "ahead");
      nodes[follower] = await startAgent(one.flags(follower, "--raft"));
    }
    const original = launchAgent(one.flags(twin, "--raft"));
    const isBehind = /it was rolled back to an older one/;
    await (isCopyAhead ? said(original, isBehind) : said(leading, /Two live processes claim to be one member/));
    // Two of the three members still count.
    await untilPut(one.urls[leader], "with-two");
    await nodes[follower]?.end("SIGKILL");
    if (isCopyAhead) await untilPut(one.urls[leader], "with-one");
    else if ((await put(one.urls[leader], "with-one")) === 200) {
      // A busy machine starts one of them late. It is then behind and stops, which lets the other one count.
      expect(original.log() + (await second).log()).toMatch(isBehind);
    }
    await (await second).end("SIGKILL");
    // The copy may have promised more than the original knows. The original then starts anew from the others.
    await startAgent(one.flags(follower, "--raft"), {}, { isReadyAwaited: false });
    await untilVoters(one.urls.slice(0, 3), 3);
    await untilPut(one.urls[leader], "with-two-again");
    for (const key of ["with-two", "with-two-again"]) {
      const read = async (): Promise<Response> => fetch(`${one.urls[twin]}/kv/${key}?raw&consistent`);
      const answer = await until("a read succeeds", read, { is: ({ ok }) => ok });
      expect(await answer.text()).toBe(key);
    }
  };

  test("in a copied folder: neither of the two counts until one is gone", async () => startTwice(false), 300_000);

  test("in a copy that is ahead: the original stops, and only the copy counts", async () => startTwice(true), 300_000);

  test("that was lost with its disk: a new one at the old address takes its place", async () => {
    const one = site(3);
    const nodes = await threeOf(one);
    await untilPut(one.urls[0], "a");
    await nodes[2]?.end("SIGKILL");
    rmSync(join(one.folder, "n2"), { recursive: true });
    const flags = one.flags(2, `--join=127.0.0.1:${one.peer[0]}`).filter((flag) => !flag.startsWith("--node-id"));
    // A node without an id in its settings makes one up and keeps it in its folder.
    launchAgent(flags);
    await until("three servers vote, without node-2", async () => (await statusOf(one.urls[0] ?? "")).nodes ?? [], {
      is: (seen) => !seen.some(({ id }) => id === "node-2") && seen.filter(({ voter }) => voter).length === 3,
    });
    expect(await (await fetch(`${one.urls[2]}/kv/a?raw&consistent`)).text()).toBe("a");
  }, 300_000);
});
