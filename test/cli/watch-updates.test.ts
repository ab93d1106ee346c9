// What a template and its command wait for, and what they do not.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { procFile } from "../../src/cli/processes/process-list.ts";
import { renderFiles } from "../../src/cli/watch/render-files.ts";
import { startCluster, stopAgents, temporaryFolder } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { konsul, startCommand } from "./command.ts";
import { logOf } from "./command-log.ts";

const [{ url, call }] = (await startCluster()).followers;
afterAll(stopAgents);

/** Renders each template to the file with its name. */
function watch(templates: Record<string, readonly [text: string, command?: string]>, flags: readonly string[] = []) {
  const cwd = temporaryFolder();
  const words = Object.entries(templates).flatMap(([name, [text, ...command]]) => {
    writeFileSync(join(cwd, `${name}.in`), text);
    return ["--template", [`${name}.in`, name, ...command].join(":")];
  });
  const child = startCommand(["watch", ...words, ...flags], { url, cwd });
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : undefined);
  const untilFile = async (name: string, text: string | undefined) =>
    until(`${name} is ${text}`, () => [read(name)], { equals: [text] });
  return { child, cwd, read, untilFile, log: logOf(child), [Symbol.dispose]: () => child.kill() };
}

test("a hung command stops no file and no other command, is named, and runs again for what it has missed", async () => {
  await call("PUT /kv/hung", "1");
  const hanging = "cat a >> a.log; until [ -e go ]; do sleep 0.2; done";
  using watching = watch({ a: ['{{ key "hung" }}', hanging], b: ['{{ key "hung" }}', "cp b b.log"] });
  await watching.untilFile("a.log", "1");
  for (const value of ["2", "3"]) {
    await call("PUT /kv/hung", value);
    for (const name of ["a", "b", "b.log"]) await watching.untilFile(name, value);
  }
  expect([watching.read("a.log"), watching.read(".a.reload")]).toEqual(["1", ""]);
  writeFileSync(join(watching.cwd, "go"), "");
  await watching.untilFile(".a.reload", undefined);
  expect(watching.read("a.log")).toBe("13");
  await untilLogged(watching, `${hanging} is still running after 5 s: --command-timeout`);
});

test("with --once, commands run in order, and a failed one is not repeated", async () => {
  using watching = watch({ a: ["", "sleep 0.2; printf a >> log; exit 3"], b: ["", "sleep 1.5; printf b >> log"] }, [
    "--once",
  ]);
  expect([await watching.child.exited, watching.read("log")]).toEqual([3, "ab"]);
});

test.if(requires("linux"))(
  "a command that exceeds its limit is stopped with its children, and has failed",
  async () => {
    const command = "if [ -s pid ]; then touch again; else trap 'exit 0' TERM; sleep 300 & echo $! > pid; wait; fi";
    using watching = watch({ a: ["", command] }, ["--command-timeout", "500ms"]);
    await watching.untilFile("again", "");
    expect(procFile(Number(watching.read("pid")), "stat")).not.toMatch(/\) [^ZX]/);
    for (const [limit, code] of [
      ["50ms", 124],
      ["soon", 2],
    ] as const)
      expect(
        (await konsul(["watch", "--services", "--once", "--command-timeout", limit, "--", "sleep", "300"], { url }))
          .code,
      ).toBe(code);
  },
);

test.if(requires("linux", "setsid"))("a signal reaches a running command, but none of its daemons", async () => {
  const command = "setsid sleep 300 & echo $! > daemon; nohup sleep 300 & echo $! > job; touch known; wait";
  using watching = watch({ a: ["", command] }, ["--once"]);
  await watching.untilFile("known", "");
  watching.child.kill();
  const code = await watching.child.exited;
  const alive = ["daemon", "job"].filter((name) => /\) [^ZX]/.test(procFile(Number(watching.read(name)), "stat")));
  for (const name of alive) process.kill(Number(watching.read(name)), "SIGKILL");
  expect([code, alive, watching.read(".a.reload")]).toEqual([143, ["daemon", "job"], ""]);
});

test("a template watches only what it reads, and a polled source takes a place that has become free", async () => {
  const untilWatchers = async (count: number) =>
    until(
      "the watchers are open",
      async () => Number(/^konsul_watchers (\d+)/m.exec((await call("GET /metrics")).text)?.[1]),
      { equals: count, everyMs: 200 },
    );
  using watching = watch({
    a: ['{{ range loop (keyOrDefault "from" "0" | parseInt) 205 }}{{ keyOrDefault (print "n/" .) "-" }}{{ end }}'],
  });
  await untilWatchers(200);
  await call("PUT /kv/from", "203");
  await watching.untilFile("a", "--");
  await untilWatchers(3);
});

