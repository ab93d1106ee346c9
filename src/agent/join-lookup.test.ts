import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../test/requires.ts";
import { until, untilLines } from "../../test/until.ts";
import { lookUp } from "./join-lookup.ts";

async function run(command, signal = new AbortController().signal) {
  const found = await lookUp({ kind: "exec", command }, { port: 7000, signal });
  return found.ok ? found.value : found.error;
}

test.each([
  [
    String.raw`printf 'b\t10.0.0.1\r\n\n a.b:1 fd00::1 [fd00::2] [fd00::3]:1 b'`,
    ["10.0.0.1:7000", "[fd00::1]:7000", "[fd00::2]:7000", "[fd00::3]:1", "a.b:1", "b:7000"],
  ],
  ["echo a; echo no >&2; echo credentials >&2; exit 3", "exit code 3: no credentials"],
  ["kill -9 $$", "killed by SIGKILL"],
  ["true", "it lists no address"],
  ["(echo denied >&2; false) | cat", "it lists no address: denied"],
  ["echo a '[\"b\"]'", String.raw`it lists "[\"b\"]", which is not HOST or HOST:PORT`],
  ["echo a:70000", 'it lists "a:70000", which is not HOST or HOST:PORT'],
  ["echo exec=true", 'it lists "exec=true", which is not HOST or HOST:PORT'],
  ["seq -f h%g 300", "it lists more than 256 addresses: list only the servers"],
  ["yes a", "it prints more than 64 KiB"],
])("the command %s", async (command, wanted) => {
  expect(await run(command)).toEqual(wanted);
});

test.if(requires("linux"))(
  "a command can open /dev/stdout and /dev/stderr, and only the first lists addresses",
  async () => {
    expect(await run("echo looking > /dev/stderr && echo a > /dev/stdout")).toEqual(["a:7000"]);
  },
);

test.if(requires("linux"))("an aborted command is killed with its children", async () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-join-"));
  const abort = new AbortController();
  const result = run(`sleep 600 & echo $! > ${folder}/pid; wait`, abort.signal);
  const [pid] = await untilLines(join(folder, "pid"));
  abort.abort();
  expect(await result).toBe("killed by SIGKILL");
  // Without an init process, the child stays a zombie.
  const status = `/proc/${pid}/status`;
  await until("the child has ended", async () =>
    /State:\sZ/.test(
      await Bun.file(status)
        .text()
        .catch(() => "State: Z"),
    ),
  );
  rmSync(folder, { recursive: true });
});
