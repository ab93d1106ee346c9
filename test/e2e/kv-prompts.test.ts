import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { cleanUp, KONSUL, konsul, startAgent, type AgentProcess } from "./agent-process.ts";

let agent: AgentProcess;
beforeAll(async () => {
  agent = await startAgent(["--dev"]);
});
afterAll(cleanUp);

const PROMPT = "[y/N]";

/** Runs `konsul kv` in a pseudo-terminal, and types `typed` at the prompt. */
async function inTerminal(words: string, typed = "n\n", launcher = "exec") {
  const child = Bun.spawn(["script", "-qec", `${launcher} ${KONSUL} kv ${words}`, "/dev/null"], {
    env: { PATH: process.env["PATH"] ?? "", TERM: "xterm", KONSUL_HTTP_ADDR: agent.url },
    stdin: "pipe",
    stdout: "pipe",
  });
  let shown = "";
  for await (const chunk of child.stdout) {
    const wasAsked = shown.includes(PROMPT);
    shown += new TextDecoder().decode(chunk);
    if (!wasAsked && shown.includes(PROMPT)) await child.stdin.write(typed);
  }
  return { shown, code: await child.exited };
}

const keys = async () => (await konsul(["kv", "list"], { url: agent.url })).out.trim().split("\n");

async function put(key: string): Promise<number> {
  return (await (await fetch(`${agent.url}/kv/${key}`, { method: "PUT", body: "1" })).json()).modify_index;
}

describe.if(requires("script"))("on a terminal", () => {
  test("a recursive delete shows what its prefix matches, and goes on only after a yes", async () => {
    for (const key of ["cfg/a", "cfg/b", "cfg-other/a"]) await put(key);
    for (const typed of ["\n", "no\n", "yep\n", "\u0004", "\u0003"]) {
      const { shown, code } = await inTerminal("delete cfg --recurse", typed);
      expect(shown).toContain('cfg-other/ (1), cfg/ (2)\r\nDelete 3 keys with the prefix "cfg"?');
      expect(code).not.toBe(0);
    }
    expect(await keys()).toHaveLength(3);
    expect(await inTerminal("delete cfg/ --recurse", "Y\n")).toEqual({
      code: 0,
      shown: expect.stringContaining("Deleted 2 keys\r\nUndo: konsul kv revert --prefix cfg/"),
    });
    expect(await keys()).toEqual(["cfg-other/a"]);
  });

  test.each([
    "delete app/ --recurse",
    "move app/ moved/ --overwrite",
    "revert --prefix app/ --to INDEX",
    "revert app/a --to INDEX",
    "erase app/a",
  ])("kv %s asks, unless it has --yes or its output is redirected", async (form) => {
    for (const more of ["", " --yes", " | cat"]) {
      await konsul(["kv", "delete", "app/a"], { url: agent.url });
      const words = form.replace("INDEX", String(await put("other")));
      await put("app/a");
      const { shown, code } = await inTerminal(words + more);
      const isAsked = more === "";
      expect([shown.includes(PROMPT), code], shown).toEqual([isAsked, Number(isAsked)]);
      expect((await keys()).includes("app/a")).toBe(isAsked || form.startsWith("erase"));
    }
  });

  test.each([
    ["a script", `exec sh -c '"$@"; exit' sh`, false],
    ["a CI job", "exec env CI=true", false],
    ["an interactive shell", `exec bash --norc -ic '"$@"; exit' bash`, true],
  ])("whether a command of %s asks", async (_, launcher, isAsked) => {
    await put("who/a");
    const { shown } = await inTerminal("delete who/ --recurse", "n\n", launcher);
    expect([shown.includes(PROMPT), (await keys()).includes("who/a")], shown).toEqual([isAsked, isAsked]);
  });

  test("a diff is coloured, unless NO_COLOR is set or it is redirected", async () => {
    const index = await put("colour/a");
    await konsul(["kv", "put", "colour/a", "1\n2\n"], { url: agent.url });
    const words = `diff colour/ --from ${index}`;
    expect((await inTerminal(words)).shown).toContain("\u001B[32m+2\u001B[0m");
    for (const plain of [await inTerminal(words, "", "exec env NO_COLOR=1"), await inTerminal(`${words} | cat`)])
      expect(plain.shown).toContain("\r\n+1\r\n+2\r\n");
  });

  test("a dry run, and a revert that deletes nothing, do not ask", async () => {
    const index = await put("quiet/a");
    await konsul(["kv", "put", "quiet/a", "2"], { url: agent.url });
    for (const words of ["delete quiet/ --recurse --dry-run", `revert --prefix quiet/ --to ${index}`])
      expect(await inTerminal(words)).toEqual({ code: 0, shown: expect.not.stringContaining(PROMPT) });
  });
});