test.each([
  ["malformed", '{{ (key "json" | parseJSON).a }}', "json", '{"a":"ok"}', '{"a":', "a.in, line 1: parseJSON"],
  ["no valid key", '{{ keyOrDefault (key "name") "ok" }}', "name", "none", "x".repeat(5000), "invalid_key"],
  ["no file", '{{ if file (key "path") }}ok{{ end }}', "path", "a.in", "none", "Cannot read none"],
])("a value that is %s holds up only its own file, until it is mended", async (_, ...row) => {
  const [text, key, right, wrong, cause] = row;
  for (const name of [key, "other"]) await call(`PUT /kv/${name}`, right);
  using watching = watch({ a: [text], b: ['{{ key "other" }}'] });
  await watching.untilFile("a", "ok");
  await call(`PUT /kv/${key}`, wrong);
  await untilLogged(watching, new RegExp(`^a stays as it is: .*${cause}`));
  await call("PUT /kv/other", "next");
  await watching.untilFile("b", "next");
  expect(watching.read("a")).toBe("ok");
  await call(`PUT /kv/${key}`, right);
  await untilLogged(watching, "a is up to date again");
  expect(watching.log().trim().split("\n")).toHaveLength(2);
});

test("a source that was rejected is read again", async () => {
  using watching = watch({ a: ['{{ file "late" }}'] });
  await untilLogged(watching, "a stays as it is: Cannot read late");
  writeFileSync(join(watching.cwd, "late"), "here");
  await watching.untilFile("a", "here");
});

test.each([
  ["a malformed value with --once", '{{ key "broken" | parseJSON }}', ["--once"]],
  ["an error that no data can mend", '{{ "x" | parseInt }}', []],
])("%s ends the watch, but only after the command of another file", async (_, text, flags) => {
  await call("PUT /kv/broken", "{");
  using watching = watch({ a: ["new", "sleep 3; touch done"], b: [text] }, flags);
  expect([await watching.child.exited, watching.read("done"), watching.read(".a.reload")]).toEqual([1, "", undefined]);
  await untilLogged(watching, "b.in, line 1: parse");
});

test.if(requires("strace"))("a rendered file is synced to disk before it gets its name", async () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "in"), "text");
  const words = [KONSUL, "watch", "--once", "--template", "in:out", "--http-addr", url];
  await Bun.spawn(["strace", "-fyo", "trace", "-e", "trace=/sync|rename", ...words], { cwd }).exited;
  expect(readFileSync(join(cwd, "trace"), "utf8")).toMatch(/sync\(\d+<.*out\.part.*rename/s);
});

async function settle() {
  for (let step = 0; step < 500; step += 1) await Promise.resolve();
}

/** Renders from an agent whose responses the test gives. No timer can fire between them. */
function scripted(texts: readonly string[], commands: readonly string[] = []) {
  const waiting = new Map<string, (reply: object) => void>();
  /** The keys that are being read from scratch. */
  const fresh = new Set<string>();
  const headers = new Headers({ "x-konsul-index": "1" });
  const [runs, queue] = [[], { end: Promise.resolve() }];
  const attempt = async ({ path, attemptMs }) => {
    const query = new URLSearchParams(path.split("?")[1]);
    if (attemptMs !== undefined && !query.has("index")) fresh.add(query.get("key"));
    if (attemptMs !== undefined) return new Promise((resolve) => void waiting.set(query.get("key"), resolve));
    if (query.has("wait")) await queue.end;
    return { headers };
  };
  const respond = async (key: string, text: string, status = 200) => {
    fresh.delete(key);
    waiting.get(key)({ status, bytes: Buffer.from(text), headers });
    await settle();
  };
  const untilAsked = async (key: string) => until(`${key} is read again`, () => fresh.has(key));
  const client = { in: () => client, transport: { attempt, options: { attemptMs: 1000, timeoutMs: 1000 } } };
  const targets = texts.map((text, at) => {
    const [input, output] = ["in", "out"].map((name) => join(temporaryFolder(), name));
    writeFileSync(input, text);
    writeFileSync(output, "");
    return { input, output, command: commands[at] };
  });
  const read = () => targets.map(({ output }) => readFileSync(output, "utf8")).join();
  const ends = [];
  const run = async ([, , command]) => {
    runs.push(command === "reload" ? read() : `${command} ${read()}`);
    if (command === "slow") await new Promise((resolve) => void ends.push(resolve));
    return 0;
  };
  const untilRuns = async (...equals: string[]) => until("the commands have run", () => runs, { equals });
  const endSlow = async () => {
    ends.shift()();
    await settle();
  };
  const ended = renderFiles(client, targets, { isOnce: false, run }).catch(String);
  return { respond, untilAsked, read, runs, untilRuns, endSlow, targets, queue, ended };
}

