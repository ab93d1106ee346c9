// The package of `scripts/release client`, installed outside the checkout, under each runtime.
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder, tracked, type AgentProcess } from "../agent-process.ts";
import { startThreeNodes } from "../three-nodes.ts";

const ROOT = join(import.meta.dir, "..", "..", "..");
const TSC = [process.execPath, join(ROOT, "node_modules", ".bin", "tsc")];
const RUNTIMES = { node: ["node"], bun: [process.execPath], deno: ["deno", "run", "--allow-net", "--allow-env"] };
const project = temporaryFolder("konsul-client");
let single: AgentProcess;

function run(command: readonly string[]): string {
  const { exitCode, stdout, stderr } = Bun.spawnSync([...command], { cwd: project });
  expect(exitCode, `${stdout.toString()}${stderr.toString()}`).toBe(0);
  return stdout.toString();
}

/** Starts a program in the project. `lines` grows with what it prints. */
function start(command: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  const env = { PATH: process.env["PATH"], HOME: project, ...environment };
  const child = tracked(Bun.spawn([...command], { cwd: project, env, stdout: "pipe", stderr: "pipe" }));
  const lines: any[] = [];
  const read = async (): Promise<void> => {
    let rest = "";
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      const parts = (rest + text).split("\n");
      rest = parts.pop() ?? "";
      lines.push(...parts.map((line) => JSON.parse(line)));
    }
  };
  const ended = Promise.all([child.exited, new Response(child.stderr).text(), read()]);
  return { child, lines, ended: ended.then(([code, problems]) => ({ code, problems })) };
}

beforeAll(async () => {
  const file = run([join(ROOT, "scripts", "release"), "client"]).trim();
  writeFileSync(join(project, "package.json"), '{"type": "module"}');
  run([process.execPath, "add", join(ROOT, "dist", "release", file)]);
  copyFileSync(join(import.meta.dir, "candidate.mjs"), join(project, "candidate.mjs"));

  // The example's watch never ends, so the lines after it run in a second program without it.
  single = await startAgent(["--dev", "--dns-port=0"]);
  const example = readFileSync(join(import.meta.dir, "example.ts.txt"), "utf8").replace(
    "http://127.0.0.1:8888",
    single.url,
  );
  const functions = `
    function apply(entries: Map<string, { value: string }>) {
      console.log(JSON.stringify([entry?.value, entries.get("app/colour")?.value]));
    }
    async function work(signal: AbortSignal, fencingToken: number) {
      console.log(JSON.stringify([signal.aborted, fencingToken > 0, await konsul.services.instances(web.name)]));
    }`;
  writeFileSync(join(project, "whole.ts"), example + functions);
  writeFileSync(join(project, "rest.ts"), example.replace(/^for await.*$/m, "") + functions);
  // This checks the declarations, with no types but those of the web.
  run([...TSC, "--strict", "--target", "esnext", "--module", "nodenext", "--outDir", "out", "whole.ts", "rest.ts"]);
});
afterAll(cleanUp);

test.if(requires("node"))("a CommonJS program compiles, and runs where require loads no ES module, as in Jest", () => {
  const program = `import { Konsul } from "konsul-client";
    new Konsul({ addresses: ["${single.url}"] }).withLock("commonjs", {}, () => console.log("held"));`;
  writeFileSync(join(project, "old.cts"), program);
  run([...TSC, "--strict", "--target", "es2022", "--module", "node16", "--outDir", "out", "old.cts"]);
  expect(run(["node", "--no-experimental-require-module", "out/old.cjs"])).toBe("held\n");
});

