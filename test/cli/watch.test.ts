import { chmodSync, chownSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { mountSmall } from "../storage/small-disk.ts";
import { until, untilLogged } from "../until.ts";
import { logOf } from "./command-log.ts";
import { konsul, startCommand } from "./command.ts";

afterEach(stopAgents);

const contentOf = (file: string): string => (existsSync(file) ? readFileSync(file, "utf8") : "");

test("watch runs its command with the present value, and again after each change, over a restart of the agent", async () => {
  const data = { data_dir: temporaryFolder() };
  const agent = await startAgent(data);
  await agent.call("PUT /kv/app/config", "blue");
  const file = join(temporaryFolder(), "seen");
  const watching = startCommand(["watch", "--key", "app/config", "--", "sh", "-c", `cat >> ${file}; echo >> ${file}`], {
    url: agent.url,
  });
  await until("the command has run", () => contentOf(file) === "blue\n");
  await agent.call("PUT /kv/app/config", "green");
  await until("the command has run again", () => contentOf(file) === "blue\ngreen\n");
  await agent.call("PUT /kv/other", "x");
  await agent.stop();
  const again = await startAgent({ ...data, port: Number(new URL(agent.url).port) });
  await again.call("PUT /kv/app/config", "red");
  await until("the command has run after the restart", () => contentOf(file) === "blue\ngreen\nred\n");
  watching.kill("SIGTERM");
  await watching.exited;
});

test("watch gives an empty list for a service without instances, at its start too", async () => {
  const { url, call } = await startAgent();
  const file = join(temporaryFolder(), "seen");
  const watching = startCommand(["watch", "--service", "pg", "--", "sh", "-c", `cat >> ${file}; echo >> ${file}`], {
    url,
  });
  const runs = () =>
    contentOf(file)
      .split("\n")
      .slice(0, -1)
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  await until("the command has run without an instance", () => runs().length === 1);
  await call("PUT /register", { name: "pg", address: "10.0.0.1", port: 5432 });
  await until("the command has run", () => runs().length === 2);
  await call("DELETE /deregister/pg");
  await until("the command has run again", () => runs().length === 3);
  const empty = { name: "pg", instances: [] };
  expect(runs()).toMatchObject([empty, { instances: [{ address: "10.0.0.1" }] }, empty]);
  watching.kill("SIGTERM");
  await watching.exited;
});

test("watch ends at a SIGTERM that comes together with the end of its command", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/a", "1");
  // The signal is sent and the command ends while konsul stands still, so konsul learns of both at once.
  const script = "kill -STOP $PPID; kill -TERM $PPID; (sleep 0.3; kill -CONT $PPID) &";
  const watching = startCommand(["watch", "--key", "a", "--", "sh", "-c", script], { url });
  const hasEnded = await Promise.race([watching.exited.then(() => true), Bun.sleep(20_000).then(() => false)]);
  watching.kill("SIGKILL");
  expect(hasEnded).toBe(true);
});

test("watch --once gives the data of a prefix, a service and all services, and the command's exit code", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/app/a", "1");
  await call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
  const once = async (...words: readonly string[]) => konsul(["watch", "--once", ...words], { url });
  expect((await once("--prefix", "app/")).out).toBe('{"key":"app/a","value":"1","flags":0}\n');
  const operations = Array.from({ length: 100 }, (_, at) => ({ op: "set", key: `many/${at}`, value: "" }));
  for (let at = 0; at < 101; at += 1)
    await call("POST /kv/txn", { operations: operations.map((one) => ({ ...one, key: `${one.key}/${at}` })) });
  expect((await once("--prefix", "many/")).out.trim().split("\n")).toHaveLength(10_100);
  expect(JSON.parse((await once("--service", "web", "--passing")).out).instances).toHaveLength(1);
  expect(JSON.parse((await once("--services", "--", "cat")).out).services).toHaveLength(1);
  expect((await once("--key", "app/a", "--", "sh", "-c", "exit 7")).code).toBe(7);
  expect((await once()).code).toBe(2);
});