const [KEY_A, KEY_B] = ['{{ key "a" }}', '{{ key "b" }}'];

test("a running command keeps all its files, while other files are updated", async () => {
  const { respond, read, untilRuns, endSlow } = scripted([KEY_A, KEY_B, KEY_A], ["slow", "slow"]);
  for (const value of ["1", "2"]) for (const key of ["a", "b"]) await respond(key, value);
  await untilRuns("slow 1,1,1");
  await respond("b", "1");
  expect(read()).toBe("1,1,2");
  await endSlow();
  await untilRuns("slow 1,1,1", "slow 2,1,2");
});

test("no command overtakes an earlier one with a change, and constant changes starve none", async () => {
  const { respond, untilRuns, endSlow } = scripted([KEY_A, KEY_A, KEY_B], ["slow", "second", "third"]);
  for (const key of ["a", "b"]) await respond(key, "1");
  await respond("a", "2");
  await endSlow();
  await untilRuns("slow 1,1,1", "slow 2,2,1");
  await respond("a", "3");
  await endSlow();
  const runs = ["slow 1,1,1", "slow 2,2,1", "second 3,3,1", "third 3,3,1", "slow 3,3,1"];
  await untilRuns(...runs);
  await endSlow();
  await untilRuns(...runs, "second 3,3,1");
});

test("a file that has waited for its command ends the watch if it cannot be written", async () => {
  const { respond, endSlow, targets, ended } = scripted([KEY_A], ["slow"]);
  for (const value of ["1", "2"]) await respond("a", value);
  rmSync(targets[0].output);
  mkdirSync(targets[0].output);
  await endSlow();
  expect(await ended).toContain("Cannot write");
});

test("a shared command finds all its files at the start, and a burst causes one more run", async () => {
  const { respond, read, runs } = scripted(['{{ key "a" }}', '{{ key "b" }}'], ["reload", "reload"]);
  for (const key of ["a", "b"]) await respond(key, "1");
  for (const value of ["2", "3", "4"]) await respond("a", value);
  expect([read(), runs]).toEqual(["4,1", ["1,1"]]);
  await until("the command runs again", () => runs, { equals: ["1,1", "4,1"] });
});

test("a transaction is rendered whole, although other clients' responses come between its keys", async () => {
  const { respond, read, queue } = scripted(['{{ key "a" }}{{ key "b" }}']);
  for (const key of ["a", "b"]) await respond(key, "1");
  const { promise, resolve } = Promise.withResolvers<void>();
  queue.end = promise;
  await respond("a", "2");
  expect(read()).toBe("11");
  await respond("b", "2");
  resolve();
  await settle();
  expect(read()).toBe("22");
});

test("a change needs no timer, and only the error of a source that is read ends the watch", async () => {
  const { respond, read, ended } = scripted(['{{ key (print "in/" (key "which")) }}']);
  const denial = (message: string) => JSON.stringify({ error: "forbidden", message });
  await respond("in/", denial("never needed"), 403);
  for (const name of ["a", "b"]) {
    await respond("which", name);
    await respond(`in/${name}`, `of ${name}`);
    expect(read()).toBe(`of ${name}`);
  }
  await respond("in/a", denial("no longer needed"), 403);
  await respond("in/b", denial("in use"), 403);
  expect(await ended).toContain("in use");
});

test("a failure ends nothing if the data that led to it is outdated, however often that happens", async () => {
  const { respond, untilAsked, read } = scripted(['{{ key (print "in/" (key "which")) | parseInt }}']);
  await respond("which", "0");
  for (const at of [0, 1, 2, 3]) {
    await untilAsked(`in/${at}`);
    await respond(`in/${at}`, String(at));
    await until("the file is rendered", read, { equals: String(at) });
    await (at % 2 === 0 ? respond(`in/${at}`, '{"error":"forbidden"}', 403) : respond(`in/${at}`, "retired"));
    expect(read()).toBe(String(at));
    await respond("which", String(at + 1));
  }
});
