import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, KONSUL, stopAtCleanUp, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "./released-build.ts";
import { buildPatched } from "./sabotage/sabotaged-build.ts";
import { figureOf, missingOf, startWriters } from "./steady-writers.ts";
import { untilPut } from "./site.ts";
import { startThreeNodes, type ThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

const SCRIPT = join(import.meta.dir, "..", "..", "scripts", "rolling-upgrade.sh");

interface Said {
  readonly code: number;
  readonly out: string;
  readonly problems: string;
}

async function upgrade(words: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<Said> {
  const child = Bun.spawn([SCRIPT, ...words], {
    stdout: "pipe",
    stderr: "pipe",
    env: { ...process.env, KONSUL, KONSUL_HTTP_ADDR: "", ...environment },
  });
  const [out, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  return { code: await child.exited, out, problems };
}

function nodesOf({ urls }: ThreeNodes): readonly string[] {
  return urls.flatMap((url, at) => ["--node", `node-${at}=${url}`]);
}

/** Serves the script's commands: they ask this test to restart a node, as the test owns the processes. */
function restarting(cluster: ThreeNodes): {
  /** A command that restarts a node with this executable. */
  readonly with: (executable: string) => string;
  readonly done: readonly string[];
  readonly agents: AgentProcess[];
  readonly stop: () => void;
} {
  const folder = temporaryFolder();
  const done: string[] = [];
  const agents = [...cluster.nodes];
  let isOver = false;
  const watch = async (): Promise<void> => {
    while (!isOver) {
      for (const at of [0, 1, 2]) {
        const asked = join(folder, `node-${at}.ask`);
        if (!existsSync(asked)) continue;
        const executable = readFileSync(asked, "utf8").trim();
        if (executable === "") continue;
        rmSync(asked);
        await agents[at]?.end("SIGTERM");
        // The script waits until it is ready, and a server whose data differs may never be.
        agents[at] = await cluster.restart(at, executable, false);
        done.push(`node-${at}`);
        writeFileSync(join(folder, `node-${at}.done`), "");
      }
      await Bun.sleep(20);
    }
  };
  void watch();
  const stop = (): void => void (isOver = true);
  stopAtCleanUp(stop);
  return {
    with: (executable) =>
      `echo ${executable} >${folder}/{id}.ask; while [ ! -e ${folder}/{id}.done ]; do sleep 0.05; done; rm ${folder}/{id}.done`,
    done,
    agents,
    stop,
  };
}

interface Versions {
  readonly cluster_version: number;
  readonly next_version: number | null;
  readonly members: readonly { readonly version: string; readonly cluster_versions: { readonly max: number } }[];
}

async function versionsOf(url: string): Promise<Versions> {
  const versions: Versions = Object(JSON.parse((await konsul(["cluster", "upgrade", "--json"], { url })).out));
  return versions;
}

/** Members report their release to the leader within a second of their start. */
async function untilAllRun(url: string, executable: string): Promise<Versions> {
  const own = JSON.parse(await Bun.$`${executable} version --json`.text());
  return until("all members run the release", () => versionsOf(url), {
    is: ({ members }) => members.every(({ version }) => version === own.version),
  });
}

describe("scripts/rolling-upgrade.sh", () => {
  test.if(requires(RELEASE_HISTORY)).each([...RELEASES])(
    "under load: from $version to this build, back, and here again",
    async (release) => {
      const older = buildReleased(release);
      const cluster = await startThreeNodes(["--follower-writes=forward"], undefined, older);
      const [url] = cluster.urls;
      const nodes = restarting(cluster);
      const { done } = nodes;
      const named = nodesOf(cluster);
      const up = [...named, "--upgrade-cmd", nodes.with(KONSUL)];
      const back = [...named, "--rollback", "--rollback-cmd", nodes.with(older)];
      const stopWriters = startWriters(cluster.urls, 4, { pauseMs: 40 });

      // Every release lists its voters.
      const dry = await upgrade(["--upgrade-cmd", "{host} {url}", "--dry-run"], { KONSUL_HTTP_ADDR: url });
      for (const [at, one] of cluster.urls.entries()) expect(dry.out).toContain(`node-${at}: 127.0.0.1 ${one}\n`);
      expect([dry.code, dry.problems, done.length]).toEqual([0, "", 0]);
      expect(dry.out).toMatch(/(node-\d) leads[^]*\1: transfers leadership first/);
      const first = await upgrade(up);
      expect([first.code, first.problems]).toEqual([0, ""]);
      expect(done.toSorted()).toEqual(["node-0", "node-1", "node-2"]);
      expect(first.out).toContain(`${done[2]} leads`);
      expect(first.out).toContain("transfers leadership");
      const versions = { cluster_version: 8, next_version: null };
      expect(await untilAllRun(url, KONSUL)).toMatchObject(versions);

      // At the highest cluster version, only the older executable can tell that it fits.
      const refused = await upgrade(back);
      expect([refused.code, done.length]).toEqual([1, 3]);
      expect(refused.problems).toContain("nothing was changed: the cluster is at version 8");
      const backAgain = await upgrade([...back, "--rollback-build", older]);
      expect([backAgain.code, backAgain.problems, done.length]).toEqual([0, "", 6]);
      expect(await untilAllRun(url, older)).toMatchObject(versions);

      const second = await upgrade(up);
      expect([second.code, second.problems, done.length]).toEqual([0, "", 9]);
      await untilAllRun(url, KONSUL);
      const nothing = await konsul(["cluster", "upgrade", "finalize"], { url });
      expect([nothing.code, nothing.problems]).toEqual([0, "Nothing to raise: cluster version 8\n"]);

      const report = await stopWriters();
      nodes.stop();
      process.stderr.write(figureOf(report));
      expect(report.strange).toEqual([]);
      expect(report.written.size).toBeGreaterThan(50);
      expect(await missingOf(report, url)).toEqual([]);
    },
    900_000,
  );

  test("stops at a faulty node, puts the old release back there, and names the remedy", async () => {
    const cluster = await startThreeNodes();
    const nodes = restarting(cluster);
    const { done, stop } = nodes;
    const command = nodes.with(KONSUL);
    const failed = await upgrade([...nodesOf(cluster), "--upgrade-cmd", "exit 7", "--rollback-cmd", command]);
    expect(failed.code).toBe(1);
    expect(failed.problems).toContain("failed to upgrade (the command exited with 7) and was rolled back");
    expect(done).toHaveLength(1);
    const two = await upgrade([...nodesOf(cluster).slice(0, 4), "--upgrade-cmd", command, "--timeout", "1"]);
    expect([two.code, two.problems]).toEqual([1, expect.stringContaining("has 3 voters, but --node names 2")]);
    stop();
  }, 300_000);

  test("stops without a rollback at a server whose data differs, and waits for one that is not compared", async () => {
    const faulty = buildPatched([
      {
        file: "src/fsm/kv/kv-apply.ts",
        line: "const row = { value: command.value, flags: command.flags,",
        broken: "const row = { value: command.value.subarray(1), flags: command.flags,",
      },
    ]);
    const cluster = await startThreeNodes();
    const nodes = restarting(cluster);
    const neverCompared = join(temporaryFolder(), "konsul");
    const wrapper = `#!/bin/bash\nset -o pipefail\n${KONSUL} "$@" | sed '/data_comparison/s/"equal"/"pending"/'\n`;
    writeFileSync(neverCompared, wrapper, { mode: 0o755 });
    const words = [...nodesOf(cluster), "--upgrade-cmd", nodes.with(KONSUL), "--timeout", "15"];
    const waited = await upgrade(words, { KONSUL: neverCompared });
    expect([waited.code, waited.problems]).toEqual([1, expect.stringContaining("its data has not been compared")]);
    expect(nodes.done).toHaveLength(1);

    await untilPut(cluster.leader.url, "key");
    const commands = ["--upgrade-cmd", nodes.with(faulty), "--rollback-cmd", nodes.with(KONSUL)];
    const stopped = await upgrade([...nodesOf(cluster), ...commands]);
    expect([stopped.code, stopped.problems]).toEqual([1, expect.stringContaining("have different data. Nothing was")]);
    expect(nodes.done).toHaveLength(2);
    const at = Number(nodes.done[1].at(-1));
    expect(await nodes.agents[at].child.exited).toBe(1);
    await untilPut(cluster.leader.url, "after");

    // The manual's way to start it anyway, when the quorum needs it.
    await nodes.agents.find((agent, other) => other !== at && agent !== cluster.leader).end("SIGKILL");
    rmSync(join(cluster.folderOf(at), "raft", "diverged"));
    await cluster.restart(at, faulty);
    await untilPut(cluster.leader.url, "again");
  }, 600_000);

  test("stops at a node that was not restarted, and remarks on an unchanged build", async () => {
    const cluster = await startThreeNodes();
    const { with: restartWith, done, stop: endWatch } = restarting(cluster);
    const named = nodesOf(cluster);
    for (const words of [
      // The previous build may be older than a release that still runs.
      ["--upgrade-cmd", "true", "--rollback-cmd", restartWith(KONSUL)],
      ["--rollback", "--rollback-cmd", "true", "--rollback-build", KONSUL],
    ]) {
      const idle = await upgrade([...named, ...words, "--timeout", "2"]);
      expect([idle.code, done]).toEqual([1, []]);
      expect(idle.problems).toMatch(/node-\d: it was not restarted/);
      expect(idle.out).not.toContain("back, caught up");
    }
    const noWayBack = await upgrade([...named, "--upgrade-cmd", "exit 7", "--rollback-cmd", "true", "--timeout", "2"]);
    expect([noWayBack.code, noWayBack.problems]).toEqual([
      1,
      expect.stringContaining("after the rollback it was not restarted"),
    ]);

    const same = await upgrade([...named, "--upgrade-cmd", restartWith(KONSUL)]);
    expect([same.code, done.length]).toEqual([0, 3]);
    const { version, commit } = Object(JSON.parse((await konsul(["version", "--json"])).out));
    const remark = `runs the same build as before: ${version}, commit ${commit}`;
    expect(same.problems.trim().split("\n")).toEqual(done.map((id) => `rolling-upgrade: ${id}: ${remark}`));
    endWatch();
  }, 600_000);

  test.if(requires(RELEASE_HISTORY))(
    "fails, and so does finalize, if the command leaves servers with the old release",
    async () => {
      const older = buildReleased(RELEASES[1]);
      const cluster = await startThreeNodes([], undefined, older);
      const nodes = restarting(cluster);
      const partly = `if [ {id} = node-0 ]; then ${nodes.with(KONSUL)}; else ${nodes.with(older)}; fi`;
      const failure = { code: 1, problems: expect.stringMatching(/different releases: .* runs 1\.1\.0/) };
      expect(await upgrade([...nodesOf(cluster), "--upgrade-cmd", partly])).toMatchObject(failure);
      const finalize = async () => konsul(["cluster", "upgrade", "finalize"], { url: cluster.urls[1] });
      expect(await finalize()).toMatchObject(failure);
      expect((await upgrade([...nodesOf(cluster), "--upgrade-cmd", nodes.with(KONSUL)])).code).toBe(0);
      expect([(await finalize()).code, (await finalize()).code]).toEqual([0, 0]);
    },
    600_000,
  );

  test("touches nothing while a node is away, and explains a wrong call", async () => {
    const cluster = await startThreeNodes();
    await cluster.followers[0].end("SIGKILL");
    const away = await upgrade([...nodesOf(cluster), "--upgrade-cmd", "exit 9", "--timeout", "1"]);
    expect([away.code, away.problems]).toEqual([1, expect.stringContaining("nothing was changed: node-")]);
    for (const [words, why] of [
      [[], "--node is missing"],
      [["--node", "x"], 'ID=URL: got "x"'],
      [["--node", "a=http://b"], "--upgrade-cmd is missing"],
      [["--node", "a=http://b", "--rollback"], "needs --rollback-cmd"],
      [["--nodes"], "unknown option --nodes"],
      [["--timeout", "soon"], "number of seconds"],
    ] as const) {
      const wrong = await upgrade(words);
      expect([wrong.code, wrong.problems]).toEqual([2, expect.stringContaining(why)]);
    }
    expect((await upgrade(["--help"])).out).toContain("Usage: konsul-rolling-upgrade");
  }, 300_000);
});
