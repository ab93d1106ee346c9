import { join } from "node:path";
import type { ParsedArgs } from "../command.ts";
import { writeNewFiles } from "../new-files.ts";
import { printResult } from "../terminal/output.ts";
import push from "./push.sh" with { type: "text" };
import roll from "./roll.sh" with { type: "text" };
import rollingUpgrade from "./rolling-upgrade.sh" with { type: "text" };
import setServers from "./set-servers.sh" with { type: "text" };

const SCRIPTS: Readonly<Record<string, string>> = {
  "push.sh": push,
  "roll.sh": roll,
  "set-servers.sh": setServers,
  "konsul-rolling-upgrade": rollingUpgrade,
};

/** Writes the runbooks' scripts. This is no part of `init`, because existing and manual clusters need them too. */
export async function writeScripts(args: ParsedArgs): Promise<number> {
  const directory = args.one("out") ?? ".";
  const files = Object.entries(SCRIPTS).map(([name, text]) => ({ path: join(directory, name), text, mode: 0o755 }));
  writeNewFiles(files, "Delete earlier copies, or choose another directory with --out");
  const paths = files.map(({ path }) => path);
  return printResult(args, { files: paths }, { text: paths.join("\n") });
}
