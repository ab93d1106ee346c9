import { flagKindsOf, string, boolean, type Command } from "./declaration.ts";
import { out, printError } from "./output.ts";
import { FLAGS } from "./agent/flags.ts";
import { planOf } from "./agent/plan.ts";
import { parseArgs, type Args } from "./args.ts";

export const VALIDATE_COMMAND: Command = {
  name: "validate",
  summary:
    "Validates configuration files and their services, and reports settings that the agent would reject or ignore",
  usage: "FILE...",
  flags: { quiet: boolean("prints nothing if they are valid"), "config-format": string("hcl or json") },
  run: validate,
};

async function validate(args: Args): Promise<void> {
  const [format, isQuiet] = [args.one("config-format"), args.has("quiet")];
  const argv = [
    ...(format === undefined ? [] : [`-config-format=${format}`]),
    ...args.positionals.map((path) => `-config-file=${path}`),
  ];
  const { registrationProblem: problemOf } = await import("../../agent/index.ts");
  const { warnings } = planOf(parseArgs(argv, flagKindsOf(FLAGS)), { problemOf, isPart: true });
  if (isQuiet) return;
  for (const note of warnings) printError(note);
  out("Configuration is valid!");
}
