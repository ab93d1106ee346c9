import { describe, expect, test } from "bun:test";
import { flagOf, SETTINGS } from "../config/index.ts";
import { parseArguments } from "./arguments.ts";
import type { Command } from "./command.ts";
import { COMMANDS } from "./commands.ts";
import { UsageError } from "./errors.ts";
import { EXAMPLES } from "./examples.ts";
import { helpOf } from "./help.ts";
import { resolveCommand, type CommandNode } from "./tree.ts";

/** Print no data of their own: an agent's log, and a script for a shell. */
const WITHOUT_JSON = ["agent", "completion"];

async function placeOf(words: readonly string[]): Promise<CommandNode> {
  const found: CommandNode[] = [];
  await resolveCommand(words, async (place) => void found.push(place));
  const [place] = found;
  if (place === undefined) throw new Error("no place was visited");
  return place;
}

describe("the command table", () => {
  test("has every command once, each reachable by its words", async () => {
    const paths = COMMANDS.map(({ path }) => path.join(" "));
    expect(new Set(paths).size).toBe(paths.length);
    for (const command of COMMANDS) expect((await placeOf(command.path)).command).toBe(command);
  });

  test.each(["json", "wide"])("gives --%s to every command that prints data", (flag) => {
    const without = COMMANDS.filter(({ flags }) => !flags.some(({ name }) => name === flag));
    expect(without.map(({ path }) => path.join(" ")).toSorted()).toEqual(WITHOUT_JSON);
  });

  test("has a short usage line for each group", async () => {
    const groups = new Set(
      COMMANDS.flatMap(({ path }) => path.map((_, at) => ["konsul", ...path.slice(0, at)].join(" "))),
    );
    for (const group of groups) {
      const help = await helpOf(await placeOf(group.split(" ").slice(1)));
      expect(/^USAGE (.*) \[?COMMAND]? \[OPTIONS]$/m.exec(help)?.[1]).toBe(group);
    }
  });

  test("says of each command and flag what it does, in one line that fits", () => {
    for (const { path, summary, flags, positionals } of COMMANDS) {
      // Texts of settings belong to the table of docs/reference/settings.md, where a line may wrap.
      const own = flags.filter(({ isSetting }) => isSetting !== true);
      const texts = [summary, ...own.map(({ help }) => help), ...positionals.map(({ help }) => help)];
      for (const text of texts) {
        expect([path.join(" "), text, text.length > 3 && text.length <= 160 && !/[.\n]$/.test(text)]).toEqual([
          path.join(" "),
          text,
          true,
        ]);
      }
      expect(new Set(flags.map(({ name }) => name)).size).toBe(flags.length);
    }
  });

  test("passes on values that look like flags", async () => {
    for (const value of ["-nxy_Q", "--_", "-", "--"]) {
      const rest: (readonly string[])[] = [];
      await resolveCommand(["kv", "get", "a", "--token", value], async (_, words) => void rest.push(words));
      expect(rest).toEqual([["a", "--token", value]]);
    }
  });

  test("suggests for a wrong word the command that was meant", async () => {
    for (const [words, wanted] of [
      [["kv", "gte"], 'Unknown command "kv gte" (did you mean kv get?): see konsul kv --help'],
      [["kv", "set", "a", "b"], 'Unknown command "kv set" (did you mean kv put?): see konsul kv --help'],
      [["kv", "--json", "get"], "konsul kv needs a subcommand, one of get, put, delete, list, "],
      [["--json", "kv", "get"], "Put --json after the command"],
      [["acl", "tokn", "list"], 'Unknown command "acl tokn list" (did you mean acl token list?)'],
      [["constructor"], 'Unknown command "constructor"'],
      [["services"], 'Unknown command "services" (did you mean service?)'],
      [["put", "a", "1"], 'Unknown command "put" (did you mean kv put?)'],
      [["status"], 'Unknown command "status" (did you mean cluster status?)'],
      [["service", "add", "web"], 'Unknown command "service add" (did you mean service register?)'],
      [["service", "rm", "web"], 'Unknown command "service rm" (did you mean service deregister?)'],
      [["remove", "a"], 'Unknown command "remove" (did you mean kv delete?)'],
      [["cluster", "remove", "n1"], 'Unknown command "cluster remove" (did you mean cluster leave?)'],
      [["node"], 'Unknown command "node" (did you mean machine?)'],
      [["node", "ls"], 'Unknown command "node" (did you mean machine list?)'],
      [["node", "drain", "m1"], 'Unknown command "node" (did you mean machine maintenance?)'],
      [["maint"], 'Unknown command "maint" (did you mean service maintenance or machine maintenance?)'],
      [["start"], 'Unknown command "start" (did you mean agent?)'],
    ] as const) {
      expect(await placeOf(words).catch(String)).toStartWith(`UsageError: ${wanted}`);
    }
  });

  test("takes a word that is a command and a group, with flags whose value is a word of the group", async () => {
    for (const [words, path] of [
      [["cluster", "upgrade"], "cluster upgrade"],
      [["cluster", "upgrade", "finalize"], "cluster upgrade finalize"],
      [["recover", "--from", "inspect"], "recover"],
      [["recover", "inspect", "--accept-loss", "inspect"], "recover inspect"],
    ] as const) {
      expect((await placeOf(words)).command?.path.join(" ")).toBe(path);
    }
    expect(await placeOf(["debug", "all"]).catch(String)).toContain('Unexpected argument "all"');
  });

  test("explains each command with its flags, without colours where no terminal is", async () => {
    const usage = await helpOf(await placeOf(["kv", "get"]));
    expect(usage).toContain("konsul kv get");
    expect(usage).toContain("--consistent");
    expect(usage).not.toContain("\u001B");
  });

  test("shows each command's examples in its help, and each setting under its section", async () => {
    for (const { path } of COMMANDS) {
      const examples = EXAMPLES[path.join(" ")].lines.map((line) => `  ${line}`).join("\n");
      expect(await helpOf(await placeOf(path))).toEndWith(`\nEXAMPLES\n\n${examples}`);
    }
    const [help] = (await helpOf(await placeOf(["agent"]))).split("\nEXAMPLES\n");
    expect(help).toMatch(/\nDNS\n\n +--dns-host=<LIST> /);
    for (const setting of SETTINGS) expect(help.match(new RegExp(`^ +--${flagOf(setting)}[= ]`, "gm"))).toHaveLength(1);
  });

  const commandOf = (path: string): Command => {
    const found = COMMANDS.find((command) => command.path.join(" ") === path);
    if (found === undefined) throw new Error("there is such a command");
    return found;
  };

  test("names a flag that was meant, and none that merely is as short", () => {
    const get = commandOf("kv get");
    expect(() => parseArguments(get, ["--consistnt"])).toThrow(
      "Unknown flag --consistnt for konsul kv get (did you mean --consistent?)",
    );
    expect(() => parseArguments(get, ["--nope"])).toThrow(
      "Unknown flag --nope for konsul kv get: see konsul kv get --help",
    );
    expect(() => parseArguments(commandOf("agent"), ["-dev"])).toThrow("(did you mean --dev?)");
    expect(() => parseArguments(get, ["--timeout"])).toThrow("--timeout needs a value: DURATION");
  });

  test("takes a switch with true or false and nothing else; off is as if it was not there", () => {
    const [list, agent] = [commandOf("kv list"), commandOf("agent")];
    expect(parseArguments(list, ["--json=false", "--keys=true"]).flags).toEqual(new Map([["keys", ["true"]]]));
    expect(() => parseArguments(list, ["--json=maybe"])).toThrow(UsageError);
    // A setting that is off goes before a variable that says on.
    expect(parseArguments(agent, ["--raft=false"]).flags).toEqual(new Map([["raft", ["false"]]]));
  });

  test("keeps repeated flags, values that begin with a dash, and all words after --", () => {
    const register = parseArguments(commandOf("service register"), ["web", "--tag", "a", "--tag=-b"]);
    expect([register.all("tag"), register.positionals]).toEqual([["a", "-b"], ["web"]]);
    expect(parseArguments(commandOf("kv put"), ["n", "-5"]).positionals).toEqual(["n", "-5"]);
    const lock = parseArguments(commandOf("lock"), ["k", "--", "sh", "-c", "--", "--json"]);
    expect(lock.positionals).toEqual(["k", "sh", "-c", "--", "--json"]);
  });
});
