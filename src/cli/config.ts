import { loadConfig, readTokenFile } from "../config/index.ts";
import type { Call } from "./command.ts";
import { readText } from "./given.ts";
import { say } from "./terminal/messages.ts";
import { answer } from "./terminal/output.ts";

export async function validate(call: Call): Promise<number> {
  const [name = ""] = call.positions;
  const file = { name, text: readText(name) };
  const result = loadConfig({ flags: new Map(), environment: {}, file, isFileOnly: true });
  const mistakes = result.ok ? [] : result.error;
  answer(call, { valid: result.ok, mistakes }, result.ok ? { text: `${name} is valid` } : {});
  if (!call.has("json")) for (const { source, message } of mistakes) say.error(`${source}: ${message}`);
  // The file may be judged on another machine than the one that has the tokens, so this is no mistake.
  const tokenFile = result.ok ? result.value.raft.joinTokenFile : "";
  const tokens = tokenFile === "" ? undefined : readTokenFile(tokenFile);
  if (tokens?.ok === false) say.info(`${name}: raft.join_token_file: ${tokens.error}. The agent will need it`);
  return result.ok ? 0 : 1;
}
