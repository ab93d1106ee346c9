// What a command inherits under each wrapper is compared with what it gets under `env`.
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { defaultBuild, KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { untilLines } from "../until.ts";

const hasTools = requires("linux", "bash", "nohup", [
  "GNU env 8.31",
  Bun.spawnSync(["env", "--ignore-signal=HUP", "true"]).success,
]);

const WRAPPERS = {
  "kv env": "konsul kv env app/ --",
  lock: "konsul lock job-$$ --",
  watch: "konsul watch --key app/a --once --",
  "consul lock": "consul lock -shell=false job-$$",
  "consul watch": "consul watch -type=key -key=app/a -shell=false",
};
const ALL = Object.keys(WRAPPERS);

let agent;
const directory = temporaryFolder();
beforeAll(async () => {
  agent = await startAgent();
  await agent.call("PUT /kv/app/a", "1");
  for (const name of ["konsul", "consul"]) symlinkSync(KONSUL, join(directory, name));
});
afterAll(stopAgents);

function start(script) {
  const env = { PATH: `${directory}:${process.env["PATH"]}`, KONSUL_HTTP_ADDR: agent.url, CONSUL_HTTP_ADDR: agent.url };
  return Bun.spawn(["bash", "-c", script], { env, cwd: directory, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
}

async function run(script) {
  const child = start(script);
  const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  return { out, problems, code: await child.exited };
}

/** Each probe ends with a failure, as only that ends `consul watch`. */
const SIGNALS = "grep -h '^Sig[IB]' /proc/self/status /missing";
const ERROR_MODE = "grep -hs ^flags /proc/self/fdinfo/2 /missing";
const DESCRIPTORS = "ls /proc/self/fd /missing";
/** The limit of file locks is the mark, and the runtime raises the soft limit of open files before Konsul runs. */
const LIMITS = `awk '/^Umask|^Max/ && !/file locks/ { if (/open files/) $4 = ""; print } END { exit 1 }' /proc/self/status /proc/self/limits`;
const VARIABLES = `awk 'BEGIN { for (name in ENVIRON) if (name !~ /^(A|_|(KONSUL|CONSUL)_(LOCK_.*|INDEX))$/) print name, ENVIRON[name] | "sort"; exit 1 }'`;

const CASES = [
  { name: "no ignored signal", before: "exec", probe: SIGNALS },
  { name: "nohup", before: "exec nohup", probe: SIGNALS },
  { name: "ignored signals", before: "exec env --ignore-signal=QUIT,USR1,ALRM,TTOU,CHLD,RTMIN+3", probe: SIGNALS },
  { name: "blocked signals", before: "exec env --block-signal=USR2,WINCH", probe: SIGNALS },
  { name: "systemd's SIGPIPE", before: "trap '' PIPE; SYSTEMD_EXEC_PID=$$ exec", probe: SIGNALS },
  { name: "the SIGPIPE of another service", before: "SYSTEMD_EXEC_PID=1 exec", probe: SIGNALS },
  { name: "no further descriptor", before: "exec", probe: DESCRIPTORS },
  { name: "descriptors", before: "exec 3</dev/null 7</proc/version 900>/dev/null; exec nohup", probe: DESCRIPTORS },
  { name: "the mode of a pipe, after a warning", before: "exec 2> >(cat >/dev/null); A=2 exec", probe: ERROR_MODE },
  { name: "a process substitution", before: "exec", probe: "cat <(echo hi) /missing" },
  { name: "limits", before: "umask 027; ulimit -n 900; ulimit -S -s 4000 -c 5 -f 99999; exec", probe: LIMITS },
  { name: "variables", before: "exec nohup env a.b=c EMPTY= TZ=Asia/Tokyo", probe: VARIABLES },
  { name: "proxy variables", before: "no_proxy=a NO_PROXY=b exec", probe: VARIABLES },
  { name: "no JIT", before: "BUN_JSC_useJIT=0 exec nohup", probe: SIGNALS },
  { name: "no JIT, under systemd", before: "trap '' PIPE; BUN_JSC_useJIT=0 SYSTEMD_EXEC_PID=$$ exec", probe: SIGNALS },
  { name: "no JIT, and variables", before: "BUN_JSC_useJIT=0 exec", probe: VARIABLES },
];

test.if(hasTools).each(CASES)("each wrapper passes on what env does: $name", async ({ before, probe }) => {
  const under = async (wrapper) => (await run(`${before} ${wrapper} ${probe}`)).out;
  const expected = await under("env");
  expect(expected).not.toBe("");
  const found = await Promise.all(Object.entries(WRAPPERS).map(async ([name, line]) => [name, await under(line)]));
  expect(Object.fromEntries(found)).toEqual(Object.fromEntries(ALL.map((name) => [name, expected])));
});

test.if(hasTools).each(["lock", "watch"])("%s keeps SIGINT and SIGTERM, and the command's exit code", async (name) => {
  writeFileSync(join(directory, "a=b"), "#!/bin/sh\ngrep SigIgn /proc/self/status; exit 7", { mode: 0o755 });
  // `env` would take this program for a variable, so it is started by the shell.
  const ignoring = `exec env --ignore-signal=HUP,INT,TERM,CHLD ${WRAPPERS[name]}`;
  expect(await run(`${ignoring} ./a=b`)).toMatchObject({ out: "SigIgn:\t0000000000000001\n", code: 7 });
  expect(await run(`${ignoring} missing`)).toMatchObject({
    code: 127,
    problems: expect.stringContaining("Cannot run"),
  });
});

test.if(hasTools)("each wrapper runs a file without an interpreter line as a shell script, as env does", async () => {
  writeFileSync(join(directory, "plain-script"), 'echo "$@"; exit 1', { mode: 0o755 });
  const found = await Promise.all(Object.values(WRAPPERS).map(async (line) => run(`${line} ./plain-script 'a  b'`)));
  expect(found.map(({ out }) => out)).toEqual(ALL.map(() => "a  b\n"));
});

test.if(hasTools)("under nohup, a job gets SIGHUP, and the lock waits for its end", async () => {
  const log = join(directory, "lock.log");
  const job = `trap "echo reloaded; exit 3" HUP; echo started; while sleep 0.05; do :; done`;
  const child = start(`exec nohup ${WRAPPERS.lock} env --default-signal=HUP sh -c '${job}' >${log}`);
  await untilLines(log);
  child.kill("SIGHUP");
  expect([await untilLines(log, (lines) => lines.length > 1), await child.exited]).toEqual([
    ["started", "reloaded"],
    3,
  ]);
});

test.if(hasTools)("under nohup, a watch outlives SIGHUP, and each run has the descriptors", async () => {
  const log = join(directory, "watch.log");
  await agent.call("PUT /kv/again", "first\n");
  const job = "kill -HUP $PPID $$; cat >&7";
  const child = start(`exec nohup konsul watch --key again -- sh -c '${job}' 7>${log}`);
  await untilLines(log);
  await agent.call("PUT /kv/again", "second\n");
  expect(await Promise.race([untilLines(log, (lines) => lines.length > 1), child.exited])).toEqual(["first", "second"]);
  child.kill("SIGTERM");
  expect(await child.exited).toBe(143);
});

test.if(hasTools)("a lock and its command reach the local agent without the proxy", async () => {
  const proxied = [];
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => new Response(String(proxied.push(url)), { status: 502 }),
  });
  const { code, out } = await run(`http_proxy=${proxy.url.origin} konsul lock proxied -- printenv no_proxy`);
  expect(out).toStartWith("localhost,");
  expect([code, proxied, (await agent.call("GET /kv/proxied")).status]).toEqual([0, [], 404]);
});

test.if(hasTools && requires(defaultBuild()))(
  "without a JIT, kv env starts what env starts, and names what the command lacks",
  async () => {
    await agent.call("PUT /kv/bytes/odd", Uint8Array.of(0xff));
    writeFileSync(join(directory, "without-interpreter"), 'echo "$A" "$@"', { mode: 0o755 });
    const env = async (words) => run(`BUN_JSC_useJIT=0 konsul kv env ${words}`);
    expect(await env("app -- without-interpreter x")).toEqual({ out: "1 x\n", problems: "", code: 0 });
    expect((await env("app -- missing")).code).toBe(127);
    expect((await env("app -- /etc/passwd")).code).toBe(126);
    expect(await env("bytes -- true 7</dev/null")).toMatchObject({
      code: 0,
      problems: expect.stringMatching(/no JIT.*descriptors: 7\n.*not UTF-8 are replaced in: ODD\n$/),
    });
  },
);

test.if(hasTools).each(["lock", "watch"])(
  "%s starts a command without descriptors that exceed the limit",
  async (name) => {
    const under = async (limit) =>
      run(`exec 7</dev/null 300</dev/null; ulimit -n ${limit}; ${WRAPPERS[name]} ls /proc/self/fd/7 /proc/self/fd/300`);
    for (const limit of [128, 301])
      expect(await under(limit)).toMatchObject({
        out: "/proc/self/fd/7\n",
        problems: expect.stringMatching(/ulimit -n.*[:,] 300\n/),
      });
    expect(await under(400)).toMatchObject({ code: 0, problems: "" });
  },
);

test.if(hasTools).each(["lock", "watch"])(
  "%s says why it cannot run a file, and which flags it takes",
  async (name) => {
    for (const [program, why] of [
      ["/etc/passwd", "it is not executable"],
      ["missing", "it was not found"],
    ])
      expect(await run(`${WRAPPERS[name]} ${program}`)).toMatchObject({
        code: 127,
        problems: expect.stringContaining(`Cannot run ${program}: ${why}\n`),
      });
    expect(await run(`${WRAPPERS[name].replace(/ --$/, "")} echo deploy --timeout 5s`)).toEqual({
      code: 0,
      out: "deploy\n",
      problems: expect.stringMatching(/takes --timeout for itself.* -- before the command\n$/),
    });
  },
);
