// The runtime's options are no stable interface. If a test fails after an upgrade of Bun, see ADR 12.
import { afterEach, describe, expect, test } from "bun:test";
import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FOR_STRICT_OVERCOMMIT, RUNTIME_OPTIONS } from "../../../src/cli/runtime-options.ts";
import { availableMemoryBytes } from "../../../src/config/index.ts";
import { defaultBuild } from "../../executable.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, KONSUL, startAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { createMemoryCap } from "../overload/memory-cap.ts";

afterEach(cleanUp);

const DEV = ["--dev", "--dns-port=0"];
const OPTION = `BUN_JSC_smallHeapSize=${RUNTIME_OPTIONS["BUN_JSC_smallHeapSize"]}`;

const ofProcess = (pid, file) => readFileSync(`/proc/${pid}/${file}`, "latin1").slice(0, -1).split("\0");

/** In the script, `$0` is the executable, and `$@` its arguments. */
const startByShell = async (script, executable = KONSUL) =>
  startAgent(DEV, {}, { isReadyAwaited: true, executable, inside: ["sh", "-c", script] });

test.each([1, 64])("on a host with %d GiB, the options pace the collector", (gib) => {
  const env = { ...RUNTIME_OPTIONS, BUN_JSC_useConcurrentGC: "0", BUN_JSC_forceRAMSize: String(gib * 2 ** 30) };
  const { stdout, stderr } = Bun.spawnSync([process.execPath, join(import.meta.dir, "collector-pace.ts")], { env });
  expect(stderr.toString()).toBe("");
  const { noState, smallState, largeState } = JSON.parse(stdout.toString());
  expect(noState).toBeWithin(24, 48);
  expect(smallState).toBeWithin(75, 130);
  expect(largeState).toBeWithin(185, 245);
});

test("with the options, compiled code survives a pause", () => {
  const keptShare = (options) => {
    const env = { ...options, BUN_JSC_useEagerCodeBlockJettisonTiming: "1", BUN_JSC_useConcurrentJIT: "0" };
    return Number(Bun.spawnSync([process.execPath, join(import.meta.dir, "compiled-code.ts")], { env }).stdout);
  };
  expect(keptShare({})).toBeLessThan(0.5);
  expect(keptShare(RUNTIME_OPTIONS)).toBeGreaterThanOrEqual(1);
});

describe.if(requires("linux"))("on Linux", () => {
  test("the allocator knows its options", () => {
    const env = { ...RUNTIME_OPTIONS, MIMALLOC_VERBOSE: "1" };
    const report = Bun.spawnSync([process.execPath, "-e", "0"], { env }).stderr.toString();
    for (const [name, value] of Object.entries(RUNTIME_OPTIONS).filter(([one]) => one.startsWith("MIMALLOC_")))
      expect(report).toContain(`option '${name.replace("MIMALLOC_", "").toLowerCase()}': ${value}\n`);
  });

  test("consul agent keeps its name and the operator's options, and a script check inherits only those", async () => {
    const [executable, [port, peers]] = [join(temporaryFolder(), "consul"), freePorts(2)];
    symlinkSync(KONSUL, executable);
    const flags = ["-dev", "-dns-port=0", "-enable-script-checks", `-http-port=${port}`, `-server-port=${peers}`];
    const inside = ["env", "-i", `PATH=${process.env["PATH"]}`, "MIMALLOC_PURGE_DELAY=77"];
    const { child } = await startAgent(flags, {}, { isReadyAwaited: false, executable, inside });
    const url = `http://127.0.0.1:${port}/v1/agent`;
    const init = { method: "PUT", body: JSON.stringify({ Name: "env", Args: ["env"], Interval: "1s" }) };
    await until("a check is registered", async () => (await fetch(`${url}/check/register`, init).catch(() => ({}))).ok);
    const output = async () => (await (await fetch(`${url}/checks`)).json()).env?.Output;
    const inherited = await until("the check has run", output, { is: (text) => text?.includes("PATH=") });
    expect(inherited.match(/\w*(?:BUN|MIMALLOC|KONSUL)\w*=\S*/g)).toEqual(["MIMALLOC_PURGE_DELAY=77"]);
    expect(ofProcess(child.pid, "environ")).toContainValues([OPTION, "MIMALLOC_PURGE_DELAY=77"]);
    expect(ofProcess(child.pid, "comm")).toEqual(["consul"]);
    expect(ofProcess(child.pid, "cmdline")).toEqual([executable, "agent", ...flags]);
  });

  test("an agent keeps its descriptors and the bytes of its variables, also with a flag before the command", async () => {
    const script = `exec env RAW="$(printf '\\377')" "$0" --no-color "$@" --config /dev/fd/7 7<<END\ndatacenter: piped\nEND`;
    const { child, url } = await startByShell(script);
    expect(await (await fetch(`${url}/v1/catalog/datacenters`)).json()).toEqual(["piped"]);
    expect(ofProcess(child.pid, "environ")).toContainValues([OPTION, "RAW=\u00FF"]);
  });

  test.if(requires(defaultBuild()))("an agent that cannot start itself again runs without the options", async () => {
    const [copy, preload] = ["konsul", "preload.js"].map((name) => join(temporaryFolder(), name));
    copyFileSync(KONSUL, copy);
    writeFileSync(preload, `require("node:fs").chmodSync("${copy}", 0o600);`);
    const agent = await startByShell(`BUN_OPTIONS=--preload=${preload} exec "$0" "$@"`, copy);
    expect(ofProcess(agent.child.pid, "environ")).not.toContain(OPTION);
    expect(await agent.end("SIGTERM")).toBe(0);
  });

  test.each([
    [0.5, "BUN_JSC_gcMaxHeapSize=16000000"],
    [6, "BUN_JSC_gcMaxHeapSize=32000000"],
  ])("under a memory limit of %d GiB, an agent has %s", async (gib, option) => {
    if (!requires([`${gib} GiB of memory`, availableMemoryBytes(0) >= gib * 2 ** 30])) return;
    const cap = createMemoryCap(gib * 2 ** 30, 1);
    if (!requires(["a writable control group", cap !== undefined])) return;
    try {
      const { child } = await startAgent(DEV, {}, { isReadyAwaited: true, executable: cap.executable });
      expect(ofProcess(child.pid, "environ")).toContain(option);
    } finally {
      await cleanUp();
      cap.remove();
    }
  });

  test.if(requires("tini"))("under tini, an agent has the options, and stops gracefully", async () => {
    const agent = await startByShell(`exec tini -s -p SIGTERM -- sh -c 'echo "pid $$" >&2; exec "$0" "$@"' "$0" "$@"`);
    const environment = ofProcess(/^pid (\d+)/.exec(agent.log())[1], "environ");
    expect(await agent.end("SIGTERM")).toBe(0);
    expect(environment).toContain(OPTION);
  });
});

