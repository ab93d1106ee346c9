import { createInterface } from "node:readline";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { stderr, stdout } from "./standard-output.ts";

/** Whether to ask before destroying data. A redirected stream is the sign of a script, which must not be held up. */
export function shouldPrompt(args: ParsedArgs): boolean {
  const isTerminal = process.stdin.isTTY && stdout.isTerminal && stderr.isTerminal;
  return isTerminal && !args.has("yes") && !args.has("dry-run");
}

/** Returns if the user agrees. @throws CommandFailed */
export async function confirmOrCancel(question: string): Promise<void> {
  stderr.write(`${question} [y/N] `);
  const lines = createInterface({ input: process.stdin, terminal: false });
  const first = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (first.done === true) stderr.write("\n");
  else if (/^y(es)?$/i.test(first.value.trim())) return;
  throw new CommandFailed("Cancelled: nothing was changed");
}
