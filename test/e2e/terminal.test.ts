import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { AGENT_FLAGS } from "../../src/cli/command.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, type AgentProcess } from "./agent-process.ts";

let agent: AgentProcess;
beforeAll(async () => {
  agent = await startAgent(["--dev"]);
});
afterAll(cleanUp);

/** Every colour begins with these characters. */
const COLOUR = "\u001B[";

/** The output on a terminal: the command runs in one of its own. */
async function inTerminal(command: string, environment: Readonly<Record<string, string>> = {}): Promise<string> {
  const child = Bun.spawn(["script", "-qec", command, "/dev/null"], {
    env: { PATH: process.env["PATH"] ?? "", TERM: "xterm", KONSUL_HTTP_ADDR: agent.url, ...environment },
    stdin: "ignore",
    stdout: "pipe",
  });
  return new Response(child.stdout).text();
}

describe.if(requires("script"))("in a terminal", () => {
  test("tables and help fit a narrow terminal, and --wide and a pipe get every column", async () => {
    const run = async (words: string): Promise<string> =>
      inTerminal(`stty cols 60 rows 40; '${KONSUL}' ${words}; exit`, { NO_COLOR: "1" });
    for (const words of ["cluster status", "top --once", "cluster peers", "cluster wait --help"]) {
      const shown = await run(words);
      expect(shown).toContain("--wide");
      // The terminal wraps the sentences above a table, and the examples.
      const [fitted] = shown.replace(/^.*?\r\n\r\n/s, "").split("EXAMPLES");
      expect(fitted.split("\r\n").filter((line) => line.length > 60)).toEqual([]);
    }
    for (const words of ["cluster peers --wide", "cluster peers | cat"])
      expect(await run(words)).toMatch(/^ID .* HTTP .* VERSION\r\n.*\r\n$/);
  });

  test.each([80, 120])("the history of a prefix has each change in its row at %d columns", async (columns) => {
    const values = [1, 2].map((host) => `postgres://db-${host}.internal:5432/shop`);
    for (const value of values) await konsul(["kv", "put", "shop/prod/db/url", value], { url: agent.url });
    const shown = await inTerminal(`stty cols ${columns}; '${KONSUL}' kv history --prefix shop/; exit`);
    expect(shown).toMatch(/shop\/prod\/db\/url .*db-1.* -> .*db-2/);
  });

  test("states have colours unless they are switched off", async () => {
    const status = `'${KONSUL}' cluster status`;
    const shown = await inTerminal(status);
    expect(shown).toContain("\u001B[32mhealthy\u001B[0m: 1 voter, quorum 1");
    expect(await inTerminal(`stty cols 80; ${status}; exit`)).toContain("1 of 1 voter healthy; failure tolerance 0");
    expect(shown).toContain("\u001B[1mNAME");
    expect(shown).not.toContain("led by");
    for (const plain of [
      await inTerminal(`${status} --no-color`),
      await inTerminal(`'${KONSUL}' --no-color cluster status`),
      await inTerminal(status, { NO_COLOR: "1" }),
      await inTerminal(status, { TERM: "dumb" }),
      await inTerminal(`${status} | cat`),
      await inTerminal(`${status} --json`),
    ]) {
      expect(plain).toContain("healthy");
      expect(plain).not.toContain(COLOUR);
    }
    expect(await inTerminal(status, { NO_COLOR: "" })).toContain(COLOUR);
  });

  test("--watch draws in place until Ctrl-C, and gives the cursor back", async () => {
    const command = `exec '${KONSUL}' cluster status --watch --interval 100ms`;
    const child = Bun.spawn(["script", "-qec", command, "/dev/null"], {
      env: { PATH: process.env["PATH"] ?? "", TERM: "xterm", KONSUL_HTTP_ADDR: agent.url },
      stdin: "pipe",
      stdout: "pipe",
    });
    let [watched, isInterrupted] = ["", false];
    for await (const chunk of child.stdout) {
      watched += new TextDecoder().decode(chunk);
      if (isInterrupted || watched.split("\u001B[H").length < 4) continue;
      isInterrupted = true;
      await child.stdin.write("\u0003");
    }
    expect(watched.trimEnd()).toEndWith("\u001B[?25h");
    expect(await child.exited).toBe(0);
  });

  test("each Ctrl-C reaches the command of konsul lock once", async () => {
    const script = "set -- $(seq 60); trap 'echo told' INT; echo ready; for i; do sleep 0.05; done";
    const child = Bun.spawn(
      ["script", "-qec", `exec '${KONSUL}' lock ctrl-c -- sh -c "${script.replace("$", "\\$")}"`, "/dev/null"],
      {
        env: { PATH: process.env["PATH"] ?? "", TERM: "xterm", KONSUL_HTTP_ADDR: agent.url },
        stdin: "pipe",
        stdout: "pipe",
      },
    );
    let [shown, isReady] = ["", false];
    for await (const chunk of child.stdout) {
      shown += new TextDecoder().decode(chunk);
      if (isReady || !shown.includes("ready")) continue;
      isReady = true;
      for (let count = 0; count < 10; count += 1) {
        await child.stdin.write("\u0003");
        await Bun.sleep(100);
      }
    }
    expect(shown.split("told").length - 1).toBe(10);
  });
});

