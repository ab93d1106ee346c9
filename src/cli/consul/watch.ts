import {
  failedResponseOf,
  readInheritance,
  retryUntilLeader,
  type ConsulClient,
  type ConsulResponse,
} from "../index.ts";
import { apiCommand } from "./api-command.ts";
import type { Command } from "./declaration.ts";
import { out, printError } from "./output.ts";
import { childArgv, SHELL } from "./shell.ts";
import { retriedRequest } from "./watch-request.ts";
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
    const request = async (): Promise<ConsulResponse> => client.request(path, { query, expected: [404] });
    const { value } = await request().catch(async (cause: unknown) => {
      if (failedResponseOf(cause) === undefined) throw cause;
      return retryUntilLeader(request, Infinity);
    });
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
  const updates = watchUpdates(watched, retriedRequest(client, { report: printError, needsAgentAtStart: true }));
  for await (const one of updates) {
    const code = await runHandler(line, one, { inheritance, signal: end.signal });
    if (code === 0) continue;
    printError(`Error executing handler: exit status ${code}`);
    return 1;
  }
  return 0;
}