test("watch --template makes a file when all that it needs is there, and runs its command only when the file changes", async () => {
  const { url, call } = await startAgent();
  const folder = temporaryFolder();
  const [input, output, log] = ["in.tmpl", "out.conf", "log"].map((name) => join(folder, name));
  writeFileSync(
    input,
    'name {{ key "app/name" }}\n{{ range service "web" }}server {{ .Address }}:{{ .Port }}\n{{ end }}',
  );
  const words = ["watch", "--template", `${input}:${output}:echo "new: it changed" >> ${log}`];
  const watching = startCommand(words, { url });
  await call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
  await Bun.sleep(500);
  expect(existsSync(output)).toBe(false);
  await call("PUT /kv/app/name", "shop");
  await until("the reload has run", () => contentOf(log) === "new: it changed\n");
  expect(contentOf(output)).toBe("name shop\nserver 127.10.0.1:80\n");
  await call("PUT /register", { name: "web", id: "2", address: "127.10.0.2", port: 80 });
  await until("the reload has run again", () => contentOf(log) === "new: it changed\nnew: it changed\n");
  expect(contentOf(output)).toContain("127.10.0.2");
  // Until then the command counts as not done.
  await until("the marker is removed", () => !existsSync(join(folder, ".out.conf.reload")));
  watching.kill("SIGTERM");
  await watching.exited;
  // The file is up to date already, so the command has no change to report.
  const before = contentOf(log);
  expect((await konsul([...words, "--once"], { url })).code).toBe(0);
  expect(contentOf(log)).toBe(before);
  for (const [wrong, problem] of [
    ["{{ keyy }}", "line 1: function keyy is not defined"],
    [`{{ ${"(".repeat(30_000)} }}`, "nested too deeply"],
  ] as const) {
    writeFileSync(input, wrong);
    expect(await konsul([...words, "--once"], { url })).toMatchObject({
      code: 1,
      problems: expect.stringContaining(problem),
    });
  }
});

test("watch --template runs a command that failed again, also in the next process", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/port", "80");
  const [input, output, log] = ["in", "out", "log"].map((name) => join(temporaryFolder(), name));
  writeFileSync(input, '{{ key "port" }}');
  const render = async (command: string) =>
    konsul(["watch", "--once", "--template", `${input}:${output}:${command}`], { url });
  expect((await render("exit 3")).code).toBe(3);
  expect(contentOf(output)).toBe("80");
  for (let run = 0; run < 2; run += 1) expect((await render(`echo reloaded >> ${log}`)).code).toBe(0);
  expect(contentOf(log)).toBe("reloaded\n");

  await call("PUT /kv/port", "81");
  const command = `cat ${output} >> ${log}; test $(wc -l < ${log}) -gt 1 || { echo >> ${log}; exit 1; }; echo done >> ${log}`;
  const watching = startCommand(["watch", "--template", `${input}:${output}:${command}`], { url });
  await until("the commands have run", () => contentOf(log) === "reloaded\n81\n81done\n");
  watching.kill("SIGTERM");
  await watching.exited;
  expect(readdirSync(dirname(output))).toEqual(["out"]);
});

test("watch --template renders again when a file that it includes has changed, and keeps the text of one that is gone", async () => {
  const { url, call } = await startAgent();
  const folder = temporaryFolder();
  const [input, output, included] = ["in", "out", "motd"].map((name) => join(folder, name));
  writeFileSync(input, `{{ file "${included}" }}{{ keyOrDefault "more" "" }}`);
  writeFileSync(included, Uint8Array.of(0xff, 0x61));
  const watching = startCommand(["watch", "--template", `${input}:${output}`], { url });
  const made = () => (existsSync(output) ? readFileSync(output, "latin1") : "");
  await until("the file is rendered", () => made() === "\xffa");
  writeFileSync(included, "b");
  await until("the file is rendered again", () => made() === "b");
  rmSync(included);
  await call("PUT /kv/more", "c");
  await until("the file is rendered again", () => made() === "bc");
  watching.kill("SIGTERM");
  await watching.exited;
  const problems = (await konsul(["watch", "--once", "--template", `${input}:${output}`], { url })).problems;
  expect(problems).toContain(`Cannot read ${included}`);
});

test("watch --key runs a command that failed again", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/port", "80\n");
  const log = join(temporaryFolder(), "log");
  const watching = startCommand(
    ["watch", "--key", "port", "--", "sh", "-c", `cat >> ${log}; test $(wc -l < ${log}) = 2`],
    { url },
  );
  await until("the command has run twice", () => contentOf(log) === "80\n80\n");
  watching.kill("SIGTERM");
  await watching.exited;
});

test("watch --template runs the command of several files once for all of them", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/port", "80");
  const folder = temporaryFolder();
  const [input, log] = [join(folder, "in"), join(folder, "log")];
  writeFileSync(input, '{{ key "port" }}');
  const templates = ["a", "b", "c"].flatMap((name) => [
    "--template",
    `${input}:${join(folder, name)}:cat ${folder}/[abc] >> ${log}`,
  ]);
  expect((await konsul(["watch", "--once", ...templates], { url })).code).toBe(0);
  expect(contentOf(log)).toBe("808080");
});

