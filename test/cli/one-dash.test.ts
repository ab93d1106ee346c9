import { afterAll, expect, test } from "bun:test";
import { flagsInCommand, parseArguments } from "../../src/cli/arguments.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { COMMANDS as CONSUL_COMMANDS } from "../../src/cli/consul/run.ts";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

afterAll(stopAgents);

const parse = (name: string, line: string) =>
  parseArguments(
    COMMANDS.find(({ path }) => path.join(" ") === name),
    line.split(" "),
  ).positionals;

test("no command takes its own flag with one dash for an argument other than a value, and the error has the spelling", () => {
  for (const command of COMMANDS)
    for (const at of command.positionals.keys())
      for (const { name } of command.positionals[at].name === "VALUE" ? [] : command.flags)
        expect(() => parseArguments(command, [...Array.from({ length: at }, () => "a"), `-${name}=secret`])).toThrow(
          `Unknown flag -${name} for konsul ${command.path.join(" ")} (did you mean --${name}?)`,
        );
});

test("no flag of a consul command with arguments is taken for a key, and each is a valid value", () => {
  for (const { flags } of CONSUL_COMMANDS.filter(({ usage }) => usage !== ""))
    for (const flag of Object.keys(flags)) {
      expect(() => parse("kv put", `-${flag} v`)).toThrow(`Unknown flag -${flag} `);
      expect(parse("kv put", `k -${flag}=1`)).toEqual(["k", `-${flag}=1`]);
    }
  for (const line of ["-recurse", "-recurse web/", "web/ --recurse"])
    expect(() => parse("kv get", line)).toThrow("konsul kv export PREFIX");
});

test("dc suggests --datacenter, and is no key", () => {
  for (const line of ["-dc=west k", "k v -dc west", "k v --dc west"])
    expect(() => parse("kv put", line)).toThrow("did you mean --datacenter?");
});

test("other arguments with a dash, a child's flags, and all after -- stay arguments", () => {
  for (const line of ["-1 -1", "-foo -", "jvm -Xmx1g", "k -json", "k -timeout=30s", "k -dc=west", "-- -flags=42 -cas"])
    expect(parse("kv put", line)).toEqual(line.split(" ").slice(-2));
  expect(parse("lock", "k find -name x --name -ttl")).toEqual(["k", "find", "-name", "x"]);
  expect(parse("watch", "--key k jq -json")).toEqual(["jq", "-json"]);
});

test("konsul -v prints the version", async () => {
  expect(await konsul(["-v"])).toMatchObject({ code: 0, out: expect.stringMatching(/^konsul \d/) });
});

test("consul names a flag that comes too late, and the API says how to store a JSON document", async () => {
  const { url, call } = await startAgent();
  const consul = async (line: string) =>
    konsul(line.split(" "), { argv0: "consul", environment: { CONSUL_HTTP_ADDR: url } });
  expect(await consul("kv put a -flags=42")).toMatchObject({
    code: 0,
    problems: expect.stringContaining("-flags is used as an argument"),
  });
  expect(await consul("lock a echo -n")).toMatchObject({ code: 0, problems: "" });
  for (const document of [{ db: "x" }, [1]])
    expect((await call("PUT /kv/cfg", document)).body.message).toContain("another Content-Type");
});
test("a PEM or YAML document is a value, and the error for a value like a flag names the remedy", () => {
  const put = COMMANDS.find(({ path }) => path.join(" ") === "kv put");
  for (const value of ["-----BEGIN PRIVATE KEY-----\nc2VjcmV0==\n", "---\nport: 80\n"])
    expect(parseArguments(put, ["k", value, "--ttl", "1m"]).positionals).toEqual(["k", value]);
  expect(() => parse("kv put", "k --verbose")).toThrow("put -- before it");
  expect(() => parse("kv put", "k v --verbose")).toThrow(/--help$/);
  expect(() => parse("kv get", "---json")).toThrow("Unknown flag");
});

test.each([
  ["lock", "k echo deploy --timeout 5s --json", ["--timeout", "--json"]],
  ["lock", "k df -h --token=secret -- --json", ["-h", "--token"]],
  ["lock", "--ttl 5s k --wait 1s --json echo", []],
  ["lock", "k -- echo --json", []],
  ["watch", "--key k cat --once", ["--once"]],
  ["watch", "--key k --once", []],
  ["kv env", "a/ b/ --json", []],
  ["kv put", "k v --json", []],
])("konsul %s %s has these flags inside its command: %j", (name, line, flags) => {
  const command = COMMANDS.find(({ path }) => path.join(" ") === name);
  expect(flagsInCommand(command, line.split(" "))).toEqual(flags);
});

test("an unknown flag after a command's first word gets the hint about --", () => {
  for (const name of ["kv env", "lock", "watch"])
    expect(() => parse(name, "a/ ./server --port 80")).toThrow("put -- before the command");
  expect(() => parse("kv env", "a/ --port 80")).toThrow(/--help$/);
});
