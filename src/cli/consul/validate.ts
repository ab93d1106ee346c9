import { consulFindings, SettingsError, translated } from "../../config/consul/index.ts";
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
  const { registrationProblem: problemOf, validateFiles } = await import("../../agent/index.ts");
  const { warnings, settings, config } = planOf(parseArgs(argv, flagKindsOf(FLAGS)), { problemOf, isPart: true });
  const files = validateFiles(config, settings.files, Date.now());
  if (files.errors.length > 0) throw new SettingsError(files.errors.map(({ message }) => message).join("\n"));
  if (isQuiet) return;
  for (const note of warnings) printError(note);
  const findings = [
    ...consulFindings(settings, config, false),
    ...files.warnings.map((one) => translated(settings, one)),
  ];
  for (const { setting, message } of findings) printError(`${settings.named(setting)} ${message}`);
  out("Configuration is valid!");
}