test("watch --wait gathers changes until there are none for a while, or until its longer time is over", async () => {
  const { url, call } = await startAgent();
  await call("PUT /kv/port", "0");
  const folder = temporaryFolder();
  const input = join(folder, "in");
  writeFileSync(input, '{{ key "port" }}');
  const watching = ["100ms", "1h", "300ms:600ms"].map((wait, at) =>
    startCommand(["watch", "--wait", wait, "--template", `${input}:${join(folder, `${at}`)}`], { url }),
  );
  const made = () => ["0", "1", "2"].map((name) => contentOf(join(folder, name)));
  await until("the files are rendered", () => made().join() === "0,0,0");
  // Without a pause, only the longer time can end the wait.
  for (let port = 1; made()[2] === "0"; port += 1) await call("PUT /kv/port", String(port));
  await until("the first file has changed", () => made()[0] !== "0");
  expect(made()[1]).toBe("0");
  for (const one of watching) one.kill("SIGTERM");
  await Promise.all(watching.map(async ({ exited }) => exited));
  for (const wrong of ["5", "5s:1s", "1s:2s:3s", ""]) {
    const words = ["watch", "--wait", wrong, "--template", `${input}:${folder}/out`];
    expect([wrong, (await konsul(words, { url })).code]).toEqual([wrong, 2]);
  }
});

const small = mountSmall(1);
afterAll(() => small?.unmount());

test.if(requires(["a small tmpfs", small !== undefined]))(
  "watch --template keeps a file's owner and mode, and on a full disk the whole file, with nothing beside it",
  async () => {
    const { url, call } = await startAgent();
    await call("PUT /kv/text", "new");
    const folder = small?.path ?? "";
    const [input, output] = [join(temporaryFolder(), "in"), join(folder, "out")];
    writeFileSync(input, '{{ key "text" }}');
    writeFileSync(output, "old");
    chownSync(output, 1234, 1234);
    chmodSync(output, 0o640);
    const render = async () => konsul(["watch", "--template", `${input}:${output}`, "--once"], { url });
    expect((await render()).code).toBe(0);
    const { uid, gid, mode } = statSync(output);
    expect([contentOf(output), uid, gid, mode & 0o777]).toEqual(["new", 1234, 1234, 0o640]);

    writeFileSync(join(folder, "ballast"), new Uint8Array(900_000));
    await call("PUT /kv/text", "x".repeat(400_000));
    expect(await render()).toMatchObject({ code: 1, problems: expect.stringContaining("no space left") });
    expect([contentOf(output), readdirSync(folder).toSorted()]).toEqual(["new", ["ballast", "out"]]);
  },
);

test("kv watch says once that its agent is away, and misses no change", async () => {
  const data = { data_dir: temporaryFolder() };
  const agent = await startAgent(data);
  const watching = startCommand(["kv", "watch", "--prefix", "w/"], { url: agent.url });
  const log = logOf(watching);
  let out = "";
  const reading = (async () => {
    for await (const chunk of watching.stdout) out += new TextDecoder().decode(chunk);
  })();
  await until(
    "the watch prints a write",
    async () => {
      if (out === "") await agent.call("PUT /kv/w/a", "1");
      return out;
    },
    { everyMs: 100 },
  );
  await agent.stop();
  await untilLogged({ log }, "Cannot reach the agent");
  const again = await startAgent({ ...data, port: Number(new URL(agent.url).port) });
  await again.call("PUT /kv/w/b", "2");
  await until("the write is printed", () => out.includes("put w/b 2"));
  watching.kill("SIGTERM");
  await reading;
  expect(log().match(/Cannot reach the agent/g)).toHaveLength(1);
});

test("watch --template follows more sources than requests can wait at the same time", async () => {
  const [held, polled] = [new Set<string>(), new Set<string>()];
  const agent = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    fetch: async ({ url }) => {
      const query = new URL(url).searchParams;
      const key = query.get("key") ?? "";
      const isHeld = (query.get("wait") ?? "1ms") !== "1ms";
      if (query.has("wait")) (isHeld ? held : polled).add(key);
      if (isHeld) await new Promise(() => undefined);
      return new Response(polled.has(key) ? "new" : "old", { headers: { "X-Konsul-Index": "7" } });
    },
  });
  const [input, output] = ["in.tmpl", "out"].map((name) => join(temporaryFolder(), name));
  writeFileSync(input, Array.from({ length: 300 }, (_, at) => `{{ key "${at}" }}\n`).join(""));
  const watching = startCommand(["watch", "--template", `${input}:${output}`], { url: agent.url.origin });
  await until("all writes are printed", () => contentOf(output).split("new").length === 101);
  // Between two batches, the command also polls a key for which a request waits.
  expect([held.size, polled.difference(held).size]).toEqual([200, 100]);
  watching.kill("SIGTERM");
  await watching.exited;
  await agent.stop(true);
});
