import { err, type Result } from "../base/index.ts";
import { loadConfig, readTextFile, securityFindings, type Config, type Sources } from "../config/index.ts";
import { readInBackground } from "../disk/index.ts";
import type { ParsedArgs } from "./command.ts";
import { CommandFailed, UsageError, valueOrFail } from "./errors.ts";
import { inputFileName, readText } from "./input.ts";
import { say } from "./terminal/messages.ts";

export async function agent(args: ParsedArgs): Promise<number> {
  const flags = new Map(args.flags);
  flags.delete("dev");
  flags.delete("config");
  const isDev = args.has("dev");
  if (isDev && flags.has("data-dir"))
    throw new UsageError("--dev stores nothing on disk, so it conflicts with --data-dir: remove one of the two");
  const fileName = args.one("config");
  let text = "";
  const read = (file: string): string => {
    // `readText` would block the main thread during a reload.
    const now = file === "-" ? readText(file) : valueOrFail(readTextFile(inputFileName(file)));
    // On a reload, an empty file is rejected: a pipe can be read only once, and an editor may be in the middle of writing.
    if (now.trim() === "" && text !== "") throw new CommandFailed(`${file} is empty now`);
    text = now;
    return now;
  };
  const load = (): ReturnType<typeof loadConfig> => {
    const sources: Sources = {
      flags,
      environment: process.env,
      isDev,
      ...(fileName === undefined ? {} : { file: { name: fileName, text: read(fileName) } }),
    };
    return loadConfig(sources);
  };
  const config = load();
  if (!config.ok) {
    for (const { source, message } of config.error) say.error(`${source}: ${message}`);
    return 2;
  }
  const { runAgent } = await import("../agent/index.ts");
  const readSettings = async (): Promise<Result<Config, string>> => {
    try {
      const again = await readInBackground(load);
      return again.ok ? again : err(again.error.map(({ source, message }) => `${source}: ${message}`).join("; "));
    } catch (cause) {
      if (cause instanceof CommandFailed) return err(cause.message);
      throw cause;
    }
  };
  const scope = { isDev, configFiles: fileName === undefined ? [] : [fileName] };
  return runAgent(config.value, { isDev, readSettings, findings: (now) => securityFindings(now, scope) });
}
