import { readInheritance, RETRY_MS, unlessUnreachable, type ConsulClient } from "../index.ts";
import { apiCommand } from "./api-command.ts";
import type { Command } from "./declaration.ts";
import { out, printError } from "./output.ts";
import { childArgv, SHELL } from "./shell.ts";
import { watchUpdates, runHandler, WATCH_FLAGS, watchOf } from "./watch-types.ts";
import type { Args } from "./args.ts";

export const WATCH_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "watch",
    summary: "Prints data, or runs a command with it, now and after each change",
    usage: "[COMMAND...]",
    flags: { ...WATCH_FLAGS, shell: SHELL },
    run: watch,
  }),
];

async function watch(client: ConsulClient, args: Args): Promise<number> {
  const watched = watchOf(args);
  if (args.positionals.length === 0) {
    const { path, query = {}, shape = (value: unknown) => value } = watched;
    const { value } = await client.request(path, { query, expected: [404] });
    out(JSON.stringify(shape(value, undefined), undefined, 4));
    return 0;
  }
  const line = childArgv(args, args.positionals);
  const inheritance = readInheritance();
  const end = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"])
    process.once(signal, () => {
      end.abort();
      process.exit(0);
    });
  let hasResponded = false;
  const updates = watchUpdates(watched, async (path, query) => {
    const request = async (): ReturnType<typeof client.request> => client.request(path, { query, expected: [404] });
    // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
    const response = await (hasResponded ? unlessUnreachable(request) : request());
    if (response === undefined) await Bun.sleep(RETRY_MS);
    hasResponded = true;
    return response;
  });
  for await (const one of updates) {
    const code = await runHandler(line, one, { inheritance, signal: end.signal });
    if (code === 0) continue;
    printError(`Error executing handler: exit status ${code}`);
    return 1;
  }
  return 0;
}
