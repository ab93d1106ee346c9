import { loadConfig, readTokenFile } from "../config/index.ts";
import type { ParsedArgs } from "./command.ts";
import { readText } from "./input.ts";
import { say } from "./terminal/messages.ts";
import { printResult } from "./terminal/output.ts";

export async function validate(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const file = { name, text: readText(name) };
  const result = loadConfig({ flags: new Map(), environment: {}, file, isFileOnly: true });
  const mistakes = result.ok ? [] : result.error;
  printResult(args, { valid: result.ok, mistakes }, result.ok ? { text: `${name} is valid` } : {});
  if (!args.has("json")) for (const { source, message } of mistakes) say.error(`${source}: ${message}`);
  // Only a warning, because the file may be validated on a machine that does not have the tokens.
  const tokenFile = result.ok ? result.value.raft.joinTokenFile : "";
  const tokens = tokenFile === "" ? undefined : readTokenFile(tokenFile);
  if (tokens?.ok === false) say.info(`${name}: raft.join_token_file: ${tokens.error}. The agent will need it`);
  return result.ok ? 0 : 1;
}
