import { UNSUPPORTED } from "../../src/cli/consul/unsupported.ts";
import { COMMANDS } from "../../src/cli/consul/run.ts";
import { blocks, code, table } from "./markdown.ts";

/** The commands under the name `consul`, and the commands and flags that Konsul lacks. */
export function consulCommands(): string {
  const flags = COMMANDS.filter(({ name }) => name !== "agent").flatMap(({ name, flags: all }) =>
    Object.entries(all).flatMap(([flag, { ignored, rejected }]) => {
      const why = ignored === undefined ? rejected : `No effect: ${ignored}`;
      return why === undefined ? [] : [[`${name} -${flag}`, why] as const];
    }),
  );
  const byReason = Map.groupBy([...Object.entries(UNSUPPORTED), ...flags], ([, why]) => why);
  const rows = [...byReason].map(([why, found]) => [found.map(([name]) => code(name)).join(", "), why]);
  return blocks(
    "All commands and flags work, except these:",
    table(["Rejected, or without effect", "Why, or what to use"], rows),
  );
}
