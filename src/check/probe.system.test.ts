import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../test/requires.ts";
import { until } from "../../test/until.ts";
import { checkDefinition } from "../fsm/index.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { createProbe } from "./probe.ts";

test("a check fails if the system's resolver does not know its host", async () => {
  const probe = createProbe({ networks: new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]), runsScripts: false });
  expect(
    await probe(checkDefinition({ kind: "tcp", target: "no-such-host.invalid:1", timeoutMs: 50_000 })),
  ).toMatchObject({
    status: "critical",
    output: "no-such-host.invalid:1: this name has no address",
  });
});

test.if(requires("linux", "setsid"))("a script leaves no descriptor open, however it ends", async () => {
  const probe = createProbe({ networks: new AllowedNetworks([]), runsScripts: true });
  const run = async (timeoutMs: number, ...args: string[]) =>
    (await probe(checkDefinition({ kind: "script", args, timeoutMs }))).status;
  const pipes = () =>
    Bun.spawnSync(["ls", "-l", `/proc/${process.pid}/fd`])
      .stdout.toString()
      .split("pipe:").length;
  const before = pipes();
  expect([
    await run(50_000, "sh", "-ec", "echo a > /dev/stdout; head -c 3000000 /dev/zero > /dev/stderr"),
    await run(50_000, "/no/such/program"),
    // The daemon outlives the kill, and holds the pipes until they are closed.
    await run(300, "sh", "-c", "setsid sh -c 'while echo; do sleep 1; done' & sleep 600"),
  ]).toEqual(["passing", "critical", "critical"]);
  await until("the pipes are closed", () => pipes() <= before);
});

test.if(requires("prlimit"))("a check is reported as not run if this server can open no more files", () => {
  const program = join(import.meta.dir, "testing", "probe-without-files.ts");
  const { stdout, stderr } = Bun.spawnSync(["prlimit", "--nofile=256", process.execPath, program]);
  expect([String(stdout), String(stderr)]).toEqual(["not-run: this server can open no more files\n".repeat(3), ""]);
});
