// An unset shell variable must not turn a command for one object into one for a list, or for another route.
import { expect, test } from "bun:test";
import { COMMANDS } from "../../src/cli/commands.ts";
import { konsul } from "./command.ts";

/** The arguments that never become a segment of a path, or that a command checks as keys. */
const NO_NAMES = new Set([
  "KEY",
  "PREFIX",
  "FROM",
  "TO",
  "SHELL",
  "VALUE",
  "FILE",
  "DIR",
  "NAME=VALUE",
  "TEMPLATE",
  "PERMISSION",
  "-- COMMAND",
]);

test.each(["", ".", ".."])("no command takes %p for a name or an ID", async (word) => {
  const lines = COMMANDS.flatMap(({ path, positionals, flags }) => [
    ...positionals
      .filter(({ name, mayBeKey }) => !NO_NAMES.has(name) && mayBeKey !== true)
      .map((one) => [...path, ...positionals.map((other) => (other === one ? word : "x"))]),
    ...flags.filter(({ name }) => name === "service").map(() => [...path, "--service", word]),
  ]);
  expect(lines).toContainEqual(["acl", "policy", "get", word]);
  const accepted: string[] = [];
  for (const line of lines) {
    const { code, problems } = await konsul(line, { url: "http://127.0.0.1:1" });
    if (code !== 2 || !problems.includes("is not a name or an ID")) accepted.push(line.join(" "));
  }
  expect(accepted).toEqual([]);
});