describe.if(requires("linux", "permission to mount"))("with a setting of overcommit", () => {
  const [STRUCTURES, CODE] = Object.keys(FOR_STRICT_OVERCOMMIT);
  const reservationsIn = (variables) => variables.filter((one) => one.split("=")[0] in FOR_STRICT_OVERCOMMIT);

  /** Only the agent sees the mode, as the kernel's own setting would affect the whole machine. */
  async function startUnder(mode, environment = {}) {
    const file = join(temporaryFolder(), "mode");
    writeFileSync(file, `${mode}\n`);
    const script = `mount --bind ${file} /proc/sys/vm/overcommit_memory && exec "$0" "$@"`;
    const inside = ["unshare", "--mount", "sh", "-c", script];
    const agent = await startAgent([...DEV, "--checks-scripts"], environment, { isReadyAwaited: true, inside });
    return { ...agent, reservations: reservationsIn(ofProcess(agent.child.pid, "environ")) };
  }

  test.each([0, 1])("in mode %d, an agent keeps the runtime's reservations", async (mode) => {
    expect((await startUnder(mode)).reservations).toEqual([]);
  });

  test("in the strict mode, the kernel charges an agent at most 700 MiB", async () => {
    const { child } = await startUnder(2);
    const mappings = readFileSync(`/proc/${child.pid}/smaps`, "utf8").matchAll(/^Size: +(\d+)[^]*?^VmFlags:(.*)/gm);
    // Without strict overcommit, a private writable mapping with MAP_NORESERVE has "nr" instead of "ac".
    const isCharged = (flags) => / ac /.test(flags) || (/ wr .* nr /.test(flags) && !/ sh /.test(flags));
    const chargedKib = mappings.reduce((sum, [, size, flags]) => sum + (isCharged(flags) ? Number(size) : 0), 0);
    expect(chargedKib / 1024).toBeWithin(100, 700);
  });

  test("in the strict mode, the operator's variable wins, and a script check inherits only that", async () => {
    const own = `${CODE}=67108864`;
    const { url, reservations } = await startUnder(2, { [CODE]: "67108864" });
    expect(reservations.toSorted()).toEqual([own, `${STRUCTURES}=${FOR_STRICT_OVERCOMMIT[STRUCTURES]}`]);
    const body = JSON.stringify({ Name: "env", Args: ["env"], Interval: "1s" });
    await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body });
    const output = async () => (await (await fetch(`${url}/v1/agent/checks`)).json()).env?.Output;
    const inherited = await until("the check has run", output, { is: (text) => text?.includes("PATH=") });
    expect(reservationsIn(inherited.split(/\s/))).toEqual([own]);
  });
});

test("the manual gives the variables for strict overcommit", () => {
  const page = readFileSync(join(import.meta.dir, "../../../docs/reference/memory.md"), "utf8");
  for (const [name, value] of Object.entries(FOR_STRICT_OVERCOMMIT)) expect(page).toContain(`${name}=${value}\n`);
});

test("every Bun.spawn of an agent names its environment, as the default still has the removed variables", () => {
  const source = join(import.meta.dir, "../../../src");
  const calls = [...new Bun.Glob("**/*.ts").scanSync(source)]
    .filter((file) => !/\.test\.ts$|^cli\/(?!consul\/|agent\.ts)/.test(file))
    .flatMap((file) => readFileSync(join(source, file), "utf8").match(/Bun\.spawn\([^;]*/g) ?? []);
  expect(calls).not.toBeEmpty();
  expect(calls.filter((call) => !/\benv\b/.test(call))).toEqual([]);
});

test("limits.memory_bytes replaces the detected memory", async () => {
  const agent = await startAgent([`--data-dir=${temporaryFolder()}`, "--dns-port=0", "--limit-memory-bytes=512MiB"]);
  expect(agent.log()).toContain("memory_bytes=536870912 max_state_bytes=89478485");
  const metrics = await (await fetch(`${agent.url}/metrics`)).text();
  expect(metrics).toContain('konsul_budget_limit{resource="buffered_bytes"} 33554432');
});
