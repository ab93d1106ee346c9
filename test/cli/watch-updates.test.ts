// Neither a command, a timer nor a source that is no longer read holds up a template.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { procFile } from "../../src/cli/processes/process-list.ts";
import { renderFiles } from "../../src/cli/watch/render-files.ts";
import { startCluster, stopAgents, temporaryFolder } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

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
  return { child, cwd, read, untilFile, [Symbol.dispose]: () => child.kill() };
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
  watching.child.kill();
  expect(await new Response(watching.child.stderr).text()).toContain(
    `${hanging} is still running after 5 s: --command-timeout`,
  );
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

test("a change needs no timer, and only the error of a source that is read ends the watch", async () => {
  const waiting = new Map<string, (reply: object) => void>();
  const attempt = async ({ path }) => {
    const key = new URLSearchParams(path.split("?")[1]).get("key");
    return key === null ? {} : new Promise((resolve) => void waiting.set(key, resolve));
  };
  const respond = async (key: string, text: string, status = 200) => {
    waiting.get(key)({ status, bytes: Buffer.from(text), headers: new Headers({ "x-konsul-index": "1" }) });
    for (let step = 0; step < 500; step += 1) await Promise.resolve();
  };
  const client = { in: () => client, transport: { attempt, options: { attemptMs: 1000, timeoutMs: 1000 } } };
  const [input, output] = ["in", "out"].map((name) => join(temporaryFolder(), name));
  writeFileSync(input, '{{ key (print "in/" (key "which")) }}');
  const ended = renderFiles(client, [{ input, output }], { isOnce: false }).catch(String);
  const denial = (message: string) => JSON.stringify({ error: "forbidden", message });
  await respond("in/", denial("never needed"), 403);
  for (const name of ["a", "b"]) {
    await respond("which", name);
    await respond(`in/${name}`, `of ${name}`);
    expect(readFileSync(output, "utf8")).toBe(`of ${name}`);
  }
  await respond("in/a", denial("no longer needed"), 403);
  await respond("in/b", denial("in use"), 403);
  expect(await ended).toContain("in use");
});
