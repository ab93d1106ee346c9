import { existsSync } from "node:fs";
import { messageOf } from "../base/index.ts";
import { loadConfig, readTokenFile, type Config, type ConfigError } from "../config/index.ts";
import type { ParsedArgs } from "./command.ts";
import { readText } from "./input.ts";
import { say } from "./terminal/messages.ts";
import { printResult } from "./terminal/output.ts";

export async function validate(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const file = { name, text: readText(name) };
  const result = loadConfig({ flags: new Map(), environment: {}, file, isFileOnly: true });
  const mistakes = result.ok ? await serviceFileErrors(name, result.value) : result.error;
  const valid = mistakes.length === 0;
  printResult(args, { valid, mistakes }, valid ? { text: `${name} is valid` } : {});
  if (!args.has("json")) for (const { source, message } of mistakes) say.error(`${source}: ${message}`);
  // Only a warning, because the file may be validated on a machine that does not have the tokens.
  const tokenFile = result.ok ? result.value.raft.joinTokenFile : "";
  const tokens = tokenFile === "" ? undefined : readTokenFile(tokenFile);
  if (tokens?.ok === false) say.info(`${name}: raft.join_token_file: ${tokens.error}. The agent will need it`);
  return valid ? 0 : 1;
}

/** Checks the files of `machine.services` that exist here. The configuration may be meant for another machine. */
async function serviceFileErrors(name: string, config: Config): Promise<readonly ConfigError[]> {
  const source = `${name}: machine.services`;
  const { true: paths = [], false: missing = [] } = Object.groupBy(
    config.machine.services,
    (path) => `${existsSync(path)}`,
  );
  for (const path of missing) say.info(`${source}: ${path} does not exist. The agent will need it`);
  if (paths.length === 0) return [];
  const { readServiceFiles, serviceFilesProblem } = await import("../agent/index.ts");
  try {
    const files = readServiceFiles(paths);
    for (const file of files.ignored) say.info(`${source}: ${file} is ignored, since it is not YAML, JSON or HCL`);
    const message = await serviceFilesProblem(files, config);
    return message === undefined ? [] : [{ source, message }];
  } catch (cause) {
    return [{ source, message: messageOf(cause) }];
  }
}
