import { Database } from "bun:sqlite";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

/** Repeats three times: writes, then a snapshot by the node at `at`. */
async function writeAndSnapshot(leader: string, at: string): Promise<void> {
  for (let round = 0; round < 3; round += 1) {
    for (let key = 0; key < 50; key += 1) {
      await fetch(`${leader}/kv/k${key}`, { method: "PUT", body: `round ${round} ${crypto.randomUUID()}` });
    }
    await fetch(`${leader}/kv/round`, { method: "PUT", body: String(round) });
    await until("the value is replicated", async () => (await fetch(`${at}/kv/round?raw`)).text(), {
      equals: String(round),
    });
    expect((await fetch(`${at}/cluster/snapshot?local`, { method: "POST" })).status).toBe(200);
  }
  await fetch(`${leader}/kv/last`, { method: "PUT", body: "after the last snapshot" });
}

/** A stopped node's folder with two complete snapshots, and a log that reaches back to the older one. */
async function folderWithTwoSnapshots(): Promise<string> {
  const folder = temporaryFolder();
  const agent = await startAgent(["--data-dir", folder, "--trailing-logs", "0"]);
  await writeAndSnapshot(agent.url, agent.url);
  await agent.end("SIGTERM");
  return folder;
}

/** Flips a byte in the middle of every stored piece of the newest snapshot, or of all. */
function damage(folder: string, which: "newest" | "all"): void {
  const db = new Database(join(folder, "raft", "snapshots.db"));
  // An older snapshot may still be there in part: its pieces are deleted little by little.
  const complete = db
    .query<{ serial: number }, []>("SELECT serial FROM snapshots WHERE state = 2 ORDER BY serial")
    .all();
  expect(complete.length).toBeGreaterThan(1);
  for (const { serial } of which === "all" ? complete : complete.slice(-1)) {
    const pieces = db
      .query<{ at: number; bytes: Uint8Array }, [number]>("SELECT at, bytes FROM pieces WHERE serial = ?")
      .all(serial);
    expect(pieces).not.toBeEmpty();
    for (const { at, bytes } of pieces) {
      const middle = bytes.length >> 1;
      bytes[middle] = (bytes[middle] ?? 0) ^ 1;
      db.run("UPDATE pieces SET bytes = ? WHERE serial = ? AND at = ?", [bytes, serial, at]);
    }
  }
  db.close();
}

test("a damaged newest snapshot falls back to the one before, loudly, and nothing is lost", async () => {
  const folder = await folderWithTwoSnapshots();
  damage(folder, "newest");
  const agent = await startAgent(["--data-dir", folder]);
  expect(agent.log()).toContain("Trying the one before");
  expect(await (await fetch(`${agent.url}/kv/round?raw`)).text()).toBe("2");
  expect(await (await fetch(`${agent.url}/kv/last?raw`)).text()).toBe("after the last snapshot");
  expect(await (await fetch(`${agent.url}/kv/k49?raw`)).text()).toStartWith("round 2");
});

test("with no whole snapshot a cluster of one refuses to start and names the remedy", async () => {
  const folder = await folderWithTwoSnapshots();
  damage(folder, "all");
  const { code, problems } = await konsul(["agent", "--port", "0", "--data-dir", folder]);
  expect([code, problems]).toEqual([1, expect.stringContaining("restore a backup")]);
});

test("with no whole snapshot a member of a cluster starts anew, and has everything from the others again", async () => {
  const { nodes, leader, followers, restart, folderOf } = await startThreeNodes(["--trailing-logs", "0"]);
  const [follower] = followers;
  const at = nodes.indexOf(follower);
  await writeAndSnapshot(leader.url, follower.url);
  await follower.end("SIGTERM");
  damage(folderOf(at), "all");
  const again = await restart(at);
  expect(again.log()).toContain("it resyncs from the other members");
  expect(again.log()).toContain("no snapshot is intact");
  expect(readdirSync(folderOf(at)).some((name) => name.startsWith("raft.untrusted-"))).toBe(true);
  await until("the last write is replicated", async () => (await fetch(`${again.url}/kv/last?raw`)).text(), {
    equals: "after the last snapshot",
  });
  expect(await (await fetch(`${again.url}/kv/k49?raw`)).text()).toStartWith("round 2");
  const voters = async (): Promise<unknown> => {
    const status: { readonly voters?: unknown } = Object(await (await fetch(`${leader.url}/cluster/status`)).json());
    return status.voters;
  };
  await until("three servers vote", voters, { equals: 3 });
});
