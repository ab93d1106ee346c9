import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, temporaryFolder } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

async function json(url: string, path: string): Promise<Readonly<Record<string, unknown>>> {
  return Object(await (await fetch(`${url}${path}`)).json());
}

/** Writes through any node that takes it: the leader may have been killed. */
async function write(urls: readonly string[], key: string, value: string): Promise<void> {
  await until("a write succeeds", async () => {
    for (const url of urls) {
      const answer = await fetch(`${url}/kv/${key}`, { method: "PUT", body: value }).catch(() => undefined);
      if (answer?.status === 200) return true;
    }
    return false;
  });
}

/** The place of the node that leads instead of the one at `gone`. */
async function nextLeader(url: string, gone: number): Promise<number> {
  return until(
    "another server leads",
    async () => {
      const { leader } = await json(url, "/cluster/status");
      return Number(String(Object(leader).id).split("-")[1]);
    },
    { is: (at) => at >= 0 && at !== gone },
  );
}

/** Every change of keys with its time and author, and the versions of one key. */
async function historyOf(url: string): Promise<unknown> {
  // This read waits until the node has applied everything that was acknowledged.
  const { versions } = await json(url, "/kv/app/1?versions&consistent");
  const { changes, is_complete: isComplete } = await json(url, "/changes?since=0&limit=1000");
  return { changes, isComplete, versions };
}

test("all servers tell the same history, after kill -9, a new leader, an installed snapshot and a restore", async () => {
  const { nodes, leader, urls, restart } = await startThreeNodes(["--snapshot-threshold=50", "--trailing-logs=20"]);
  for (let at = 0; at < 60; at += 1) await write(urls, `app/${at % 5}`, `first ${at}`);
  const backup = `${temporaryFolder()}/b.konsul`;
  expect((await konsul(["snapshot", "save", backup], { url: leader.url })).code).toBe(0);
  const killed = nodes.indexOf(leader);
  await leader.end("SIGKILL");
  const others = urls.filter((_, at) => at !== killed);
  // Until a new leader has written the time of day, which it does before this note, each server uses its own clock.
  const elected = `node-${await nextLeader(others[0] ?? "", killed)} became the leader`;
  await until("the election is noted", async () =>
    JSON.stringify(await json(others[0] ?? "", "/cluster/servers")).includes(elected),
  );
  for (let at = 0; at < 200; at += 1) await write(others, `app/${at % 5}`, `second ${at}`);
  // Then the killed node cannot go on with the leader's log.
  const firstIn = async (url: string) => Object(await json(url, "/cluster/status")).stats.first_log_index;
  const leading = urls[await nextLeader(others[0] ?? "", killed)] ?? "";
  await until("the log is compacted", async () => {
    if ((await firstIn(leading)) >= 200) return true;
    await fetch(`${leading}/cluster/snapshot`, { method: "POST" });
    return false;
  });
  await restart(killed);
  await write(urls, "app/1", "before the restore");
  const restored = await konsul(["snapshot", "restore", backup, "--yes"], { url: others[0] ?? "" });
  expect([restored.code, restored.problems]).toEqual([0, expect.any(String)]);
  await write(urls, "app/1", "last");
  const wanted = Object(await historyOf(others[0] ?? ""));
  expect([wanted.isComplete, wanted.versions[0].value]).toEqual([true, "last"]);
  expect(wanted.changes.length).toBeGreaterThan(260);
  for (const url of urls) {
    // The gap that a snapshot leaves is closed with the changes of another server, which takes a moment.
    await until("the history is complete", async () => Object(await historyOf(url)).isComplete, { equals: true });
    expect(await historyOf(url)).toEqual(wanted);
  }
}, 300_000);
