import { checkArguments } from "./arguments.ts";
import { CommandFailed, UsageError } from "./failures.ts";
import { say } from "./terminal/messages.ts";
import { print } from "./terminal/output.ts";
import { missingWord, usageOf, visit, type Place } from "./tree.ts";

/** Runs one command line; the exit code: 0 done, 1 it failed, 2 wrong usage. */
export async function run(argv: readonly string[]): Promise<number> {
  const { isHelp, words } = helpWanted(argv);
  let code = 0;
  try {
    await visit(words, async (place, rest) => {
      code = isHelp || place.path.length === 0 ? await explain(place, isHelp) : await execute(place, rest);
    });
    return code;
  } catch (cause) {
    if (!(cause instanceof UsageError) && !(cause instanceof CommandFailed)) throw cause;
    say.error(cause.message);
    return cause instanceof UsageError ? 2 : 1;
  }
}

async function explain(place: Place, isAsked: boolean): Promise<number> {
  print(await usageOf(place));
  return isAsked ? 0 : 2;
}

async function execute(place: Place, rest: readonly string[]): Promise<number> {
  if (place.command === undefined) throw new UsageError(missingWord(place));
  const call = checkArguments(place.command, rest);
  if (place.command.flags.some(({ name }) => name === "http-addr")) await warnOfVariables();
  const handle = await place.command.load();
  return handle(call);
}

/** Without them a command would quietly ask another agent, or come without its token. */
async function warnOfVariables(): Promise<void> {
  if (!Object.keys(process.env).some((name) => name.startsWith("KONSUL_"))) return;
  const { misspeltCliVariables } = await import("../config/index.ts");
  for (const { source, message } of misspeltCliVariables(process.env)) say.warn(`${source} ${message}`);
}

/**
 * Finds `--help` and `--no-color` anywhere before `--`, and accepts `konsul help kv` and `konsul --version` as other
 * programs do.
 */
function helpWanted(argv: readonly string[]): { readonly isHelp: boolean; readonly words: readonly string[] } {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const before = argv.slice(0, end).filter((word) => word !== "--no-color");
  const words = before.filter((word) => word !== "--help" && word !== "-h");
  const isHelp = words.length < before.length;
  const rest = argv.slice(end);
  if (words[0] === "help") return { isHelp: true, words: [...words.slice(1), ...rest] };
  if (words[0] === "--version") return { isHelp, words: ["version", ...words.slice(1), ...rest] };
  return { isHelp, words: [...words, ...rest] };
}