describe.each(Object.entries(RUNTIMES))("%s", (name, runtime) => {
  const isInstalled = requires(runtime[0]);

  test.if(isInstalled)("the introductory example works, and the process ends by itself", async () => {
    const pathOf = (program: string): string => (name === "node" ? `out/${program}.js` : `${program}.ts`);
    const watching = start([...runtime, pathOf("whole")]);
    await until("it has the first state", () => watching.lines, { equals: [["blue", "blue"]] });
    await konsul(["kv", "put", "app/colour", "green"], { url: single.url });
    await until("it has the change", () => watching.lines[1], { equals: ["blue", "green"] });
    watching.child.kill();

    const rest = start([...runtime, pathOf("rest")]);
    expect(await rest.ended).toEqual({ code: 0, problems: "" });
    expect(rest.lines).toMatchObject([[false, true, [{ id: "web-1", address: "10.0.0.5", port: 80 }]]]);
    expect((await fetch(`${single.url}/services/web`)).status).toBe(404);
  });

  test.if(isInstalled)("three candidates never lead at the same time, and miss nothing, under faults", async () => {
    const cluster = await startThreeNodes();
    const url = cluster.urls.join(",");
    const command = async (...words: string[]): Promise<string> => {
      const { code, out, problems } = await konsul([...words, "--timeout=60s"], { url });
      expect(code, problems).toBe(0);
      return out;
    };
    const backup = join(temporaryFolder(), "backup");
    await command("kv", "put", "app/a", "backup");
    await command("kv", "put", "app/b", "backup");
    await command("snapshot", "save", backup);

    // Each begins at another server.
    const candidates = [0, 1, 2].map((at) => {
      const addresses = [...cluster.urls.slice(at), ...cluster.urls.slice(0, at)].join(",");
      return start([...runtime, "candidate.mjs"], { CANDIDATE: `c${at}`, KONSUL_HTTP_ADDR: addresses });
    });
    type Candidate = (typeof candidates)[number];
    const last = ({ lines }: Candidate, field: string) => lines.findLast((line) => field in line)?.[field];
    const ticks = () => candidates.flatMap(({ lines }) => lines.filter((line) => "time" in line));
    const highestToken = () => Math.max(0, ...candidates.map((one) => last(one, "fencingToken") ?? 0));
    const untilLeader = async (above: number) =>
      until("a candidate leads", () =>
        candidates.find((one) => last(one, "fencingToken") > above && last(one, "time") > Date.now() - 500),
      );
    const untilAll = async (what: string, is: (one: Candidate, at: number) => boolean) =>
      until(what, async () => {
        for (const { child, ended } of candidates) if (child.exitCode !== null) throw new Error((await ended).problems);
        return candidates.every(is);
      });
    const untilSeen = async (value: string) => untilAll(`all see ${value}`, (one) => last(one, "a") === value);
    await untilAll("all have written", (one) => last(one, "count") > 1);
    await untilLeader(0);

    // The Raft leader is killed amid writes. Each of them is applied once.
    await cluster.leader.end("SIGKILL");
    const counts = candidates.map((one) => last(one, "count"));
    await untilAll("all write again", (one, at) => last(one, "count") > counts[at] + 2);
    for (const { child } of candidates) child.kill("SIGUSR2");
    await untilAll("all have stopped writing", (one) => last(one, "hasWritten"));
    const acknowledged = candidates.reduce((sum, one) => sum + last(one, "count"), 0);
    expect(Number(await command("kv", "get", "count", "--consistent"))).toBe(acknowledged);
    await untilSeen(await command("kv", "get", "app/a", "--consistent"));
    const killed = cluster.nodes.indexOf(cluster.leader);
    const servers = cluster.nodes.with(killed, await cluster.restart(killed));

    // The holder is frozen until another one leads.
    const frozen = await untilLeader(0);
    frozen.child.kill("SIGSTOP");
    await until("another one leads", () => highestToken() > last(frozen, "fencingToken"));
    const term = last(frozen, "fencingToken");
    frozen.child.kill("SIGCONT");
    await until("it has stepped down", () => last(frozen, "steppedDown") >= term);

    // The backup has no session, no instance and the first values.
    const beforeRestore = highestToken();
    await command("snapshot", "restore", backup, "--yes");
    await untilSeen("backup");
    await untilLeader(beforeRestore);
    const healthy = async () => Object(await (await fetch(`${cluster.urls[0]}/services/candidate?passing`)).json());
    await until("all are registered again", async () => (await healthy()).instances?.length, { equals: 3 });

    // The Raft leader hangs, and its connections stay open.
    const hanging = servers[Number(/node-(\d)/.exec(await command("cluster", "leader"))?.[1])];
    hanging.child.kill("SIGSTOP");
    const [other] = servers.filter((server) => server !== hanging);
    const body = JSON.stringify({ operations: ["app/a", "app/b"].map((key) => ({ op: "set", key, value: "end" })) });
    const write = async () => {
      const init = {
        method: "POST",
        body,
        headers: { "content-type": "application/json" },
        signal: AbortSignal.timeout(2000),
      };
      return (await fetch(`${other.url}/kv/txn`, init).catch(() => undefined))?.ok;
    };
    await until("the others take a write", write, { everyMs: 200 });
    await untilSeen("end");
    await untilLeader(0);
    hanging.child.kill("SIGCONT");

    for (const { child } of candidates) child.kill("SIGTERM");
    for (const { ended } of candidates) expect(await ended).toEqual({ code: 0, problems: "" });
    expect((await fetch(`${other.url}/services/candidate?consistent`)).status).toBe(404);
    for (const server of servers) await server.end("SIGKILL");

    const tokens = ticks()
      .toSorted((a, b) => a.time - b.time || a.fencingToken - b.fencingToken)
      .map(({ fencingToken }) => fencingToken);
    expect(tokens.filter((token, at) => token < tokens[at - 1])).toEqual([]);
    expect(new Set(tokens).size).toBeGreaterThanOrEqual(3);
    for (const { lines } of candidates) {
      const states = lines.filter((line) => "index" in line);
      expect(states.filter(({ a, b, index }, at) => a !== b || index <= states[at - 1]?.index)).toEqual([]);
    }
  });
});