describe("konsul cluster status --watch", () => {
  test("prints one line of JSON each time, tells of an agent that went away, and ends well when it is interrupted", async () => {
    const own = await startAgent(["--dev"]);
    const child = Bun.spawn(
      [KONSUL, "cluster", "status", "--watch", "--json", "--interval=100ms", "--http-addr", own.url],
      {
        stdout: "pipe",
        stderr: "pipe",
      },
    );
    let [out, problems] = ["", ""];
    const reading = [
      (async () => {
        for await (const chunk of child.stdout) out += new TextDecoder().decode(chunk);
      })(),
      (async () => {
        for await (const chunk of child.stderr) problems += new TextDecoder().decode(chunk);
      })(),
    ];
    await until("the watch has printed its lines", () => out.split("\n").length, { is: (latest) => latest >= 4 });
    await own.end("SIGKILL");
    await until("the command reports the lost agent", () => problems.includes("Cannot reach the agent"));
    child.kill("SIGINT");
    expect(await child.exited).toBe(0);
    await Promise.all(reading);
    for (const line of out.trim().split("\n")) expect(JSON.parse(line)).toMatchObject({ state: "healthy" });
  });

  test("fails without a first answer, and is wrong usage with a wrong interval", async () => {
    const nobody = await konsul(["cluster", "status", "--watch"], { url: "http://127.0.0.1:9" });
    expect([nobody.code, nobody.out]).toEqual([1, ""]);
    const wrong = await konsul(["cluster", "status", "--watch", "--interval", "soon"], { url: agent.url });
    expect([wrong.code, wrong.problems]).toEqual([2, expect.stringContaining("--interval")]);
    const alone = await konsul(["cluster", "status", "--interval", "5s"], { url: agent.url });
    expect([alone.code, alone.out]).toEqual([2, ""]);
  });
});

/** Number of parallel processes. */
const BATCH = 8;

/** Values for positionals, so that the command gets as far as its first request. */
const GIVEN: Readonly<Record<string, readonly string[]>> = {
  DIR: [`${import.meta.dir}/long-running`],
  "NAME=VALUE": ["min_quorum=3"],
  "-- COMMAND": ["--", "true"],
};

/** For every command that declares the flag: it needs no confirmation, and does not wait. */
const GIVEN_FLAGS = { yes: "--yes", timeout: "--timeout=0s" };
/** This one limits a request, which must have time to fail. */
const REQUEST_TIMEOUT = AGENT_FLAGS.find(({ name }) => name === "timeout");

const ADVICE = "To let this command reach its first request, extend GIVEN or GIVEN_FLAGS in test/e2e/terminal.test.ts";

/** These commands check their input first and may end before any request. */
const EARLIER = new Set(["snapshot save", "snapshot restore", "kv import", "kv txn", "datacenter link"]);

test("every command that needs an agent fails without one, and names the address in one line", async () => {
  const asking = COMMANDS.filter(
    ({ path, flags }) => flags.some(({ name }) => name === "http-addr") && !EARLIER.has(path.join(" ")),
  );
  expect(asking.length).toBeGreaterThan(35);
  for (let from = 0; from < asking.length; from += BATCH) {
    await Promise.all(
      asking.slice(from, from + BATCH).map(async ({ path, positionals, flags }) => {
        const given = positionals.flatMap(({ name, isOptional }) =>
          isOptional === true ? [] : (GIVEN[name] ?? ["x"]),
        );
        given.unshift(...flags.flatMap((flag) => (flag === REQUEST_TIMEOUT ? [] : (GIVEN_FLAGS[flag.name] ?? []))));
        const { code, out, problems } = await konsul([...path, "--http-addr=http://127.0.0.1:9", ...given], {
          environment: { KONSUL_TOKEN: "any" },
        });
        expect([path, out, problems], ADVICE).toEqual([path, "", expect.stringMatching(/^konsul: [^\n]+\n$/)]);
        // The remaining commands need a flag as well.
        if (code !== 2)
          expect([path, code, problems], ADVICE).toEqual([
            path,
            // Its code 1 means that the quorum needs the server.
            path.at(-1) === "can-stop" ? 3 : 1,
            expect.stringContaining("http://127.0.0.1:9 (connection refused)"),
          ]);
      }),
    );
  }
});

test("commands without an agent have --json as well", async () => {
  const valid = await konsul(["config", "validate", "/dev/null", "--json"]);
  expect([valid.code, JSON.parse(valid.out)]).toEqual([0, { valid: true, mistakes: [] }]);
  const wrong = await konsul(["config", "validate", "/nowhere/konsul.yaml", "--json"]);
  expect([wrong.code, wrong.out]).toEqual([1, ""]);
  expect(wrong.problems).toContain("Cannot read /nowhere/konsul.yaml");
});
