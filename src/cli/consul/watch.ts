import { RETRY_MS, unlessUnreachable, type ConsulClient } from "../index.ts";
import { asking } from "./asking.ts";
import type { Command } from "./declaration.ts";
import { out, problem } from "./output.ts";
import { lineOf, SHELL } from "./shell.ts";
import { newsOf, runHandler, WATCH_FLAGS, watchOf } from "./watched.ts";
import type { Words } from "./words.ts";

export const WATCH_COMMANDS: readonly Command[] = [
  asking({
    name: "watch",
    summary: "Prints data, or runs a command with it, now and after each change",
    takes: "[COMMAND...]",
    flags: { ...WATCH_FLAGS, shell: SHELL },
    run: watch,
  }),
];

async function watch(client: ConsulClient, words: Words): Promise<number> {
  const watched = watchOf(words);
  if (words.positions.length === 0) {
    const { path, query = {}, shape = (value: unknown) => value } = watched;
    const { value } = await client.request(path, { query, expected: [404] });
    out(JSON.stringify(shape(value, undefined), undefined, 4));
    return 0;
  }
  const line = lineOf(words, words.positions);
  const end = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"])
    process.once(signal, () => {
      end.abort();
      process.exit(0);
    });
  let hasAnswered = false;
  const news = newsOf(watched, async (path, query) => {
    const ask = async (): ReturnType<typeof client.request> => client.request(path, { query, expected: [404] });
    // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
    const answer = await (hasAnswered ? unlessUnreachable(ask) : ask());
    if (answer === undefined) await Bun.sleep(RETRY_MS);
    hasAnswered = true;
    return answer;
  });
  for await (const one of news) {
    const code = await runHandler(line, one, end.signal);
    if (code === 0) continue;
    problem(`Error executing handler: exit status ${code}`);
    return 1;
  }
  return 0;
}
