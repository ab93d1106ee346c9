import { kindsOf, text, truth, type Command } from "./declaration.ts";
import { out, problem } from "./output.ts";
import { FLAGS } from "./agent/flags.ts";
import { planOf } from "./agent/plan.ts";
import { readWords, type Words } from "./words.ts";

export const VALIDATE_COMMAND: Command = {
  name: "validate",
  summary: "Validates configuration files and their services, and reports settings that the agent would reject or ignore",
  takes: "FILE...",
  flags: { quiet: truth("prints nothing if they are valid"), "config-format": text("hcl or json") },
  run: validate,
};

async function validate(words: Words): Promise<void> {
  const [format, isQuiet] = [words.one("config-format"), words.has("quiet")];
  const argv = [
    ...(format === undefined ? [] : [`-config-format=${format}`]),
    ...words.positions.map((path) => `-config-file=${path}`),
  ];
  const { registrationProblem: problemOf } = await import("../../agent/index.ts");
  const { notes } = planOf(readWords(argv, kindsOf(FLAGS)), { problemOf, isPart: true });
  if (isQuiet) return;
  for (const note of notes) problem(note);
  out("Configuration is valid!");
}
