import { ABSENT } from "../../src/cli/consul/absent.ts";
import { COMMANDS } from "../../src/cli/consul/run.ts";
import { blocks, code, table } from "./markdown.ts";

/** The commands under the name `consul`, and the commands and flags that Konsul lacks. */
export function consulCommands(): string {
  const flags = COMMANDS.filter(({ name }) => name !== "agent").flatMap(({ name, flags: all }) =>
    Object.entries(all).flatMap(([flag, { idle, refused }]) => {
      const why = idle === undefined ? refused : `No effect: ${idle}`;
      return why === undefined ? [] : [[`${name} -${flag}`, why] as const];
    }),
  );
  const byReason = Map.groupBy([...Object.entries(ABSENT), ...flags], ([, why]) => why);
  const rows = [...byReason].map(([why, found]) => [found.map(([name]) => code(name)).join(", "), why]);
  return blocks(
    `These work: ${COMMANDS.map(({ name }) => code(name)).join(", ")}.`,
    table(["refused, or without effect", "why, or what to use"], rows),
  );
}
